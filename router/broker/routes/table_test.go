package routes

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/broker/containers"
	"sluice/router/broker/relay"
	"sluice/router/forward/preview"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b *transport.Conn) bool { return a == b })); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// A keyLog records announcements as "+KEY" and withdrawals as "-KEY".
type keyLog []string

func (l *keyLog) note(key string, has bool) {
	*l = append(*l, map[bool]string{true: "+", false: "-"}[has]+key)
}

func (l *keyLog) want(t *testing.T, what string, want ...string) {
	t.Helper()
	equal(t, what, []string(*l), want)
	*l = nil
}

func TestTableDescribesItsRoutes(t *testing.T) {
	var log bytes.Buffer
	table := &Table{Log: zerolog.New(&log)}
	broker := &containers.Container{ID: "broker", Name: "connector", Conn: newPeer("broker").conn}
	barred := &containers.Container{ID: "barred", Conn: newPeer("broker").conn, Access: denyAll{}}
	toB := newPeer("sluice").conn
	addRoute(t, table, "orders/#", Route{To: containers.Selector{ID: "broker"}, Add: "x."})
	addRoute(t, table, "secret/#", Route{To: containers.Selector{ID: "barred"}})
	addRoute(t, table, "logs/*", Route{Direction: Out, To: containers.Selector{ID: "absent"}})
	for _, known := range [][2]string{{"Cfar", "C"}, {"Cfar", "B"}, {"Dfar", "C"}, {"Corders", "C"}} {
		table.Learn(known[0], known[1], true)
	}
	table.SetWays(map[string][]*transport.Conn{"B": {toB}})
	table.ContainerUp(broker)
	table.ContainerUp(&containers.Container{ID: "unrelated"})
	equal(t, "log", log.String(), `{"level":"info","container":"broker","connection":"connector","routes":1,"message":"link routes are active: their broker has connected"}`+"\n")
	table.ContainerUp(barred)

	own, others := table.Counts()
	equal(t, "counts", []int{own, others}, []int{3, 4})
	equal(t, "keys", table.Keys(), []string{"Cfar", "Corders", "Csecret", "Dfar", "Flogs/*"})
	for key, want := range map[string]string{"Cfar": "0 [B C] true", "Corders": "1 [C] true", "Cother": "0 [] false", "M0far": "0 [] false"} {
		here, routers, ok := table.Leads(key)
		equal(t, key+" leads to", fmt.Sprint(here, routers, ok), want)
	}
	equal(t, "active", []bool{
		table.Active(&Route{To: containers.Selector{Name: "connector"}}), table.Active(&Route{Client: toB}), table.Active(&Route{To: containers.Selector{ID: "absent"}}),
	}, []bool{true, true, false})
	for _, c := range []struct {
		text                string
		sends, found, leads bool
	}{
		{"orders/1", true, true, true}, {"orders/1", false, false, false}, {"far", true, true, true}, {"far", false, true, false},
		{"logs/a", false, true, false}, {coordinator, true, false, false},
	} {
		found, leads := table.Lookup(c.text, c.sends)
		equal(t, fmt.Sprint("lookup of ", c), []bool{found, leads}, []bool{c.found, c.leads})
	}
	for text, want := range map[string][]any{
		"orders/1": {"orders/#", []preview.Route{{Conn: broker.Conn, Address: "x.orders/1"}}, false},
		"far/1":    {"far/#", []preview.Route{{Conn: toB, Router: true, Target: "B", Address: "far/1"}}, false},
		"secret":   {"secret/#", []preview.Route(nil), true},
		"other":    {"", []preview.Route(nil), false},
	} {
		pattern, to, denied := table.Preview(text, nil)
		equal(t, "preview of "+text, []any{pattern, to, denied != nil}, want)
	}
}

func TestNilTableHasNoRoutes(t *testing.T) {
	var table *Table
	table.ResetBeyond(true)
	found, _ := table.Lookup("q", true)
	equal(t, "results", []bool{found, table.Coordinated(), table.LearnBeyond("Eq", true)}, []bool{false, false, false})
}

// revocable is a policy that can be changed to bar a container from all patterns.
type revocable struct{ barred bool }

func (*revocable) Authorize(bool, string) *amqp.Error    { return nil }
func (r *revocable) MayServe(bool, address.Pattern) bool { return !r.barred }

func TestCoordinatorRouteFollowsThePolicy(t *testing.T) {
	var keys keyLog
	table, access := &Table{Announce: keys.note, Log: zerolog.Nop()}, new(revocable)
	equal(t, "coordinators without a route", len(table.coordinators(nil)), 0)
	addRoute(t, table, coordinator, Route{To: containers.Selector{ID: "broker"}})
	keys.want(t, "without a broker", "+"+wire.KeyIdleCoordinator)
	table.ContainerUp(&containers.Container{ID: "broker", Access: access, Conn: newPeer("broker").conn})
	keys.want(t, "with a broker", "+E$coordinator", "-"+wire.KeyIdleCoordinator)
	table.ContainerUp(&containers.Container{ID: "other"})
	equal(t, "coordinators", len(table.coordinators(nil)), 1)
	access.barred = true
	table.Review(denyAll{})
	keys.want(t, "after the review of another container")
	table.Review(access)
	keys.want(t, "when the broker is barred", "-E$coordinator", "+"+wire.KeyIdleCoordinator)
}

