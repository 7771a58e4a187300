package enroll

import (
	"strings"
	"testing"

	"sluice/router/control/enroll/internal/overlay"
)

func TestPreviewThatIgnoresAccessRulesFails(t *testing.T) {
	answers := previewsOf([]overlay.Reply{
		{Site: "current", Body: []byte(`{"checked":true}`)},
		{Site: "old", Body: []byte(`{}`)},
		{Site: "away", Err: overlay.ErrNoAnswer},
	})
	for i, want := range []Reach{Answered, Failed, Offline} {
		a := answers[i]
		if a.Reach != want || strings.Contains(a.Failure, "upgrade it to 0.9 first") != (want == Failed) {
			t.Errorf("site %s is %s with the failure %q, want %s", a.Site, a.Reach, a.Failure, want)
		}
	}
}
