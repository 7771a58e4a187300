package stat

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/table"
	"sluice/router/control/measure"
)

// Each name ends with what tells it from its neighbours, and each message with its cause.
func TestCulpritsFit100Columns(t *testing.T) {
	const long = "billing-worker-production-eu-west-7f9c4d5b68-"
	a := sluice()
	for _, entities := range a.Tables {
		for i, name := range entities.Attributes {
			for _, row := range entities.Rows {
				switch name {
				case "container", "address", "subject", "hostname", "host", "prefix", "filter", "share", "waitsForPeer", "containerId", "name":
					row[i] = long + "@" + name[:2]
				case "owningAddr", "key":
					row[i] = "M0" + long + "@ad"
				case "connectionMsg", "lastError":
					row[i] = strings.Repeat(long+" ", 3) + "@cause"
				}
			}
		}
	}
	a.Tables["router"] = rows(like(routerA, "memoryLimit", int64(0), "effectiveMemoryLimit", int64(3<<30), "memoryShortage", strings.Repeat(long+" ", 3)+"@cause"))
	a.Log = [][]any{{"SERVER", "error", strings.Repeat(long+" ", 3) + "@cause", nil, nil, int32(1796045000)}}
	culprits := map[*View][]string{
		Stuck: {"conn ", "dir ", "waits-for", "@co", "@ad", "@wa"}, links: {"conn ", "waits-for", "@co", "@ad"}, memory: {"3.0 GiB", "@cause", "@co", "throttled"},
		connections: {"@co", "@ho", "blocked"}, addresses: {"@ad", "full"}, traffic: {"@ad", "stuck", "rejected"}, subscriptions: {"@ad", "@sh", "waiting"},
		connectors: {"@cause", "@ho"}, autoLinks: {"@cause", "@ad"}, logLines: {"@cause"}, network: {"@co", "bottleneck"}, certificates: {"@su", "expires"},
	}
	for _, v := range append(slices.Clone(Views), Stuck) {
		for _, named := range []bool{false, true} {
			got, _, _ := strings.Cut(shownBy(t, Options{View: v, Width: 100, Named: named}, a), "note:")
			lines := strings.Split(got, "\n")
			for i, line := range lines {
				cutHeading := strings.HasPrefix(line, "==") && strings.HasSuffix(lines[i-1], "…")
				if cutHeading || table.Width(line) > 100 {
					t.Errorf("%s does not fit:\n%s", v.Name, got)
				}
			}
			for _, want := range culprits[v] {
				if !strings.Contains(got, want) {
					t.Errorf("%s lacks %q:\n%s", v.Name, want, got)
				}
			}
		}
	}
}

func TestProblemsWorstFirst(t *testing.T) {
	problem := func(heading string, critical bool, rank int32, more ...any) map[string]any {
		return like(map[string]any{"kind": "stuck-receiver", "heading": heading, "critical": critical, "rank": rank, "since": int64(1_700_000_000),
			"text": "a cause that is too long for one line of this terminal", "advice": "Close it", "command": "sluice manage close 7 --router a-router-with-a-long-name"}, more...)
	}
	a, b := sluice(), sluice()
	a.Tables["problem"] = rows(problem("Login", false, int32(20)), problem("Backlog", true, int32(3), "cause", "backlog"), problem("Lost", true, int32(1), "cause", "lost"), problem("Other", false, int32(21)))
	b.Tables["problem"] = rows(problem("Lost", true, int32(1), "cause", "lost"), problem("Stuck \u202e", true, int32(2), "explains", []any{"backlog"}))
	golden(t, "problems-order", shownBy(t, Options{View: Problems, Named: true, Width: 40}, a, b))
}

