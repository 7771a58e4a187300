package drift

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"sluice/tests/harness/slow"
)

func brief(list []Difference) string {
	var texts []string
	for _, d := range list {
		texts = append(texts, fmt.Sprintf("{%s %s %s}", strings.TrimSpace(d.Name+" "+d.Attribute), d.Local, d.Remote))
	}
	return fmt.Sprint(texts)
}

func TestCompare(t *testing.T) {
	type rules = map[string]Rule
	b, m, w := Rule{Distribution: "balanced"}, Rule{Distribution: "multicast"}, Rule{Distribution: "balanced", Egress: 1}
	gathers, streams := Rule{Distribution: "balanced", GathersByDefault: true}, Rule{Distribution: "balanced", StreamAll: true}
	keeps := Rule{Distribution: "balanced", Options: "keepSubscriptionSeconds=9"}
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
		{rules{Default: b, "#": {Distribution: "balanced", Options: "future=1 redeliver=yes"}}, rules{Default: b}, "[{# redeliver yes }]"},
		{rules{Default: b, "a": {Distribution: "closest", Options: "priority=1"}}, rules{Default: b}, "[{a closest balanced}]"},
		{rules{Default: gathers, "a": streams}, rules{Default: gathers, "a": b}, "[{a wholeBytes 0 }]"},
		{rules{Default: gathers}, rules{Default: gathers, "a": streams}, "[{a wholeBytes  0}]"},
		{rules{Default: gathers, "a": streams, "b": b}, rules{Default: gathers, "a": streams}, "[]"},
		{rules{Default: gathers, "a": streams}, rules{Default: gathers, "a": {Distribution: "balanced", Options: "wholeBytes=1Mi"}}, "[{a wholeBytes 0 1Mi}]"},
		{rules{Default: gathers, "a": keeps}, rules{Default: gathers, "a": b}, "[{a keepSubscriptionSeconds 9 }]"},
		{rules{Default: b}, nil, "[]"},
		{rules{Default: b}, rules{Default: {Distribution: strings.Repeat("x", maxName+1)}}, "[]"},
	} {
		local := encode(c.local).decode(nil)
		local.optionNames = []string{"priority", "redeliver", "wholeBytes", "keepSubscriptionSeconds"}
		if got := brief(compare(t.Context(), local, encode(c.remote), betweenInteriors)); got != c.want {
			t.Errorf("%v and %v: got %s, want %s", c.local, c.remote, got, c.want)
		}
	}
}

func TestCompare_EdgeRouterOfATenant(t *testing.T) {
	type rules = map[string]Rule
	b, m := Rule{Distribution: "balanced"}, Rule{Distribution: "multicast"}
	queue := Rule{Distribution: "balanced", Options: "workQueue=yes"}
	for _, c := range []struct {
		interior, edge rules
		want           string
	}{
		{rules{"acme/news/#": m, "acme/jobs": queue}, rules{"news/#": m, "jobs": queue}, "[]"},
		{rules{"*/news/#": m, "#/log": m}, rules{"news/#": m, "#/log": m}, "[]"},
		{rules{"beta/news/#": m, "news/#": m, "acme": m}, rules{}, "[]"},
		{rules{"acme/#": m}, rules{"#": m}, "[]"},
		{rules{"acme/#": m}, rules{}, "[{# multicast balanced}]"},
		{rules{"acme/news/#": m}, rules{}, "[{news/# multicast balanced}]"},
		{rules{"*/jobs": queue}, rules{}, "[{jobs workQueue yes }]"},
		{rules{"news/#": m}, rules{"news/#": m}, "[{news/# balanced multicast}]"},
	} {
		c.interior[Default], c.edge[Default] = b, b
		local, remote := encode(c.interior).decode(nil), encode(c.edge)
		local.optionNames, remote.tenant = []string{"workQueue"}, "acme/"
		if got := brief(compare(t.Context(), local, remote, toEdge)); got != c.want {
			t.Errorf("%v and %v: got %s, want %s", c.interior, c.edge, got, c.want)
		}
	}
}

// manyRules returns n patterns that share no token with each other.
func manyRules(n int, suffix string) map[string]Rule {
	rules := map[string]Rule{Default: {Distribution: "balanced"}}
	for i := range n {
		rules[fmt.Sprint(i, suffix)] = Rule{Distribution: "multicast"}
	}
	return rules
}

func TestCompare_BoundsNewTokens(t *testing.T) {
	local := encode(manyRules(0, "")).decode(nil)
	for name, remote := range map[string]snapshot{
		"deep":   encode(manyRules(2000, strings.Repeat("/a", 500))),
		"dotted": encode(manyRules(2000, strings.Repeat(".a", 500))),
		"wide":   encode(manyRules(70_000, "")),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := compare(t.Context(), local, remote, betweenInteriors)
		runtime.ReadMemStats(&after)
		if len(got) != 1 || got[0].Local != "balanced" || got[0].Remote != notCompared.String() {
			t.Errorf("%s: got %.200v, want one rule that is not compared", name, got)
		}
		// With the race detector, sync.Pool drops the JSON decoder's state at random.
		if n := after.TotalAlloc - before.TotalAlloc; n > 32<<20 && !slow.Race {
			t.Errorf("%s: allocated %d MiB", name, n>>20)
		}
		if got := compare(t.Context(), nil, remote, betweenInteriors); got != nil {
			t.Errorf("%s: got %.200v without local rules", name, got)
		}
	}
}

func TestCompare_LargeSimilarSets(t *testing.T) {
	rules := manyRules(maxNewTokens/2, "/orders/#")
	local := encode(rules).decode(nil)
	rules["7/orders/#"], rules["new"] = Rule{Distribution: "closest"}, Rule{Distribution: "topic"}
	if got, want := brief(compare(t.Context(), local, encode(rules), betweenInteriors)), "[{7/orders/# multicast closest} {new balanced topic}]"; got != want {
		t.Errorf("got %.200s, want %s", got, want)
	}
}

func FuzzCompare(f *testing.F) {
	f.Add(`{"":{"d":"a"},"#/x/*":{"e":1}}`, `{"//":{},"a.b":{"d":"b"}}`)
	f.Fuzz(func(t *testing.T, x, y string) {
		if len(x)+len(y) > maxNewTokens {
			t.Skip("the limit applies in one direction")
		}
		count := func(local, remote string) int {
			return len(compare(t.Context(), newSnapshot(local).decode(nil), newSnapshot(remote), betweenInteriors))
		}
		if count(x, x) != 0 || count(x, y) != count(y, x) {
			t.Error("the comparison is not reflexive and symmetric")
		}
	})
}
