package e2e

import (
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/wire"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
)

// A releasedRouter describes the open frame of a router with the ID "old".
type releasedRouter struct {
	release int // 7 for 0.7; 0 for Qpid Dispatch
	version string
	edge    bool
}

func (r releasedRouter) open(t *testing.T) *frames.Open {
	open := peer.Open("old")
	open.OfferedCapabilities = []amqp.Symbol{qd.CapRelay, qd.CapStreaming}
	since := map[amqp.Symbol]int{wire.CapSure: 1, wire.CapCredit: 2, wire.CapFilters: 2, wire.CapTethers: 2, wire.CapTopics: 3, wire.CapTurns: 3, wire.CapGone: 5}
	if !r.edge {
		since[wire.CapHandover] = 8
	}
	for capability, release := range since {
		if r.release >= release {
			open.OfferedCapabilities = append(open.OfferedCapabilities, capability)
		}
	}
	product := "sluice"
	if r.release == 0 {
		product = "qpid-dispatch-router"
	}
	properties := encoding.Map{{Key: amqp.Symbol("product"), Value: product}, {Key: amqp.Symbol("version"), Value: r.version}}
	if r.edge && r.release > 0 {
		properties = append(properties, encoding.MapEntry{Key: wire.PropInstance, Value: uint64(1)})
	}
	if r.release >= 9 {
		properties = append(properties, encoding.MapEntry{Key: wire.PropProtocol, Value: uint32(r.release - 8)})
	}
	var err error
	if open.Properties, err = encoding.AppendAny(nil, properties); err != nil {
		t.Fatal(err)
	}
	return open
}

// A routerConnection is a way in which the router "new" meets another router.
type routerConnection struct {
	name             string
	role             config.Role
	listens, hasEdge bool // whether "new" listens, and whether the other router is an edge router
}

var routerConnections = []routerConnection{
	{"from an interior router", config.RoleInterRouter, true, false},
	{"from an edge router", config.RoleEdge, true, true},
	{"to an interior router", config.RoleInterRouter, false, false},
	{"uplink", config.RoleEdge, false, false},
}

// meet starts "new", and returns the other end and the open that it has received.
func (c routerConnection) meet(t *testing.T, other releasedRouter) (*peer.Peer, *frames.Open) {
	options := bubble.Options{RandomNumbers: true}
	var r *bubble.Router
	if c.role == config.RoleEdge && !c.listens {
		r = bubble.NewEdge(t, options, "new")
	} else {
		r = bubble.NewMesh(t, options, "new").Router("new")
	}
	if c.listens {
		dial := r.DialInterior
		if c.hasEdge {
			dial = r.DialEdge
		}
		p := dial()
		return p, p.Handshake(other.open(t))
	}
	p, open := r.Accept(config.Connector{Role: c.role, Cost: 1}), new(frames.Open)
	login(p).Decode(open)
	p.Write(other.open(t))
	return p, open
}

const tooOld = `router "old" is older than sluice 0.9, and cannot work with router "new"; upgrade it to 0.9 first`

func TestRouterProtocol_OnlyRoutersBefore09AreRefused(t *testing.T) {
	refused := []releasedRouter{
		{1, "85a47b2be783", false}, {7, "0.7.0", false}, {8, "0.8.0", false}, {8, "", false}, {8, "2.0.0", false},
		{1, "devel", true}, {7, "0.7.0", true}, {8, "0.8.0+20270101000000.b28b2d6b7b8c", true}, {8, "", true}, {8, "2.0.0", true},
	}
	admitted := []releasedRouter{
		{0, "0.6.0", false}, {9, "0.9.0", false}, {9, "0.8.0", false}, {10, "", false}, {11, "", false},
		{0, "0.6.0", true}, {9, "0.9.0", true}, {9, "0.8.0", true}, {10, "", true}, {11, "", true},
	}
	for _, way := range routerConnections {
		for _, other := range slices.Concat(refused, admitted) {
			if other.edge != way.hasEdge {
				continue
			}
			t.Run(way.name, bubbles(func(t *testing.T) {
				p, _ := way.meet(t, other)
				var got, want string
				for _, f := range p.All("close") {
					var closed frames.Close
					f.Decode(&closed)
					got = closed.Error.Description
				}
				if slices.Contains(refused, other) {
					want = tooOld
				}
				if got != want {
					t.Errorf("%+v gets the error %q, want %q", other, got, want)
				}
			}))
		}
	}
}

