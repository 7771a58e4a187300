package drift

import (
	"fmt"
	"strings"
	"testing"
)

func TestCompare(t *testing.T) {
	type rules = map[string]Rule
	b, m, w := Rule{Distribution: "balanced"}, Rule{Distribution: "multicast"}, Rule{Distribution: "balanced", Egress: 1}
	for _, c := range []struct {
		local, remote rules
		want          string
	}{
		{rules{Default: b, "a/#": b}, rules{Default: b}, "[]"},
		{rules{Default: b, "a/#": m, "a/b": m}, rules{Default: b, "a": m, "a/*/#": m}, "[]"},
		{rules{Default: b, "#": m}, rules{Default: m}, "[]"},
		{rules{Default: b}, rules{Default: m}, "[{ balanced multicast}]"},
		{rules{Default: b, "a/#": w}, rules{Default: b}, "[{a/# a balanced waypoint balanced}]"},
		{rules{Default: b, "a/#": m}, rules{Default: b, "a": m, "a/*": m}, "[{a/# multicast balanced}]"},
		{rules{Default: b, "a/#": m}, rules{Default: b, "a/#": m, "a/*/c": {Distribution: "topic"}}, "[{a/*/c multicast topic}]"},
		{rules{Default: b}, nil, "[]"},
		{rules{Default: b}, rules{Default: {Distribution: strings.Repeat("x", maxName+1)}}, "[]"},
	} {
		if got := fmt.Sprint(compare(t.Context(), encode(c.local).decode(), encode(c.remote).decode())); got != c.want {
			t.Errorf("%v and %v: got %s, want %s", c.local, c.remote, got, c.want)
		}
	}
}

func FuzzCompare(f *testing.F) {
	f.Add(`{"":{"d":"a"},"#/x/*":{"e":1}}`, `{"//":{},"a.b":{"d":"b"}}`)
	f.Fuzz(func(t *testing.T, x, y string) {
		a, b := newSnapshot(x).decode(), newSnapshot(y).decode()
		if compare(t.Context(), a, a) != nil || len(compare(t.Context(), a, b)) != len(compare(t.Context(), b, a)) {
			t.Error("the comparison is not reflexive and symmetric")
		}
	})
}
