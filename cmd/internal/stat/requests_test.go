package stat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
	"sluice/router/control/measure"
)

func sameValues(t *testing.T, what string, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// agentWith returns an agent that has only the given entities of one type.
func agentWith(typ string, entities ...map[string]any) *agenttest.Agent {
	return &agenttest.Agent{Tables: map[string]*agenttest.Table{typ: rows(entities...)}}
}

func failingAgent(err error) *agenttest.Agent {
	return &agenttest.Agent{Fail: func(*management.Request) error { return err }}
}

func TestViewByName(t *testing.T) {
	for name, want := range map[string]string{
		"nodes": "nodes", "routers": "nodes", "lniks": "near links", "routerss": "near routers", "zzzzzzzz": "near ",
	} {
		v, near := Find(name)
		got := "near " + near
		if v != nil {
			got = v.Name + near
		}
		sameValues(t, name, want, got)
	}
}

func TestAdviceForAnUnknownSortColumn(t *testing.T) {
	v := &View{Name: "pets", columns: []Column{of(text, "name", "n"), of(count, "rank", "r").onlySorts(), of(count, "weight", "w")}}
	for sort, want := range map[string]string{
		"rank":     "<nil>",
		"wieght":   `pets has no column "wieght"; did you mean weight?`,
		"zzzzzzzz": `pets has no column "zzzzzzzz"; use one of name, weight`,
	} {
		sameValues(t, sort, want, fmt.Sprint((&Options{View: v, Sort: sort}).Check()))
	}
	both := &Options{View: &View{Name: "zoo", parts: []*View{v, v}}, Sort: "name"}
	sameValues(t, "two tables", "zoo has several tables, so --sort cannot be used with it", fmt.Sprint(both.Check()))
}

func TestAttributesThatAViewNeeds(t *testing.T) {
	sum, tls := total(count, "sum", "b", "a"), connectorTLS()
	v := &View{names: []string{"name"}, extra: []string{"z", "a"}, columns: []Column{sum, tls}}
	sameValues(t, "attributes", []string{"a", "b", "name", "sslProfile", "tunnelSslProfile", "z"}, v.wanted())

	// A total and the TLS profile need only one of their attributes. Other columns need all.
	both := made(count, "both", nil, "b", "a")
	for served, want := range map[string][]bool{
		"a": {true, false, false}, "a b": {true, false, true}, "sslProfile": {false, true, false}, "tunnelSslProfile": {false, true, false},
	} {
		has := map[string]bool{}
		for name := range strings.FieldsSeq(served) {
			has[name] = true
		}
		sameValues(t, served, want, []bool{sum.in(has), tls.in(has), both.in(has)})
	}
}

func TestTablesShowThePreferredAttribute(t *testing.T) {
	c := of(count, "n", "plain").displays(preferring("first", "second"))
	r := recordOf("plain", int64(1), "first", int64(0), "second", int64(3))
	sameValues(t, "table, CSV, no value", []any{3.0, 1.0, nil}, []any{c.as(Table).value(r), c.as(CSV).value(r), c.as(Table).value(recordOf())})
}

func TestOrderThatRoutersAreAskedFor(t *testing.T) {
	v := &View{typ: "router.node", order: []string{"node"}, columns: []Column{
		of(text, "node", "id"), of(count, "cost", "cost"), of(count, "shown", "cost").displays(preferring("cost")),
		of(count, "positive", "cost").unlessZero(), of(text, "foreign", "noSuchAttribute"), made(text, "constant", nil),
	}}
	for _, c := range []struct {
		o    Options
		want []string
	}{
		{Options{Sort: "cost"}, []string{"-cost", "id"}},
		{Options{Sort: "cost", Reverse: true}, []string{"cost", "id"}},
		{Options{Named: true}, []string{"id"}},
		{Options{Sort: "shown"}, nil}, {Options{Sort: "positive"}, nil}, {Options{Sort: "foreign"}, nil},
		{Options{Sort: "constant"}, nil}, {Options{Sort: "absent"}, nil},
	} {
		sameValues(t, fmt.Sprintf("%+v", c.o), c.want, (&Look{Options: c.o}).orderBy(v))
	}
	v.order = []string{"positive"}
	sameValues(t, "a computed column breaks ties", []string{"id", "-cost"}, (&Look{Options: Options{Sort: "node"}}).orderBy(v))
	if (&View{typ: "noSuchType"}).selectable("id") {
		t.Error("routers are asked to sort a type that is not in the schema")
	}
}

func TestWhyARouterHasNoNeighbours(t *testing.T) {
	const edge, noNodes, none = "router A is an edge router and ", "router A knows no other routers", "router A has no edge routers"
	inMode := func(mode string) *agenttest.Agent { return agentWith("router", map[string]any{"mode": mode}) }
	for i, c := range []struct {
		agent        *agenttest.Agent
		nodes, edges string
	}{
		{inMode("edge"), edge + "does not know the mesh; ask an interior router: sluice stat nodes --router ID",
			edge + "has no edge routers of its own; ask an interior router: sluice stat edges --router ID"},
		{inMode("standalone"), noNodes,
			none + ", because its mode is standalone; edge routers connect to a router that has mode: interior and a listener with role: edge"},
		{inMode("interior"), noNodes, none},
		{agentWith("router", map[string]any{"id": "A"}), noNodes, none},
		{&agenttest.Agent{Tables: map[string]*agenttest.Table{"router": {Attributes: []string{"mode"}}}}, noNodes, none},
		{failingAgent(errors.New("broken")), noNodes, none},
	} {
		r := Router{ID: "A", Node: c.agent}
		sameValues(t, fmt.Sprint("case ", i), []string{c.nodes, c.edges}, []string{alone(t.Context(), r), noEdges(t.Context(), r)})
	}
}

func TestDiagnosisOfAnAddress(t *testing.T) {
	problem := func(kind measure.ProblemKind, address, text string, changes ...any) map[string]any {
		return like(map[string]any{"identity": text, "kind": string(kind), "address": address, "heading": "Heading", "text": text, "critical": false, "since": int64(1)}, changes...)
	}
	a := agentWith("problem",
		problem(measure.GivenUpJobs, "jobs", "given up"),
		problem(measure.SubscriptionLoss, "past", "lost"),
		problem(measure.IdleReceiver, "past", "closed"),
		problem(measure.PersistentRefusal, "past", "another client is refused"),
		problem(measure.FailingMessages, "past", "rejected", "cause", "failing/past"),
		problem(measure.FailingMessages, "retried", "a worker fails"),
		problem(measure.SubscriptionLoss, "both", "lost earlier", "critical", true),
		problem(measure.SlowSubscriber, "both", "slow now"),
		problem(measure.UnsettledLimit, "own", "this link", "connectionId", uint64(123456789)),
		problem(measure.UnsettledLimit, "other", "another link", "connectionId", uint64(123456790)),
		problem(measure.FullAddress, "full", "full"),
		problem(measure.NoReceivers, "p", "nobody reads p", "cause", "p"),
		problem(measure.StuckReceiver, "s", "a\nb\x1b[2J is stuck"),
		problem(measure.NoReceivers, "q", "nobody reads q", "cause", "q"),
		problem("other", "", "the broker is down", "cause", "broker", "explains", []any{"q"}),
	)
	for address, want := range map[string]string{
		"jobs": "", "well": "", "p": "Heading: nobody reads p", "q": "Heading: the broker is down", "s": `Heading: a\nb\x1b[2J is stuck`,
		"past": "", "retried": "Heading: a worker fails", "both": "Heading: slow now", "own": "Heading: this link", "other": "", "full": "Heading: full",
	} {
		if got, err := Diagnose(t.Context(), []Router{{ID: "A", Node: a}}, address, "123456789"); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", address, got, err, want)
		}
	}
}

