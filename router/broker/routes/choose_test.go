package routes

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/wire"
)

func TestWay(t *testing.T) {
	first, second := new(transport.Conn), new(transport.Conn)
	table := &Table{ways: map[string][]*transport.Conn{"B": {first, second}}}
	for _, c := range []struct {
		name       string
		to         destination
		from, want *transport.Conn
	}{
		{"back to a container", destination{conn: first, route: new(Route)}, first, first},
		{"back to an edge router", destination{conn: first, route: &Route{Edge: true}}, first, nil},
		{"on to an edge router", destination{conn: first, route: &Route{Edge: true}}, second, first},
		{"on to an interior router", destination{router: "B"}, second, first},
		{"back to an interior router", destination{router: "B"}, first, nil},
		{"unreachable router", destination{router: "C"}, second, nil},
	} {
		if got := table.way(c.to, c.from); got != c.want {
			t.Errorf("%s: got %p, want %p", c.name, got, c.want)
		}
	}
}

// routersTable returns a table in which routers have a route for an address, in the order given.
func routersTable(d Direction, text string, ways map[string][]*transport.Conn, routers ...string) *Table {
	table := &Table{ways: ways}
	for _, router := range routers {
		table.Learn(Key(d, text), router, true)
	}
	return table
}

func TestChoose_SkipsUnreachableRouter(t *testing.T) {
	toC := new(transport.Conn)
	table := routersTable(In, "q", map[string][]*transport.Conn{"C": {toC}}, "B", "C")
	to, conn, route, _, _ := table.choose(new(Client), Attach{Attach: amqptest.Sending("link", 0, "q"), Endpoint: newPeer("client").endpoint}, In, "q")
	if to.router != "C" || conn != toC {
		t.Errorf("got router %q, want C", to.router)
	}
	if route.String() != "q" {
		t.Errorf("got the route %q, want q", route)
	}
}

// A link in a session with a coordinator prefers a router with the same next hop, which then decides.
func TestChoose_FollowsCoordinator(t *testing.T) {
	left, right := newPeer("router").conn, newPeer("router").conn
	ways := map[string][]*transport.Conn{"B": {left}, "C": {right}, "D": {right}}
	peer := newPeer("client")
	client := transactedClient(peer, destination{router: "D", via: right})
	to, conn, _, _, _ := routersTable(In, "q", ways, "B", "C").choose(client, Attach{Attach: amqptest.Sending("link", 0, "q"), Endpoint: peer.endpoint}, In, "q")
	if to.router != "C" || conn != right {
		t.Errorf("got router %q, want C", to.router)
	}
}

func TestChoose_BoundsRememberedClients(t *testing.T) {
	table, peer := routersTable(In, "q", map[string][]*transport.Conn{"B": {new(transport.Conn)}}, "B"), newPeer("router")
	client := &Client{Router: true, last: map[string]destination{}}
	for i := range 9_999 {
		client.last[strconv.Itoa(i)] = destination{}
	}
	for i, want := range []int{10_000, 1} {
		to, _, _, _, _ := table.choose(client, Attach{Attach: amqptest.Sending("link@new"+strconv.Itoa(i), 0, "q"), Endpoint: peer.endpoint}, In, "q")
		if got := len(client.last); got != want || to.router != "B" {
			t.Errorf("remembers %d clients and chose %q; want %d and B", got, to.router, want)
		}
	}
}

func TestCoordinators(t *testing.T) {
	for _, c := range []struct {
		name  string
		route Route
		want  int
	}{
		{"allowed", Route{}, 1},
		{"denied by the policy", Route{Access: denyAll{}}, 0},
		{"back to the edge router", Route{Edge: true}, 0},
	} {
		table, conn := new(Table), new(transport.Conn)
		c.route.Client = conn
		addRoute(t, table, "$coordinator", c.route)
		if got := len(table.coordinators(conn)); got != c.want {
			t.Errorf("%s: got %d destinations, want %d", c.name, got, c.want)
		}
	}
}

func TestPreview_ReservedNames(t *testing.T) {
	table := new(Table)
	addRoute(t, table, "#", Route{Client: newPeer("broker").conn})
	for text, want := range map[string]string{"q": "#", "$cbs": "#", "$management": "", "_local/q": ""} {
		if got, _, _ := table.Preview(text, nil); got != want {
			t.Errorf("%q: got the pattern %q, want %q", text, got, want)
		}
	}
}

func TestAddressOf_MissingTerminus(t *testing.T) {
	onlySource := frames.Attach{Source: &messaging.Source{Address: "source"}}
	onlyTarget := frames.Attach{Target: messaging.TargetField{Target: &messaging.Target{Address: "target"}}}
	for _, c := range []struct {
		name          string
		attach        frames.Attach
		direction     Direction
		before, after string
	}{
		{"sender", onlyTarget, In, "target", "new"},
		{"sender without a target", onlySource, In, "", ""},
		{"receiver", onlySource, Out, "source", "new"},
		{"receiver without a source", onlyTarget, Out, "", ""},
	} {
		before := addressOf(&c.attach, c.direction)
		readdress(&c.attach, c.direction, "new")
		if after := addressOf(&c.attach, c.direction); before != c.before || after != c.after {
			t.Errorf("%s: got %q and then %q; want %q and %q", c.name, before, after, c.before, c.after)
		}
	}
}

