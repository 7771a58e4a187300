package routes

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/base/lock"
	"sluice/router/broker/containers"
	"sluice/router/broker/pool"
	"sluice/router/broker/relay"
	"sluice/router/forward"
	"sluice/router/forward/traffic"
)

// A Direction says who sends on the links of a route.
type Direction uint8

const (
	In  Direction = iota // the client
	Out                  // the container
)

func (d Direction) String() string { return [...]string{"in", "out"}[d] }

// A Route has the links of clients go on to a container.
type Route struct {
	Direction Direction
	Pattern   address.Pattern
	Text      string // of the pattern, as it was given
	// To are the containers. The zero Selector is for a route that only makes the pattern known.
	To containers.Selector
	// Client is the connection that the route leads to instead, if that has asked for it.
	Client *transport.Conn
	// Access limits the addresses that Client serves; nil for no limit.
	Access containers.Authorizer
	// Edge says that this is an edge router, behind which the container is.
	Edge bool
	// Delete is taken off the front of the address that the container gets, and Add is put there.
	Delete, Add string
}

// Beyond is the network that an edge router belongs to.
type Beyond interface {
	// Ask asks whether an address is a link route there. It returns false if nobody can be
	// asked. Otherwise answer is called later, under the lock of the client's connection, with
	// the connection to the next hop, which is nil if the route leads to nobody.
	Ask(client *transport.Conn, text string, sends bool, answer func(to *transport.Conn, routed bool)) bool
	// Conn returns the connection to the interior router that Ask asks, or nil if there is none.
	Conn() *transport.Conn
}

// PresumesRoute reports whether an edge router takes an address for a link route while its interior router cannot be asked. It would
// otherwise stand in for a broker's coordinator. One that works offline goes by the last answer, if there has been any.
func (t *Table) PresumesRoute(text string) bool {
	return text == coordinator && (!t.WorksOffline.Load() || t.coordinator.beyond.Load())
}

// A destination is where a route leads: a connection of this router, or another router.
type destination struct {
	conn   *transport.Conn
	router string
	route  *Route                // of this router
	access containers.Authorizer // may be nil

	container *containers.Container // of conn; nil for a client or a router
	via       *transport.Conn       // by which the router is reached, once it has been chosen
	queue     *queue                // nil unless the link is for a waypoint
	early     bool                  // the client has had a link here outside of a session with a coordinator
}

// hop is the connection on which a link goes on to a destination that has been chosen.
func (d destination) hop() *transport.Conn { return cmp.Or(d.conn, d.via) }

// far tells whether the container is behind another router.
func (d destination) far() bool { return d.router != "" || d.route != nil && d.route.Edge }

// same tells whether links of one client may be shared between both.
func (d destination) same(o destination) bool { return d.conn == o.conn && d.router == o.router }

// A place is a pattern with all that it leads to.
type place struct {
	key    string // see Key
	routes []*Route
	here   []destination
	there  []destination
	turn   int

	pattern   address.Pattern
	announced bool // some destination here may serve it
}

// A Table holds the link routes. It is safe for concurrent use, and implements
// containers.Follower.
type Table struct {
	Self address.Identity
	// Resumable lets a terminus outlive the connection of its client.
	Resumable bool
	// Past gets what routed links have counted when they have gone.
	Past   *forward.Stats
	Closed *traffic.Closed
	// Announce tells other routers of a route that has become active, or is no more; nil if
	// there are none. It is called under the table's lock.
	Announce func(key string, active bool)

	// AutoLinkChanged, if not nil, is called under the table's lock when AutoLinked may have changed for an address, or
	// with many for all that begin with the text.
	AutoLinkChanged func(text string, many bool)

	// Pools are the connections to brokers; nil to use only those of the containers.
	Pools *pool.Set

	// Treatment says which addresses are waypoints, and AutoLink returns the attach of the auto-link that serves
	// one at a container, or nil. Both may be nil.
	Treatment func(address.Address) forward.Treatment
	AutoLink  func(at *containers.Container, name address.Address, in bool) (*frames.Attach, *amqp.Error)

	Log zerolog.Logger
	// Beyond is the network of an edge router, where there may be more routes; nil for others.
	Beyond Beyond
	// WorksOffline says that the router stores jobs, so that its clients must not depend on an uplink.
	WorksOffline atomic.Bool

	any     atomic.Bool // there are routes
	aliases atomic.Uint64
	inbound atomic.Pointer[inbound] // nil after a change
	claims  relay.Claims

	autoLinks autoLinks

	coordinator struct { // what is known of routes for $coordinator (coordinator.go)
		here, elsewhere atomic.Bool
		beyond          atomic.Bool // the last answer of Beyond
		announced       bool        // guarded by mu
	}

	mu         lock.Mutex[Table] // guards the fields below
	trees      [2]address.Tree[*place]
	containers []*containers.Container
	ways       map[string][]*transport.Conn // to other routers, by id
	beyond     inbound                      // of the network of an edge router
	watchers   map[*watcher]struct{}
}