func TestSenderWaitNamesTheConnection(t *testing.T) {
	a := agentWith("router.link",
		map[string]any{"linkName": "other", "connectionId": "123456788"},
		map[string]any{"linkName": "own", "connectionId": "123456789"},
	)
	a.Tables["router"] = rows(map[string]any{"linkCount": int32(2)})
	sameValues(t, "wait", Wait{Connection: "123456789"}, SenderWait(t.Context(), a, "own"))
}

func TestExampleOfAProblem(t *testing.T) {
	got := []string{example(&problemOf(recordOf()).Report), example(&problemOf(recordOf("subject", "q", "waiting", int64(3))).Report)}
	sameValues(t, "examples", []string{"router A", `"q" (3 waiting at A)`}, got)
}

func TestSlashesAndTopicsInAPattern(t *testing.T) {
	got := []bool{newFilter("/q").matchAddress("q"), newFilter("/").matchAddress("q"), newFilter("?q").matchAddress("q"), hasLeadingSlash("/")}
	sameValues(t, "matches", []bool{true, false, false, false}, got)
}

func TestFailureOfARouterIsReported(t *testing.T) {
	broken := errors.New("broken")
	for _, v := range []*View{logLines, vhostGroups} {
		sameValues(t, v.Name, "error: broken\n", shownBy(t, Options{View: v}, failingAgent(broken)))
	}
	for _, err := range []error{&management.Unknown{}, &management.NoAnswer{Name: "router B"}} {
		if got := new(Look).of(&source{Router: Router{ID: "B"}, err: err}); got != err {
			t.Errorf("%T names its router, but has become %q", err, got)
		}
	}
}