func TestEdgeRouterLearnsInboundPatterns(t *testing.T) {
	var keys keyLog
	interior, edge := new(Table), new(Table)
	var inTransit []func() // the watcher runs under the interior table's lock, so it must not lock the edge's
	check := func(when string, want ...bool) {
		t.Helper()
		for _, deliver := range inTransit {
			deliver()
		}
		inTransit = nil
		equal(t, when, []bool{edge.AnyInbound(), edge.MayRoute("a/1"), edge.MayRoute("b/1"), interior.MayRoute("b/1")}, want)
	}
	interior.Learn("Ea/*", "B", true)
	check("without an uplink", false, false, false, false)
	edge.ResetBeyond(true)
	check("before the list", true, true, true, false)
	cancel := interior.Watch(func(key string, has bool) {
		keys.note(key, has)
		inTransit = append(inTransit, func() { edge.LearnBeyond(key, has) })
	})
	check("after the list", true, true, false, false)
	interior.Learn("Eb/*", "B", true)
	interior.Learn("Fc/*", "B", true)
	interior.Learn("Ea/*", "B", false)
	check("after changes", true, false, true, true)
	cancel()
	interior.Learn("Eb/*", "B", false)
	equal(t, "announcements", len(keys), 4)
}

func TestAutoLinksOfEdgeRouters(t *testing.T) {
	var mesh, tenant, changed keyLog
	table := &Table{Announce: mesh.note, AutoLinkChanged: changed.note}
	table.SetAutoLinked("t/own", true)
	cancel := table.WatchAutoLinks("t/", tenant.note)
	table.Learn(autoLinkKey("t/far"), "B", true)
	table.SetAutoLinked("elsewhere", true)
	edge := table.EdgeConnected("E", "t/", false)
	for _, key := range []string{autoLinkKey("q"), autoLinkKey("forbidden"), autoLinkKey("sub/"), "Corders", autoLinkKey(strings.Repeat("x", maxClaimText))} {
		edge.Learn(key, true, func(text string) bool { return text != "forbidden" })
	}
	mesh.want(t, "to interior routers", "+C$autolink-t%2Fown", "+C$autolink-elsewhere", "+C$autolink-t%2Fq", "+C$autolink-t%2F")
	tenant.want(t, "to the tenant", "+C$autolink-own", "+C$autolink-far", "+C$autolink-q", "+C$autolink-")
	changed.want(t, "changes, with + for many addresses", "-t/own", "-t/far", "-elsewhere", "-t/q", "+t/")
	edge.Learn(autoLinkKey("q"), false, nil)
	tenant.want(t, "a withdrawal", "-C$autolink-q")
	table.EdgeConnected("old", "u/", true)
	equal(t, "older routers", []bool{table.HasSilentRouters("u/q"), table.HasSilentRouters("v/q")}, []bool{true, false})
	table.EdgeConnected("older", "", true)
	tenant.want(t, "an older edge router without a tenant", "+C$autolink-")
	cancel()
	table.SetAutoLinked("t/own", false)
	tenant.want(t, "after cancel")
}

func TestEdgeRouterDoesNotReturnAutoLinks(t *testing.T) {
	var keys keyLog
	table := &Table{Self: address.Identity{ID: "E", Edge: true}, Announce: keys.note}
	defer table.WatchAutoLinks("", keys.note)()
	table.LearnBeyond(autoLinkKey("far"), true)
	table.SetAutoLinked("own", true)
	equal(t, "auto-linked", []bool{table.AutoLinked("far"), table.AutoLinked("own"), table.AutoLinked("other")}, []bool{true, true, false})
	table.SetSilentUplink()
	equal(t, "auto-linked with an older uplink", table.AutoLinked("other"), true)
	keys.want(t, "announcements", "+C$autolink-own")
}

func TestClaimsOfAnEdgeRouterOutlastItsConnection(t *testing.T) {
	table, now := new(Table), time.Unix(1_800_000_000, 0)
	after := func(d time.Duration) bool {
		table.SweepAutoLinks(now)
		now = now.Add(d)
		table.SweepAutoLinks(now)
		return table.AutoLinked("q")
	}
	first, second := table.EdgeConnected("E", "", false), table.EdgeConnected("E", "", false)
	second.Learn(autoLinkKey("q"), true, func(string) bool { return true })
	first.Close()
	equal(t, "when a replaced connection has ended", after(2*absentTimeout), true)
	second.Close()
	equal(t, "an hour after the last connection", after(time.Hour), true)
	equal(t, "connections that are remembered", len(table.autoLinks.connections), 0)
	equal(t, "a day later", after(absentTimeout), false)
}

