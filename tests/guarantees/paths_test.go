package guarantees

import (
	"slices"
	"strings"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// The addresses of the scenarios.
const (
	jobs   = "jobs"   // balanced; passes through the broker on paths that have one
	topic  = "topic"  // multicast
	orders = "orders" // balanced, with fallback
	events = "events" // the prefix of topics
	tasks  = "tasks"  // workQueue
	serial = "serial" // singleActive
	again  = "again"  // redeliver
)

// A path is a line of routers from the near end, where most senders are, to the far end.
type path struct {
	name    string
	routers []string // IDs; those of edge routers start with E
	// broker, if set, configures the routers for a broker, which connects to the second one.
	broker func(*bubble.Options)
	// configure, if set, changes the options of all routers.
	configure func(*bubble.Options)
	// exchangeAt, if set, is the only router that has the exchanges.
	exchangeAt string
	// bandwidth is that between routers in bits per second; 0 for no limit.
	bandwidth int64
	// coalesces sets bubble.Link.Coalesces on all connections.
	coalesces bool
	// artemis has the broker name that product, and drain like it.
	artemis bool
	// ring also connects the two ends.
	ring bool
	// star connects each later router to the second one, instead of the one before it.
	star bool
	// slowHop, if not 0, is the connection that has the whole round-trip time, counted from 1 at the near end.
	slowHop int
	// together puts the far end at the first router too.
	together bool
}

// hops is the number of connections between the two ends.
func (p path) hops() int {
	if p.together {
		return 0
	}
	return len(p.routers) - 1
}

var paths = []path{
	{name: "one-router", routers: []string{"A"}},
	{name: "interiors", routers: []string{"A", "B", "C"}},
	{name: "edge-up", routers: []string{"E", "A"}},
	{name: "edge-down", routers: []string{"A", "E"}},
	{name: "edge-to-edge", routers: []string{"E1", "A", "B", "E2"}},
	{name: "auto-link", routers: []string{"A", "B", "C"}, broker: func(o *bubble.Options) {
		o.Addresses[0].Waypoint, o.Addresses[0].EgressPhase = true, 1
		o.AutoLinks = []config.AutoLink{
			{Address: jobs, ContainerID: brokerID},
			{Address: jobs, ContainerID: brokerID, In: true, Phase: 1},
		}
	}},
	{name: "link-route", routers: []string{"A", "B", "C"}, broker: func(o *bubble.Options) {
		o.Addresses = o.Addresses[1:]
		o.LinkRoutes = []config.LinkRoute{
			{Prefix: jobs, Direction: "in", ContainerID: brokerID},
			{Prefix: jobs, Direction: "out", ContainerID: brokerID},
		}
	}},
}

// A site is where a client connects, and the round-trip time of a sender's connection.
type site struct {
	router    *bubble.Router
	rtt       time.Duration
	bandwidth int64 // bits per second; 0 for unlimited

	window      uint32 // the client's incoming-window in frames; 0 for unlimited
	socketBytes int    // 0 for the default

	jms, qpidJMS  bool   // the client opens as one of the JMS mapping, or names that product
	hostname      string // of its open frame
	settlesSecond bool   // as a receiver
	artemis       bool   // the peer is that broker
	quarkus       bool   // or that client
}

// defaultLimits are those of a router without a file. They apply to the connections between routers too, so the frame size is
// fixed instead of being chosen for each client.
var defaultLimits = func() config.Limits {
	l := config.Default("test").Listeners[0].Limits
	l.MaxFrameSize = 64 << 10
	return l
}()

func (p path) options() bubble.Options {
	balanced, multicast, fallback := config.DefaultAddress(), config.DefaultAddress(), config.DefaultAddress()
	balanced.Prefix = jobs
	multicast.Prefix, multicast.Distribution = topic, config.Multicast
	fallback.Prefix, fallback.Fallback = orders, true
	topics := config.DefaultAddress()
	topics.Prefix, topics.Distribution = events, config.Topic
	workQueue, singleActive := config.DefaultAddress(), config.DefaultAddress()
	workQueue.Prefix, workQueue.WorkQueue = tasks, true
	singleActive.Prefix, singleActive.SingleActive = serial, true
	o := bubble.Options{Limits: defaultLimits, Addresses: []config.Address{balanced, multicast, fallback, topics, workQueue, singleActive}}
	o.Limits.IdleTimeout = 0 // the clients send no heartbeats
	if p.configure != nil {
		p.configure(&o)
	}
	if p.broker != nil {
		p.broker(&o)
	}
	return o
}

// asHub removes the listener for interior routers.
func asHub(o *bubble.Options) {
	configure := o.Configure
	o.Configure = func(c *config.Config) {
		if configure != nil {
			configure(c)
		}
		c.Listeners = slices.DeleteFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleInterRouter })
	}
}

// startRouters builds the path. The cell's RTT is that from end to end, divided evenly
// among the hops. With one router it applies to the senders at the near end.
func (r *run) startRouters() {
	ids, o := r.path.routers, r.path.options()
	if len(ids) == 1 {
		r.routers = append(r.routers, bubble.New(r.T, o))
		r.near, r.far = site{router: r.routers[0], rtt: r.rtt}, site{router: r.routers[0]}
		return
	}
	isEdge := func(i int) bool { return strings.HasPrefix(ids[i], "E") }
	if interiors := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id[0] == 'E' }); len(interiors) == 1 {
		asHub(&o)
	}
	mesh := bubble.NewMesh(r.T, o)
	mesh.SetLink(&bubble.Link{RTT: r.rtt / time.Duration(len(ids)-1), Bandwidth: r.path.bandwidth, Coalesces: r.path.coalesces})
	for i, id := range ids {
		add := mesh.Add
		if isEdge(i) {
			add = mesh.AddEdge
		}
		own := o
		if r.path.exchangeAt != "" && r.path.exchangeAt != id {
			own.Exchanges, own.Bindings = nil, nil
		}
		r.routers = append(r.routers, add(own, id))
		switch r.path.slowHop {
		case 0:
		case i:
			mesh.SetRTT(r.rtt)
		default:
			mesh.SetRTT(0)
		}
		to := i - 1
		if r.path.star {
			to = min(to, 1)
		}
		switch {
		case i == 0:
		case isEdge(i):
			r.line = append(r.line, r.routers[i].Join(r.routers[to]))
		case isEdge(to):
			r.line = append(r.line, r.routers[to].Join(r.routers[i]))
		default:
			r.line = append(r.line, mesh.Join(ids[to], id, 1))
		}
	}
	if r.path.ring {
		mesh.Join(ids[0], ids[len(ids)-1], 1)
	}
	r.near, r.far = site{router: r.routers[0]}, site{router: r.routers[r.path.hops()]}
	if r.path.broker != nil {
		r.locked(func() { r.startBroker(site{router: r.routers[1], artemis: r.path.artemis}) })
	}
	mesh.Settle()
}
