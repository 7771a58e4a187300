package guarantees

import (
	"slices"
	"strings"
	"time"

	"sluice/tests/harness/bubble"
)

// A network is the routers of a mixed run, and what has happened to them.
type network struct {
	mesh   *bubble.Mesh // nil for a standalone router
	link   *bubble.Link
	live   []*bubble.Router // those that take clients
	cables []*cable
	repair func() // ends the present cut or outage; nil without one

	logins map[string]string // by the ID of an edge router, the port at which it connects, if that is not the usual one

	restartedAt map[*bubble.Router]time.Time // when its successor has started

	outages []*routeOutage
	stalls  []*period
}

type cable struct {
	*bubble.Cable
	from, to string
}

// A period has a zero end while it lasts.
type period struct{ begin, end time.Time }

func (p *period) overlaps(begin, end time.Time) bool {
	return !end.Before(p.begin) && (p.end.IsZero() || begin.Before(p.end))
}

const (
	// convergence is how long routers may take to agree on routes, beyond the propagation of news.
	convergence = 3 * time.Second
	// maxBackoff is the longest wait between a connector's attempts.
	maxBackoff = 10 * time.Second
	// maxHarmlessStall is shorter than the time after which routers avoid a silent neighbour.
	maxHarmlessStall = 1200 * time.Millisecond
)

func isEdge(id string) bool { return id >= "U" }

// startNetwork starts the routers of the topology, each with the options for its ID.
func (m *mixed) startNetwork(options func(id string) bubble.Options) {
	if m.topology == "A" {
		m.routers = append(m.routers, bubble.New(m.T, options("A")))
	} else {
		m.mesh, m.link = bubble.NewMesh(m.T, bubble.Options{}), &bubble.Link{RTT: m.rtt, Bandwidth: m.bandwidth}
		if m.thin {
			m.link.Bandwidth = 100e6
		}
		m.mesh.SetLink(m.link)
		if m.sites.rng != nil {
			m.mesh.Enroll()
		}
		ids := strings.FieldsFunc(m.topology, func(r rune) bool { return r == ' ' || r == '-' })
		for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
			add := m.mesh.Add
			if isEdge(id) {
				add = m.mesh.AddEdge
			}
			m.routers = append(m.routers, add(options(id), id))
		}
		for i := 0; i < len(ids); i += 2 {
			m.cables = append(m.cables, &cable{from: ids[i], to: ids[i+1]})
			m.join(m.cables[i/2])
		}
	}
	m.live, m.restartedAt = slices.Clone(m.routers), map[*bubble.Router]time.Time{}
	for _, r := range m.live {
		m.suspendAddresses(r)
	}
}

// suspendAddresses has a router make each remote address dormant as soon as it has neither links nor messages.
func (m *mixed) suspendAddresses(r *bubble.Router) {
	if m.suspends {
		r.Inside().Shared.Quota.KeepNoneAwake()
	}
}

func (m *mixed) join(c *cable) {
	if isEdge(c.from) {
		c.Cable = m.mesh.Router(c.from).JoinAt(m.mesh.Router(c.to), m.logins[c.from])
	} else {
		c.Cable = m.mesh.Join(c.to, c.from, 1)
	}
}

func (m *mixed) connectBroker(first *bubble.Router) {
	if m.hasBroker() {
		// A link route fits a broker's credit to the size of the messages.
		m.startBroker(site{router: first, artemis: m.artemis && slices.Contains(m.kinds, waypointKind)}).yieldsCredit = slices.Contains(m.kinds, linkRouteKind)
	}
	if slices.Contains(m.kinds, linkRouteKind) {
		m.connectBank(first)
	}
}

// propagation is how long news of a receiver may take to reach every router.
func (m *mixed) propagation() time.Duration {
	return propagation + time.Duration(len(m.cables))*(2*m.rtt+100*time.Millisecond)
}

// A routeOutage lasts from a fault until the routes have settled again.
type routeOutage struct {
	period
	routers []string      // the one that has failed, or the ends of a connection; none for the whole network
	extra   time.Duration // that the routers need to accept each other again
}

// disrupted reports whether any routes may have been broken or changing in a span of time.
func (n *network) disrupted(begin, end time.Time) bool {
	return slices.ContainsFunc(n.outages, func(o *routeOutage) bool { return o.overlaps(begin, end) })
}

// disruptedBetween is disrupted for the routes between some routers.
func (n *network) disruptedBetween(begin, end time.Time, ends ...string) bool {
	onPath := n.between(ends)
	return slices.ContainsFunc(n.outages, func(o *routeOutage) bool {
		return o.overlaps(begin, end) && !slices.ContainsFunc(o.routers, func(id string) bool { return !onPath[id] })
	})
}

// between returns the routers on all paths between some, and the interior routers of those at the edge.
func (n *network) between(ends []string) map[string]bool {
	onPath := map[string]bool{}
	var walk func(path []string)
	walk = func(path []string) {
		last := path[len(path)-1]
		if slices.Contains(ends, last) || len(path) == 2 && isEdge(path[0]) {
			for _, id := range path {
				onPath[id] = true
			}
		}
		if len(path) > 1 && isEdge(last) {
			return
		}
		for _, c := range n.cables {
			if c.from == last && !slices.Contains(path, c.to) {
				walk(append(path, c.to))
			} else if c.to == last && !slices.Contains(path, c.from) {
				walk(append(path, c.from))
			}
		}
	}
	for _, id := range ends {
		walk([]string{id})
	}
	return onPath
}