func TestSilentInteriorRouterCountsAsOlder(t *testing.T) {
	table, now := new(Table), time.Unix(1_800_000_000, 0)
	after := func(d time.Duration) bool {
		now = now.Add(d)
		table.SweepAutoLinks(now)
		return table.HasSilentRouters("q")
	}
	table.SetWays(map[string][]*transport.Conn{"B": {new(transport.Conn)}, "unreachable": nil})
	equal(t, "at first, and after 2 s and 3 s", []bool{after(0), after(2 * time.Second), after(time.Second)}, []bool{false, false, true})
	table.SetTellsAutoLinks("B", true)
	equal(t, "once it announces its auto-links", []bool{after(0), after(time.Minute)}, []bool{false, false})
	table.SetTellsAutoLinks("B", false)
	equal(t, "when it has stopped that", []bool{after(0), after(time.Minute)}, []bool{false, true})
	table.SetWays(nil)
	equal(t, "while it is unreachable", []bool{after(0), after(time.Hour), after(absentTimeout)}, []bool{true, true, false})
}

func TestLinkNamesIdentifyTheClient(t *testing.T) {
	alice, anonymous, router := &Client{Container: "a@pp", User: "al ice"}, &Client{Container: "app"}, &Client{Container: "B", Router: true}
	far := destination{router: "C"}
	equal(t, "names", []string{
		alice.linkName(amqptest.Sending("l", 0, "q"), In, far), anonymous.linkName(amqptest.Sending("l", 0, "q"), In, far),
		anonymous.linkName(amqptest.Sending("l@x", 0, "q"), In, destination{}),
		router.linkName(amqptest.Sending("l@app", 0, "q"), In, far), router.linkName(amqptest.Sending("l@app", 0, "q"), In, destination{}),
	}, []string{"l@a_pp%al+ice", "l@app", "l@x", "l@app", "l"})
	equal(t, "clients", []string{router.client("l@x@app"), anonymous.client("l@app")}, []string{"app", ""})
}

func TestReaddressChangesOnlyTheContainersTerminus(t *testing.T) {
	for d, want := range map[Direction][]string{In: {"source", "new"}, Out: {"new", "target"}} {
		original := qd.Attach(amqp.RoleSender, "source", "target")
		original.Target.Target.Address, original.Source.Address = "target", "source"
		a := *original
		readdress(&a, d, "new")
		equal(t, d.String(), []string{a.Source.Address, a.Target.Target.Address}, want)
		equal(t, "original", []string{addressOf(original, Out), addressOf(original, In)}, []string{"source", "target"})
	}
	equal(t, "a receiver without a source", addressOf(&frames.Attach{Target: amqptest.Sending("l", 0, "q").Target}, Out), "")
	equal(t, "no coordinator", NoRoute(coordinatorLink()).Description, qd.NoRouteText)
}

func TestCapabilitiesOfRoutedLinks(t *testing.T) {
	marked := []amqp.Symbol{"a", wire.CapWaypointPhase + "1", "b"}
	equal(t, "unmarked", [][]amqp.Symbol{unmarked(marked), unmarked(marked[:1]), marked[1:2]}, [][]amqp.Symbol{{"a", "b"}, {"a"}, {wire.CapWaypointPhase + "1"}})
	equal(t, "stand-ins", []bool{standsIn(qd.CapFallback), standsIn(qd.CapWaypoint + ".2"), standsIn("queue")}, []bool{true, true, false})

	q := &relay.Request{Reverse: func(a *frames.Attach) { a.Name = "reversed" }}
	offerSharedSubs(q)
	var answer frames.Attach
	q.Reverse(&answer)
	q.Reverse(&answer)
	equal(t, "answer", []any{answer.Name, answer.OfferedCapabilities}, []any{"reversed", []amqp.Symbol{capSharedSubs}})

	other := amqp.Errorf(amqp.CondNotFound, "no queue")
	wantRefusal(t, "no route", explainNoRoute(qd.NoRoute("none"), "q"), `cannot use the waypoint "q" in a transaction`)
	wantRefusal(t, "another refusal", explainNoRoute(other, "q"), "no queue")
}

func TestFiltersOfTheAutoLinkPrevail(t *testing.T) {
	for _, c := range []struct{ autoLink, want []byte }{{nil, selectorFilter}, {noLocalFilter, noLocalFilter}} {
		w, a := &queue{autoLink: amqptest.Receiving("auto", 0, "jobs")}, amqptest.Receiving("client", 0, "q")
		w.autoLink.Source.Filter, a.Source.Filter, a.Source.DistributionMode = c.autoLink, selectorFilter, "copy"
		w.setTerminus(a, Out)
		equal(t, "source", []any{a.Source.Address, a.Source.Filter, string(a.Source.DistributionMode)}, []any{"jobs", c.want, "copy"})
	}
}
