package configcmd

import (
	"math"
	"strings"
	"testing"

	"sluice/router/control/schema"
)

func TestSectionHasTwoNames(t *testing.T) {
	for _, name := range []string{"linkroute", "router.config.linkRoute"} {
		if e := section(name); e == nil || e.FileName() != "linkRoute" {
			t.Errorf("%s: got %v", name, e)
		}
	}
}

func TestExplainedRange(t *testing.T) {
	for _, c := range []struct {
		min, max int64
		want     string
	}{
		{1, 9, "1 to 9"},
		{1, math.MaxInt64, "at least 1"},
		{math.MinInt64, 9, "at most 9"},
		{math.MinInt64, math.MaxInt64, ""},
	} {
		var out strings.Builder
		err := explainAttribute(&out, section("listener"), &schema.Attribute{Name: "a", Type: schema.Integer, Min: c.min, Max: c.max})
		_, got, _ := strings.Cut(out.String(), "range")
		got, _, _ = strings.Cut(got, "\n")
		if err != nil || strings.TrimSpace(got) != c.want {
			t.Errorf("%+v: got %v and\n%s", c, err, &out)
		}
	}
}
