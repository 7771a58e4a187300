package stat

import (
	"slices"
	"testing"

	"sluice/router/control/measure"
)

func TestProblemAccountsForAnother(t *testing.T) {
	lost := problem{kind: measure.LostRouter}
	for i, c := range []struct {
		root, effect problem
		want         bool
	}{
		{lost, problem{kind: measure.NoReceivers, since: 30}, true},
		{lost, problem{kind: measure.NoReceivers, since: 31}, false},
		{problem{kind: measure.CertificateEnds}, problem{kind: measure.NoReceivers}, false},
		{lost, problem{kind: measure.FailingMessages, count: 1}, false},
		{lost, problem{kind: measure.FailingMessages, count: 2}, true},
		{lost, problem{kind: measure.FailingMessages, count: 1, cause: "a"}, true},

		{problem{cause: "a"}, problem{cause: "a"}, true},
		{problem{}, problem{}, false},
		{problem{cause: "a", explains: []string{"b"}}, problem{cause: "b"}, true},
		{problem{cause: "a", explains: []string{"b"}}, problem{cause: "c"}, false},
	} {
		if got := c.root.accountsFor(&c.effect); got != c.want {
			t.Errorf("row %d: got %v", i, got)
		}
	}
}

// A problem that lists its own cause among those that it explains is a root cause, unless another problem explains it.
func TestProblemDoesNotExplainItself(t *testing.T) {
	a, b := &item{problem: &problem{cause: "a", explains: []string{"b"}}}, &item{problem: &problem{cause: "b", explains: []string{"b"}}}
	for i, c := range []struct{ problems, want []*item }{
		{[]*item{b}, []*item{b}},
		{[]*item{a, b}, []*item{a}},
		{[]*item{b, a}, []*item{a}},
	} {
		if got := rootCauses(c.problems); !slices.Equal(got, c.want) {
			t.Errorf("row %d: got %v, want %v", i, got, c.want)
		}
	}
}

func TestFoldedExamplesAreDistinct(t *testing.T) {
	for second, want := range map[string]string{
		"a": "2 more of this kind, such as a; -o wide shows them.",
		"b": "2 more of this kind, such as a, b; -o wide shows them.",
	} {
		if got := foldedTexts(&problem{}, []*problem{{count: 1, example: "a"}, {count: 1, example: second}}); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