// Add adds a route.
func (t *Table) Add(r *Route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.place(r.Direction, r.Pattern, Key(r.Direction, r.Text))
	p.routes = append(p.routes, r)
	t.settle(r.Direction, p)
}

// Remove removes a route that has been added. Links that go on by it stay.
func (t *Table) Remove(r *Route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[r.Direction].Get(r.Pattern)
	if !ok {
		return
	}
	p.routes = slices.DeleteFunc(p.routes, func(o *Route) bool { return o == r })
	t.settle(r.Direction, p)
}

// Counts are the numbers of routes of this router, and of those that other routers have told of.
func (t *Table) Counts() (own, others int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachPlace(func(_ Direction, p *place) {
		own += len(p.routes)
		others += len(p.there)
	})
	return own, others
}

// Keys are those of the patterns that are known, in order.
func (t *Table) Keys() (keys []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachPlace(func(_ Direction, p *place) {
		keys = append(keys, p.key)
	})
	slices.Sort(keys)
	return keys
}

// Leads returns how many containers and clients of this router the pattern of a key leads to, and
// which other routers.
func (t *Table) Leads(key string) (here int, routers []string, ok bool) {
	d, pattern, ok := ParseKey(key)
	if !ok {
		return 0, nil, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[d].Get(pattern)
	if !ok {
		return 0, nil, false
	}
	for _, o := range p.there {
		routers = append(routers, o.router)
	}
	slices.Sort(routers)
	return len(p.here), routers, true
}

// Active tells whether a route leads to somebody who is connected here.
func (t *Table) Active(r *Route) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return r.Client != nil || slices.ContainsFunc(t.containers, r.To.Selects)
}

// eachPlace calls f for every pattern in both directions. It is called under the table's lock.
func (t *Table) eachPlace(f func(Direction, *place)) {
	for d := range t.trees {
		t.trees[d].All(func(_ address.Pattern, p *place) bool {
			f(Direction(d), p)
			return true
		})
	}
}

func (t *Table) place(d Direction, pattern address.Pattern, key string) *place {
	p, ok := t.trees[d].Get(pattern)
	if !ok {
		p = &place{key: key, pattern: pattern}
		t.trees[d].Insert(pattern, p)
		t.any.Store(true)
		t.changed(d, pattern, true)
	}
	return p
}

// settle brings the destinations here of a pattern up to date, and tells whether there are some
// now where there were none, or the other way round.
func (t *Table) settle(d Direction, p *place) (changed bool) {
	had := len(p.here) > 0
	p.here = nil
	for _, r := range p.routes {
		if r.Client != nil {
			p.here = append(p.here, destination{conn: r.Client, route: r, access: r.Access})
		}
		for _, c := range t.containers {
			if r.To.Selects(c) {
				p.here = append(p.here, destination{conn: c.Conn, route: r, access: c.Access, container: c})
			}
		}
	}
	has := len(p.here) > 0
	t.announce(d, p)
	if len(p.routes) == 0 && len(p.there) == 0 {
		t.trees[d].Remove(p.pattern)
		t.changed(d, p.pattern, false)
		t.any.Store(t.trees[In].Len()+t.trees[Out].Len() > 0)
	}
	t.noteCoordinator(p)
	return has != had
}

// settleAll is settle for all patterns that lead to a container, because it has come or gone.
func (t *Table) settleAll(c *containers.Container, what string) {
	changed := 0
	t.eachPlace(func(d Direction, p *place) {
		leads := slices.ContainsFunc(p.routes, func(r *Route) bool { return r.To.Selects(c) })
		if leads && t.settle(d, p) {
			changed++
		}
	})
	if changed > 0 {
		t.Log.Info().Str("container", c.ID).Str("connection", c.Name).Int("routes", changed).Msg(what)
	}
}

// ContainerUp implements containers.Follower.
func (t *Table) ContainerUp(c *containers.Container) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.containers = append(t.containers, c)
	t.settleAll(c, "link routes are active: their broker has connected")
}

// ContainerDown implements containers.Follower.
func (t *Table) ContainerDown(c *containers.Container) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.containers = slices.DeleteFunc(t.containers, func(o *containers.Container) bool { return o == c })
	t.settleAll(c, "link routes are inactive: their broker has disconnected")
}

// Learn notes that another router knows the route with this key, or does not any more. It returns
// false if the key is not that of a route.
func (t *Table) Learn(key, router string, knows bool) bool {
	if text, is := parseAutoLinkKey(key); is {
		t.learnAutoLink(text, router, knows)
		return true
	}
	d, pattern, ok := ParseKey(key)
	if !ok {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.place(d, pattern, key)
	p.there = slices.DeleteFunc(p.there, func(o destination) bool { return o.router == router })
	if knows {
		p.there = append(p.there, destination{router: router})
	}
	t.settle(d, p)
	return true
}

// SetWays says by which connections other routers are reached, the best first.
func (t *Table) SetWays(ways map[string][]*transport.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ways = ways
}
