package routes

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/broker/containers"
	"sluice/router/broker/relay"
	"sluice/router/forward"
)

// waypointTable returns a table in which clients send in phase 1 and receive in phase 2, except at the address "plain".
func waypointTable() *Table {
	return &Table{Treatment: func(name address.Address) forward.Treatment {
		rule := forward.Treatment{Distribution: forward.Balanced, Ingress: 1, Egress: 2}
		switch name.Text {
		case "plain":
			rule.Egress = 1
		case "multicast":
			rule.Distribution = forward.Multicast
		case "unavailable":
			rule.Distribution = forward.Unavailable
		}
		return rule
	}}
}

func TestIsQueue(t *testing.T) {
	for text, want := range map[string]bool{
		"q": true, "multicast": true, "plain": false, "unavailable": false, "$management": false, "_local/q": false,
		"amqp://host/q": true, "amqp://host/amqp://other/q": false,
	} {
		if got := waypointTable().IsQueue(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
	if (*Table)(nil).MayBeQueue("q", nil) || new(Table).MayBeQueue("q", nil) {
		t.Error("an address may be a queue without a table or a Treatment")
	}
}

func TestPhase(t *testing.T) {
	source := func(s messaging.Source) *frames.Attach { return &frames.Attach{Source: &s} }
	target := func(t messaging.Target) *frames.Attach {
		return &frames.Attach{Target: messaging.TargetField{Target: &t}}
	}
	for _, c := range []struct {
		name      string
		attach    *frames.Attach
		direction Direction
		text      string
		want      byte // 0 for none
	}{
		{"sender", target(messaging.Target{}), In, "q", '1'},
		{"receiver", source(messaging.Source{}), Out, "q", '2'},
		{"sender without a target", source(messaging.Source{}), In, "q", 0},
		{"receiver without a source", target(messaging.Target{}), Out, "q", 0},
		{"dynamic target", target(messaging.Target{Dynamic: true}), In, "q", 0},
		{"dynamic source", source(messaging.Source{Dynamic: true}), Out, "q", 0},
		{"client in place of the broker", target(messaging.Target{Capabilities: []amqp.Symbol{"qd.waypoint"}}), In, "q", 0},
		{"no waypoint", target(messaging.Target{}), In, "plain", 0},
		{"multicast", target(messaging.Target{}), In, "multicast", 0},
		{"unavailable", target(messaging.Target{}), In, "unavailable", 0},
	} {
		if got, ok := waypointTable().phase(c.attach, c.direction, c.text); got != c.want || ok != (c.want != 0) {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, ok, c.want)
		}
	}
}

func TestMarkedPhase(t *testing.T) {
	for _, c := range []struct {
		router     bool
		capability amqp.Symbol
		want       byte // 0 for none
	}{
		{true, "sluice.waypoint:1", '1'},
		{false, "sluice.waypoint:1", 0},
		{true, "other", 0},
		{true, "sluice.waypoint:", 0},
		{true, "sluice.waypoint:12", 0},
	} {
		got, marked := markedPhase(&Client{Router: c.router}, &frames.Attach{DesiredCapabilities: []amqp.Symbol{c.capability}})
		if got != c.want || marked != (c.want != 0) {
			t.Errorf("%s, from a router %v: got %q, %v; want %q", c.capability, c.router, got, marked, c.want)
		}
	}
}

func TestWaypoint_Filters(t *testing.T) {
	for _, c := range []struct {
		name          string
		direction     Direction
		autoLink, own []byte
		refusal       string
	}{
		{"only the auto-link has filters", Out, selectorFilter, nil, ""},
		{"only the receiver has filters", Out, nil, selectorFilter, ""},
		{"both have filters", Out, selectorFilter, selectorFilter, "has filters, so a transacted receiver cannot have its own"},
		{"sender", In, selectorFilter, selectorFilter, ""},
	} {
		table, peer := waypointTable(), newPeer("client")
		table.AutoLink = func(*containers.Container, address.Address, bool) (*frames.Attach, *amqp.Error) {
			return &frames.Attach{Source: &messaging.Source{Filter: c.autoLink}}, nil
		}
		client := transactedClient(peer, destination{conn: newPeer("broker").conn, container: new(containers.Container)})
		link := amqptest.Receiving("link", 0, "q")
		link.Source.Filter = c.own
		_, ok, refusal := table.waypoint(client, Attach{Attach: link, Endpoint: peer.endpoint}, c.direction, "q")
		wantRefusal(t, c.name, refusal, c.refusal)
		if !ok {
			t.Errorf("%s: not taken for a link to a waypoint", c.name)
		}
	}
}

func TestWaypoint_Session(t *testing.T) {
	const noAutoLink = "has no autoLink for the waypoint"
	for _, c := range []struct {
		name                    string
		router, marked          bool
		coordinatorEnded        bool
		anonymous, transacted   bool
		noContainer, noCallback bool
		ok                      bool
		refusal                 string
	}{
		{name: "client", ok: true},
		{name: "client without a coordinator", coordinatorEnded: true},
		{name: "router, marked link", router: true, marked: true, ok: true},
		{name: "router, ordinary link", router: true},
		{name: "router, marked link without a coordinator", router: true, marked: true, coordinatorEnded: true, ok: true, refusal: "coordinator of the session has ended"},
		{name: "anonymous message in a transaction", anonymous: true, transacted: true, ok: true},
		{name: "anonymous message outside of a transaction", anonymous: true},
		{name: "coordinator at a client's own route", noContainer: true, ok: true, refusal: noAutoLink},
		{name: "router without auto-links", noCallback: true, ok: true, refusal: noAutoLink},
	} {
		table, peer, at := waypointTable(), newPeer("client"), destination{conn: newPeer("broker").conn}
		if !c.noContainer {
			at.container = new(containers.Container)
		}
		if !c.noCallback {
			table.AutoLink = func(*containers.Container, address.Address, bool) (*frames.Attach, *amqp.Error) {
				return new(frames.Attach), nil
			}
		}
		client := transactedClient(peer, at)
		if client.Router = c.router; c.coordinatorEnded {
			client.shared = nil
		}
		a := Attach{Attach: amqptest.Sending("link", 0, "q"), Endpoint: peer.endpoint, Transacted: c.transacted}
		if c.marked {
			a.DesiredCapabilities = []amqp.Symbol{"sluice.waypoint:1"}
		}
		if c.anonymous {
			a.Open = func(relay.Request) {}
		}
		_, ok, refusal := table.waypoint(client, a, In, "q")
		wantRefusal(t, c.name, refusal, c.refusal)
		if ok != c.ok {
			t.Errorf("%s: got ok %v, want %v", c.name, ok, c.ok)
		}
	}
}