func TestLearnBeyond_OnlyInbound(t *testing.T) {
	for key, want := range map[string]bool{"Corders": true, "Dorders": false, "Eorders/*": true, "Forders/*": false} {
		if got := tableWithPrefixes(0).LearnBeyond(key, true); got != want {
			t.Errorf("%q: got %v, want %v", key, got, want)
		}
	}
}

func TestAutoLinksFit(t *testing.T) {
	const mib = 1 << 20
	by := claimant{edgeRouter, "E"}
	for _, c := range []struct {
		name       string
		total, own int // bytes; the edge router has claimed "known" unless own is 0
		text       string
		want       bool
	}{
		{"first claim", 32*mib - 1, 0, "q", true},
		{"first claim, table is full", 32 * mib, 0, "q", false},
		{"first claim, longest text", 0, 0, strings.Repeat("q", 8192), true},
		{"first claim, text too long", 0, 0, strings.Repeat("q", 8193), false},
		{"further claim", 32*mib - 1, 4*mib - 1, "q", true},
		{"further claim, table is full", 32 * mib, 1, "q", false},
		{"further claim, edge router's share is used", 4 * mib, 4 * mib, "q", false},
		{"further claim, text too long", 1, 1, strings.Repeat("q", 8193), false},
		{"repeated claim, both are full", 32 * mib, 4 * mib, "known", true},
	} {
		l := &autoLinks{bytes: c.total}
		if c.own > 0 {
			l.lists = map[claimant]*claimList{by: {bytes: c.own, texts: map[string]struct{}{"known": {}}}}
		}
		if got := l.fits(by, c.text); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestAutoLinksConnect(t *testing.T) {
	by := claimant{edgeRouter, "E"}
	for _, c := range []struct {
		name         string
		open, change int
		doubted      int
	}{
		{"new connection", 1, 1, 1},
		{"replaced connection ends", 2, -1, 0},
		{"last connection ends", 1, -1, 1},
	} {
		list := &claimList{texts: map[string]struct{}{"q": {}}}
		l := &autoLinks{connections: map[claimant]int{by: c.open}, lists: map[claimant]*claimList{by: list}}
		if l.connect(by, c.change); len(list.doubted) != c.doubted {
			t.Errorf("%s: %d claims are in doubt, want %d", c.name, len(list.doubted), c.doubted)
		}
	}
}

func TestSearchCollect(t *testing.T) {
	const unreachable = "cannot be reached"
	ways := map[string][]*transport.Conn{"B": {newPeer("router", wire.CapTethers).conn}, "old": {newPeer("router", "SHARED-SUBS").conn}}
	table := routersTable(Out, "topic", ways, "B", "old")
	table.Self.ID = "A"
	broker := newPeer("broker", "SHARED-SUBS").conn
	addRoute(t, table, "topic", Route{Direction: Out, Client: broker})
	addRoute(t, table, "other", Route{Direction: Out, Client: broker})
	addRoute(t, table, "topic", Route{Direction: Out, Client: newPeer("broker", wire.CapTethers).conn})
	for _, c := range []struct{ at, want, outage string }{
		{"", "B broker", ""},
		{"A", "broker", ""},
		{"B", "B", ""},
		{"old", "", unreachable},
		{"C", "", unreachable},
	} {
		s := &search{table: table, client: &Client{Router: true}, attach: Attach{Endpoint: newPeer("router").endpoint}}
		s.collect(c.at)
		var asked []string
		for _, candidate := range s.pending {
			asked = append(asked, cmp.Or(candidate.router, "broker"))
		}
		slices.Sort(asked)
		if got := strings.Join(asked, " "); got != c.want {
			t.Errorf("at %q: asks %q, want %q", c.at, got, c.want)
		}
		wantRefusal(t, "at "+c.at, s.outage, c.outage)
	}
}

func TestSearchFailure(t *testing.T) {
	denied, outage := amqp.Errorf(amqp.CondUnauthorizedAccess, "denied"), amqp.Errorf("outage", "outage")
	for _, c := range []struct {
		name   string
		search search
		want   amqp.Condition
	}{
		{"no candidates", search{}, amqp.CondNotFound},
		{"denied", search{denied: denied}, amqp.CondUnauthorizedAccess},
		{"denied, another broker has answered", search{denied: denied, asked: true}, amqp.CondNotFound},
		{"denied, another broker is down", search{denied: denied, outage: outage}, "outage"},
		{"one broker has answered, another is down", search{asked: true, outage: outage}, amqp.CondPreconditionFailed},
	} {
		c.search.client, c.search.attach.Attach = new(Client), new(frames.Attach)
		if got := c.search.failure().Condition; got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
