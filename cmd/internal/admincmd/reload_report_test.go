package admincmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/stat"
)

// fixedAnswer is a router that gives the same answer to every request.
type fixedAnswer struct {
	body map[string]any
	err  error
}

func (a fixedAnswer) Call(context.Context, *management.Request) (*management.Reply, error) {
	return &management.Reply{Status: 200, Body: a.body}, a.err
}

func TestReloadResult(t *testing.T) {
	const invalid = "A: the router has sent an invalid answer to the request RELOAD\n"
	for _, c := range []struct {
		answer fixedAnswer
		status int
		text   string
	}{
		{fixedAnswer{body: map[string]any{"reloaded": true}}, 0, "A: reloaded; nothing has changed\n"},
		{fixedAnswer{body: map[string]any{"reloaded": false}}, 1, "A: not reloaded; the old configuration stays in use\n"},
		{fixedAnswer{body: map[string]any{"reloaded": true, "failed": []any{"listener a"}}}, 1, "A: reloaded, with failures\n  failed: listener a\n"},
		{fixedAnswer{body: map[string]any{"reloaded": true, "failed": 1}}, 1, invalid},
		{fixedAnswer{body: map[string]any{"reloaded": true, "detailsFile": 1}}, 1, invalid},
		{fixedAnswer{err: &management.StatusError{Code: 403}}, 1, "A: 403 Forbidden\n"},
		{fixedAnswer{err: &management.StatusError{Code: 501}}, 1,
			"A: this router cannot reload; restart it if it is Qpid Dispatch\n"},
	} {
		r := reloadRouter(t.Context(), stat.Router{ID: "A", Node: c.answer})
		if r.status != c.status || r.text() != c.text {
			t.Errorf("%+v: got status %d and %q, want %d and %q", c.answer, r.status, r.text(), c.status, c.text)
		}
	}
}

func TestOnlyAddressSettingsCanBePending(t *testing.T) {
	for _, c := range []struct {
		change  string
		pending int
		want    string
	}{
		{"address a", 0, "  applied: address a"},
		{"address a", 1, "  loaded: address a"},
		{"defaultDistribution", 1, "  loaded: defaultDistribution"},
		{"listener a", 1, "  applied: listener a"},
	} {
		r := reloadReport{Reloaded: true, Applied: []string{c.change}, PendingCount: c.pending}
		if got := strings.Split(r.text(), "\n")[1]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestUnusableReloadDetailsAreIgnored(t *testing.T) {
	path := filepath.Join(t.TempDir(), detailsFile)
	for content, want := range map[string]string{
		`{"id": "this", "problems": ["a"]}`:              "a",
		`{"id": "this", "problems": ["a", "b"]}`:         "",
		`{"id": "this", "problems": ["a"], "failed": 1}`: "",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		r := reloadReport{Problems: make([]reloadProblem, 1)}
		r.addDetails(path, "this")
		if got := r.Problems[0].Text; got != want {
			t.Errorf("%s: got %q, want %q", content, got, want)
		}
	}
}
