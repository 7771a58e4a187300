package meshcmd

import (
	"testing"

	"sluice/router/control/enroll"
)

func TestPublishReportStates(t *testing.T) {
	answered := func(version, newest int64, failure string) enroll.SiteAnswer {
		return enroll.SiteAnswer{Reach: enroll.Answered, DocumentStatus: enroll.DocumentStatus{Version: version, Newest: newest, Failure: failure}}
	}
	for _, c := range []struct {
		answer  enroll.SiteAnswer
		version int64
		want    string
	}{
		{answered(1, 1, ""), 0, siteReady},
		{answered(1, 1, "conflict"), 0, siteRefused},
		{answered(2, 2, ""), 2, siteCurrent},
		{answered(1, 2, "conflict"), 2, siteRefused},
		{answered(0, 1, "an earlier conflict"), 2, siteBehind},
		{enroll.SiteAnswer{Reach: enroll.TooOld}, 2, "too-old"},
	} {
		if got := stateOf(&c.answer, c.version).State; got != c.want {
			t.Errorf("%+v for version %d is %s; want %s", c.answer, c.version, got, c.want)
		}
	}
}