// An entry keeps the remedy of each client and of each effect. Programs still get a row for each.
func TestProblemsOfOneAddressAreOneEntry(t *testing.T) {
	problem := func(kind measure.ProblemKind, text, advice, command string) map[string]any {
		return map[string]any{"kind": string(kind), "rank": int32(slices.Index(measure.ProblemKinds, kind)), "address": "jobs",
			"heading": strings.ReplaceAll(string(kind), "-", " "), "since": int64(1_700_000_000), "text": text, "advice": advice, "command": command}
	}
	a, b := sluice(), sluice()
	a.Tables["problem"] = rows(problem(measure.DeadLetters, "3 jobs have failed", "Read them", "sluice receive failed"),
		problem(measure.StuckReceiver, "worker 1 hangs", "Close it", "sluice manage close 1"))
	b.Tables["problem"] = rows(problem(measure.StuckReceiver, "worker 2 hangs", "Close it", "sluice manage close 2 --router B"))
	golden(t, "problems-grouped", shownBy(t, Options{View: Problems, Named: true, Width: 100}, a, b))
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{}, "123"}, {Options{Reverse: true}, "312"}, {Options{Sort: "router"}, "132"},
	} {
		o := c.options
		o.View, o.Named, o.Format = Problems, true, CSV
		var got strings.Builder
		for _, match := range regexp.MustCompile(`(\d) (hangs|jobs)`).FindAllStringSubmatch(shownBy(t, o, a, b), -1) {
			got.WriteString(match[1])
		}
		sameValues(t, fmt.Sprintf("%+v", c.options), c.want, got.String())
	}
}

func TestProblemsFold(t *testing.T) {
	var all []map[string]any
	add := func(n int, kind, cause, name string, since int64) {
		for i := range n {
			subject := fmt.Sprint(name, i)
			all = append(all, map[string]any{"kind": kind, "subject": subject, "cause": cause + "/" + subject,
				"heading": strings.ReplaceAll(kind, "-", " "), "rank": int32(slices.Index(measure.ProblemKinds, measure.ProblemKind(kind))),
				"critical": kind == "lost-router", "since": 1_700_000_000 + since, "text": "about " + subject})
		}
	}
	add(1, "lost-router", "router", "B", 0)
	add(40, "no-receivers", "no-receivers", "service", 3)
	add(42, "failing-messages", "failing", "service", 5)
	add(1, "no-receivers", "no-receivers", "earlier", -600)
	add(3, "full-address", "backlog", "few", 0)
	add(5, "stuck-receiver", "stuck", "many", 0)
	all[len(all)-1]["heading"] = "20 more of kind stuck-receiver"
	all[len(all)-1]["others"] = int32(20)
	a := sluice()
	a.Tables["problem"] = rows(all...)
	golden(t, "problems-folded", shownBy(t, Options{View: Problems, Width: 100}, a))
	for _, o := range []Options{{Wide: true}, {Format: JSON}, {Format: CSV}} {
		o.View = Problems
		if got := strings.Count(shownBy(t, o, a), "about "); got != len(all) {
			t.Errorf("format %v has %d of %d rows", o.Format, got, len(all))
		}
	}
}

// distant answers after a second, and counts the requests that are under way.
type distant struct {
	management.Caller
	busy, excess *atomic.Int32
}

func (d distant) Call(ctx context.Context, r *management.Request) (*management.Reply, error) {
	if d.busy.Add(1) > atOnce {
		d.excess.Add(1)
	}
	defer d.busy.Add(-1)
	time.Sleep(time.Second)
	return d.Caller.Call(ctx, r)
}

func TestThousandsOfRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, each = 2000, 12 // more rows than the first page has
		var busy, excess atomic.Int32
		a := sluice()
		var entities []map[string]any
		for i := range each {
			entities = append(entities, map[string]any{"identity": fmt.Sprint(i), "address": fmt.Sprint(i)})
		}
		a.Tables["traffic"] = rows(entities...)
		var edges []Router
		for i := range n {
			edges = append(edges, Router{fmt.Sprint("E", i), distant{a, &busy, &excess}})
		}
		start, l := time.Now(), &Look{Options: Options{View: traffic, Named: true}, Out: new(strings.Builder)}
		if err := l.Run(t.Context(), edges); err != nil || l.Rows != n*each {
			t.Errorf("%d rows, %v", l.Rows, err)
		}
		if trips := time.Since(start) / time.Second; excess.Load() > 0 || trips > 3*n/atOnce {
			t.Errorf("%d round trips in a row, and %d requests beyond the limit", trips, excess.Load())
		}
	})
}