// Routers may refuse one table of a view, and may lack attributes.
func TestNotesAboutWhatRoutersLack(t *testing.T) {
	first := &View{title: "First", typ: "absent", columns: []Column{of(text, "id", "id")}}
	second := &View{title: "Second", typ: "router", columns: []Column{of(text, "id", "id"), of(text, "mode", "mode")}, lacking: func(served map[string]bool) string {
		if served["mode"] {
			return ""
		}
		return "has no mode"
	}}
	older, newer := agentWith("router", map[string]any{"id": "x"}), agentWith("router", map[string]any{"id": "y", "mode": "edge"})
	for want, agents := range map[string][]*agenttest.Agent{
		"": {newer}, "router B has no mode": {newer, older}, "router A, like 2 more, has no mode": {older, newer, older, older},
	} {
		l := &Look{Options: Options{View: second}, Out: new(strings.Builder)}
		if err := l.Run(t.Context(), routers(agents)); err != nil || strings.Join(l.Notes, "\n") != want {
			t.Errorf("got %q, %v; want %q", l.Notes, err, want)
		}
	}
	refusing := failingAgent(&management.StatusError{Code: 403})
	zoo := Options{View: &View{parts: []*View{first, second}}}
	sameValues(t, "refused", "note: First: 403 Forbidden\nnote: Second: 403 Forbidden\nfailed: router A: 403 Forbidden\n", shownBy(t, zoo, refusing))
	sameValues(t, "broken", "error: broken\n", shownBy(t, zoo, failingAgent(errors.New("broken"))))
}

// logAgent answers every request with its lines, and records the limits that it was given.
type logAgent struct {
	lines  []any
	limits []any
}

func (a *logAgent) Call(_ context.Context, r *management.Request) (*management.Reply, error) {
	a.limits = append(a.limits, r.Properties["limit"])
	return &management.Reply{Body: a.lines}, nil
}

func TestMalformedLogLinesAreSkipped(t *testing.T) {
	line := []any{"ROUTER", "info", "text", "file", 1, 2}
	for _, c := range []struct {
		lines []any
		want  [][]any
	}{{nil, nil}, {[]any{"text", line, line[:3]}, [][]any{line}}} {
		a := &logAgent{lines: c.lines}
		for page, err := range recentLog(t.Context(), a, 5) {
			if err != nil {
				t.Fatal(err)
			}
			sameValues(t, "rows", c.want, page.Rows)
		}
		sameValues(t, "limits", []any{int32(5)}, a.limits)
	}
}

func TestListOmitsOptionalRowsWithoutAValue(t *testing.T) {
	v := &View{typ: "router", list: true, columns: []Column{
		of(text, "id", "id").called("router id"), of(text, "mode", "mode").ifSet(), of(text, "area", "area").ifSet(), of(text, "host", "hostName"),
	}}
	a := agentWith("router", map[string]any{"id": "x", "mode": "edge", "area": nil, "hostName": nil})
	sameValues(t, "one router", "attribute value|================|router id x|mode edge|host -", squeezed(shownBy(t, Options{View: v}, a)))
	if l := new(Look); l.lists(v, make([]*source, 2)) || (&Look{Options: Options{Named: true}}).lists(v, make([]*source, 1)) {
		t.Error("several routers, or a named one, are shown as a list")
	}
}

// squeezed joins the lines of a table with "|", and leaves one space between the cells.
func squeezed(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, "|")
}

// petView has a counter of bytes, and petAgent serves n rows for it.
var petView = &View{Name: "pets", typ: "pet", order: []string{"pet"}, columns: []Column{of(text, "pet", "identity"), of(size, "eaten", "bytes").counting()}}

func petAgent(n int) *agenttest.Agent {
	return agentWith("pet", slices.Repeat([]map[string]any{{"identity": "cat", "bytes": int64(0)}}, n)...)
}

func TestWatchForPrograms(t *testing.T) {
	a := petAgent(1)
	screen := func() (int, int) { return 80, 24 }
	got, err := watched(t, Options{View: petView, Format: CSV}, screen, 2, func(int) { set(a, "pet", 0, "bytes", int64(4096)) }, the(a))
	if want := "time,pet,eaten,eaten/s\n2000-01-01T00:00:00Z,cat,0,\n2000-01-01T00:00:02Z,cat,4096,2048\n"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestWatchExplainsItsRates(t *testing.T) {
	a := petAgent(1)
	got, err := watched(t, Options{View: petView, Legend: true}, nil, 2, func(int) { set(a, "pet", 0, "bytes", int64(4096)) }, the(a))
	if want := "|cat 4.0 KiB 2.0 KiB||eaten/s The value of the column to the left, per second."; !strings.HasSuffix(squeezed(got), want) || err != nil {
		t.Errorf("got %q, %v; want it to end with %q", squeezed(got), err, want)
	}
}

func TestWatchCountsRowsBelowTheScreen(t *testing.T) {
	got, err := watched(t, Options{View: petView}, func() (int, int) { return 100, 10 }, 1, func(int) {}, the(petAgent(5)))
	const note = "hidden rows: 2; --limit shows more, and --sort chooses which rows come first"
	if strings.Count(got, "cat") != 3 || !strings.Contains(got, note) || err != nil {
		t.Errorf("got %q, %v; want three rows and %q", got, err, note)
	}
}
