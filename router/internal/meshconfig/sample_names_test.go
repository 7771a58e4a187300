package meshconfig

import (
	"slices"
	"testing"
)

func TestSampleNamesOfTwoPatterns(t *testing.T) {
	for _, c := range []struct {
		own, target string
		want        []string
	}{
		{"jobs.*", "*/a", []string{"jobs/a", "jobs.a"}},
		{"jobs/#", "jobs/a*/b", []string{"jobs/ax/b", "jobs.ax.b"}},
		{"jobs/*/*", "jobs", []string{"jobs/x/x", "jobs.x.x"}},
		{"jobs/a/#", "jobs/b/*", nil},
	} {
		if got := sampleNames(words(c.own), [][]string{words(c.target)}); !slices.Equal(got, c.want) {
			t.Errorf("%s and %s: got %q, want %q", c.own, c.target, got, c.want)
		}
	}
}

func TestSitesInAWarning(t *testing.T) {
	for want, names := range map[string][]string{
		"a new edge site":          {futureSite},
		"site a":                   {"a"},
		"sites a, b, c":            {"a", "b", "c"},
		"sites a, b, c and 2 more": {"a", "b", "c", "d", "e"},
	} {
		if got := sitesText(names); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