// An edge router lacks a capability of interior routers, which must not count as a sign of age at the wrong listener.
func TestRouterProtocol_EdgeRouterAtTheListenerForInteriorRouters(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := interior(t, bubble.Options{})
		r.DialInterior().Handshake(releasedRouter{9, "0.9.0", true}.open(t))
		wantRefusals(t, r)
	})(t)
}

func TestRouterProtocol_RefusalIsAProblem(t *testing.T) {
	old := releasedRouter{8, "0.8.0", false}
	wantClose := func(p *peer.Peer) {
		p.Want("the router refuses an old router", "close ~amqp:precondition-failed")
		p.Drop()
	}
	t.Run("listener", bubbles(func(t *testing.T) {
		r := bubble.NewMesh(t, bubble.Options{}, "new").Router("new")
		for range 3 {
			p := r.DialInterior()
			p.Handshake(old.open(t))
			wantClose(p)
			time.Sleep(6 * time.Second)
		}
		wantProblem(t, r, measure.PersistentRefusal, tooOld)
	}))
	t.Run("connector", bubbles(func(t *testing.T) {
		r := bubble.NewEdge(t, bubble.Options{}, "new")
		p := r.Accept(config.Connector{Role: config.RoleEdge, Cost: 1})
		for start := time.Now(); time.Since(start) < time.Minute; {
			login(p)
			p.Write(old.open(t))
			wantClose(p)
			p = r.Await("peer:edge")()
		}
		wantProblem(t, r, measure.FailingConnector, tooOld)
	}))
}

// The open has the protocol number, and leaves room for a long version and router ID in the smallest frame that a peer may ask for.
func TestRouterProtocol_Open(t *testing.T) {
	const room = len("0.10.0+20270101000000.b28b2d6b7b8c.changed") + 64
	for _, way := range routerConnections {
		t.Run(way.name, bubbles(func(t *testing.T) {
			_, open := way.meet(t, releasedRouter{9, "0.9.0", way.hasEdge})
			value, _ := encoding.Lookup(open.Properties, "sluice.protocol")
			if n, err := value.Uint(); err != nil || n != wire.Protocol {
				t.Errorf("the protocol number is %d (%v), want %d", n, err, wire.Protocol)
			}
			if size := len(frames.AppendFrame(nil, frames.TypeAMQP, 0, open)); size+room > frames.MinMaxFrameSize {
				t.Errorf("the open has %d bytes, which leaves less than %d", size, room)
			}
		}))
	}
}

// Qpid Dispatch lists the keys of a peer's properties, and only some kinds of value. The list has to be a map all the same.
func TestRouterProtocol_DispatchCanListProperties(t *testing.T) {
	for _, way := range routerConnections {
		t.Run(way.name, bubbles(func(t *testing.T) {
			_, open := way.meet(t, releasedRouter{0, "1.19.0", way.hasEdge})
			d := encoding.NewDecoder(open.Properties)
			properties, err := d.Any()
			if err != nil {
				t.Fatal(err)
			}
			var listed []any
			for _, e := range properties.(encoding.Map) {
				listed = append(listed, e.Key)
				switch e.Value.(type) {
				case string, int32:
					listed = append(listed, e.Value)
				}
			}
			if len(listed)%2 != 0 {
				t.Errorf("Qpid Dispatch would list a map with an odd number of elements: %v", listed)
			}
		}))
	}
}
