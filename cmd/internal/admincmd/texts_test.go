package admincmd

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/management"
)

func TestReloadReportListsEveryEffect(t *testing.T) {
	for want, r := range map[string]reloadReport{
		"A: reloaded, and access is now less restricted\n  applied: log\n  warning: no policy\n  needs a restart: id\n": {
			Applied: []string{"log", "warning: no policy"}, Restart: []string{"id"},
		},
		"A: reloaded, with pending changes\n  loaded: address q\n  applied: log\n" +
			`  pending: the links of p, q and 3 more keep the old settings until they attach again; run "sluice manage reattach"` + "\n": {
			Applied: []string{"address q", "log"}, Pending: []string{"p", "q"}, PendingCount: 5,
		},
	} {
		r.Router, r.Reloaded = "A", true
		if diff := cmp.Diff(want, r.text()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestLongListsAreAbridged(t *testing.T) {
	for letters, want := range map[string]string{"abcdefghij": "a, b, c, d, e, f, g, h, i, j", "abcdefghijkl": "a, b, c, d, e, f, g, h, i, j and 2 more"} {
		if got := abridged(strings.Split(letters, "")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNamesOfAllAnswersAreMerged(t *testing.T) {
	body := func(names ...any) map[string]any { return map[string]any{"pending": names, "exchanges": []any{"x"}} }
	got := collectNames([]answer{{bodies: []map[string]any{body("c"), body("a")}}, {bodies: []map[string]any{body("b", "c")}}}, "pending")
	if diff := cmp.Diff([]string{"a", "b", "c"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestResultOfACustomOperation(t *testing.T) {
	for _, c := range []struct {
		body any
		want string
	}{
		{nil, ""}, {map[any]any{}, ""}, {"text", "text\n"}, {map[any]any{"a": "<"}, `{"a":"<"}` + "\n"},
	} {
		var out strings.Builder
		if err := (&jsonOutput{w: &out, indent: -1}).result(c.body); err != nil || out.String() != c.want {
			t.Errorf("%v: got %q, %v; want %q", c.body, &out, err, c.want)
		}
	}
}

// Later steps leave out a router that has not answered.
func TestReattachDropsSilentRouters(t *testing.T) {
	a, b := &management.Node{Name: "router A"}, &management.Node{Name: "router B"}
	r := &reattachment{managing: &managing{}, nodes: []*management.Node{a, b}}
	err := r.failure([]answer{{node: a}, {node: b, err: &management.NoAnswer{Name: b.Name, Timeout: time.Second}}})
	if err == nil || len(r.nodes) != 1 || r.nodes[0] != a {
		t.Errorf("got %v, and the routers %v", err, r.nodes)
	}
}

func TestReattachNamesRoutersThatCannotCountJobs(t *testing.T) {
	got := describeJobs([]answer{
		{bodies: []map[string]any{{"jobs": int64(2)}, {"jobs": int64(3)}}},
		{node: &management.Node{Name: "router B"}, err: errors.New("no answer")},
	})
	if got != "5 jobs (already accepted, or without a waiting sender), and any accepted jobs at router B, which could not count them" {
		t.Error(got)
	}
}