// beginOutage returns one that lasts until endOutage.
func (n *network) beginOutage(routers ...string) *routeOutage {
	o := &routeOutage{period: period{begin: time.Now()}, routers: routers}
	n.outages = append(n.outages, o)
	return o
}

// endOutage takes the time from now until the routers are connected again.
func (m *mixed) endOutage(o *routeOutage, reconnect time.Duration) {
	o.end = time.Now().Add(o.extra + reconnect + convergence + m.propagation())
}

// prolongOutages adds to those that are not over yet.
func (n *network) prolongOutages(extra time.Duration) {
	for _, o := range n.outages {
		if o.end.IsZero() {
			o.extra = extra
		} else if o.end.After(time.Now()) {
			o.end = o.end.Add(extra)
		}
	}
}

// breakUntilRepaired begins an outage. There is one at a time.
func (m *mixed) breakUntilRepaired(routers []string, repair func()) {
	outage := m.beginOutage(routers...)
	m.repair = func() {
		m.repair = nil
		repair()
		m.endOutage(outage, min(time.Since(outage.begin), maxBackoff)) // a connector's backoff doubles
	}
}

func (m *mixed) cut() {
	if m.repair != nil || len(m.cables) == 0 {
		return
	}
	c := pick(m.rng, m.cables)
	m.logf("the connection %s-%s is cut", c.from, c.to)
	m.breakUntilRepaired([]string{c.from, c.to}, func() {
		m.logf("the connection %s-%s is restored", c.from, c.to)
		m.unlocked(func() { m.join(c) })
	})
	m.unlocked(c.Cut)
}

func (m *mixed) stall() {
	now := time.Now()
	if m.link == nil || m.rtt == 0 || len(m.network.stalls) > 0 && now.Sub(m.network.stalls[len(m.network.stalls)-1].end) < 3*time.Second {
		return
	}
	d := m.upTo(maxHarmlessStall)
	if m.rng.IntN(4) == 0 {
		d *= 5
	}
	if d > maxHarmlessStall {
		m.endOutage(m.beginOutage(), d)
	}
	m.logf("the network stalls for %v", d)
	m.network.stalls = append(m.network.stalls, &period{now, now.Add(d)})
	m.link.Stall(d)
}

func (m *mixed) crash() { m.stopRouter("crashes", m.crashRouter) }

func (m *mixed) crashRouter(r *bubble.Router) {
	for _, c := range m.conns {
		if c.router == r {
			c.abort()
		}
	}
	if m.stored && m.disks.rng.IntN(3) > 0 {
		m.logf("the power of %s is cut", r.ID)
		m.coverage["power cuts"]++
		m.unlocked(func() { r.PowerCut(m.disks.rng) })
		return
	}
	m.unlocked(r.Crash)
}

// freeze has a router fall silent with its connections open, sometimes beyond the idle timeout. It is then killed.
func (m *mixed) freeze() {
	m.stopRouter("freezes", func(r *bubble.Router) {
		m.unlocked(func() { r.Mesh().Freeze(r.ID) })
		m.producerSends()
		m.sleep(pick(m.rng, []time.Duration{1, 5, 20}) * time.Second)
		m.logf("router %s is killed", r.ID)
		m.crashRouter(r)
	})
}

func (m *mixed) shutdown() { m.stopRouter("shuts down", func(r *bubble.Router) { m.unlocked(r.Stop) }) }

func (m *mixed) stopRouter(how string, stop func(*bubble.Router)) {
	if m.repair == nil {
		m.stopRouterAt(m.rng.IntN(len(m.live)), how, stop)
	}
}

func (m *mixed) stopRouterAt(i int, how string, stop func(*bubble.Router)) {
	old := m.live[i]
	m.live = slices.Delete(m.live, i, i+1)
	m.logf("router %s %s", old.ID, how)
	m.breakUntilRepaired([]string{old.ID}, func() {
		var next *bubble.Router
		m.unlocked(func() { next = old.Restart() })
		m.logf("router %s starts again", old.ID)
		m.restartedAt[old] = time.Now()
		m.suspendAddresses(next)
		for _, c := range m.conns {
			if c.router == old {
				c.abort() // a throttled client has not seen its end
			}
		}
		m.routers, m.live = append(m.routers, next), slices.Insert(m.live, i, next)
		if i == 0 {
			m.connectBroker(next)
		}
	})
	stop(old)
}

// dropUnrouted disconnects the clients that may have attached while their link route was unknown.
// For them it is an ordinary address.
func (m *mixed) dropUnrouted() {
	unrouted := func(k *kind, attachedAt time.Time) bool {
		return k == linkRouteKind && m.disrupted(attachedAt, attachedAt.Add(m.propagation()))
	}
	for _, c := range m.consumers {
		if unrouted(c.subscription.kind, c.attachedAt) {
			c.leftAt, c.abrupt = time.Now(), true
			c.conn.abort()
		}
	}
	for _, p := range m.producers {
		if p.to != nil && unrouted(p.to.kind, p.attachedAt) {
			p.autoClose = false
			p.conn.abort()
		}
	}
}
