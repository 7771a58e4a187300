package guarantees

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
)

// A probe is a short scenario beside all other traffic, with clients and a ledger of its own. It must reach its goal in
// time, unless a route between its routers breaks.
type probe struct {
	m         *mixed
	rule      string
	ledger    *run
	sites     []site
	anonymous bool // its senders
	conns     []*conn
	period
	failure string
	queue   string // a work queue whose jobs outlast the probe
}

// startProbe draws so many routers. It returns nil if none is running.
func (m *mixed) startProbe(rule string, routers int) *probe {
	if len(m.live) == 0 {
		return nil
	}
	p := &probe{m: m, rule: rule, anonymous: m.rng.IntN(2) == 0, period: period{begin: time.Now()}}
	p.ledger = &run{T: m.T, violations: m.violations, start: m.start, quiet: true}
	for range routers {
		p.sites = append(p.sites, site{router: pick(m.rng, m.live)})
	}
	m.probes = append(m.probes, p)
	m.logf("%v", p)
	return p
}

func (p *probe) routers() (ids []string) {
	for _, at := range p.sites {
		ids = append(ids, at.router.ID)
	}
	return ids
}

func (p *probe) String() string {
	return fmt.Sprintf("probe %d, %q at %v, anonymous %v", slices.Index(p.m.probes, p), p.rule, p.routers(), p.anonymous)
}

func (p *probe) connect(at site) *session {
	role := config.RoleNormal
	if at.hostname != "" {
		role = tenantPort
	}
	c := p.m.dial(fmt.Sprint("probe", len(p.m.conns)), at, role)
	p.conns = append(p.conns, c)
	return c.begin(0, false, sessionWindow)
}

func (p *probe) attach(s *session, a *frames.Attach) *link {
	a.Name, a.Handle = fmt.Sprint(s.conn.name, ".", len(s.conn.links)), uint32(len(s.conn.links))
	l := s.attach(a)
	l.run = p.ledger
	return l
}

// receive attaches a worker, with a dynamic source if the address is empty.
func (p *probe) receive(at site, address string, prefetch int) *worker {
	return p.receiveOn(p.connect(at), address, prefetch)
}

func (p *probe) receiveOn(s *session, address string, prefetch int) *worker {
	a := amqptest.Receiving("", 0, address)
	a.Source.Dynamic = address == ""
	return p.ledger.workerOn(p.attach(s, a), prefetch, 0)
}

// send sends n messages on a new link.
func (p *probe) send(s *session, to string, n int) *sender {
	target := to
	if p.anonymous {
		target = ""
	}
	out := p.ledger.senderOn(p.attach(s, amqptest.Sending("", 0, target)))
	sendTo(out, n, 100, to)
	return out
}

// later calls f when all routers know what the probe has done so far, even after a harmless stall.
func (p *probe) later(f func()) { p.m.after(p.m.propagation()+maxHarmlessStall, f) }

// await ends the probe when it has reached its goal, or its time is up.
func (p *probe) await(goal func() bool) {
	if !goal() && time.Since(p.begin) < timeout+6*p.m.propagation() {
		p.m.after(10*tick, func() { p.await(goal) })
		return
	}
	p.end = time.Now()
	if !goal() {
		p.failure = p.ledger.status()
	}
	for _, c := range p.conns {
		c.close()
	}
}

func (m *mixed) checkProbes() {
	for _, p := range m.probes {
		m.await(3*timeout, p.String(), func() bool { return !p.end.IsZero() })
		if p.failure != "" && !m.disruptedBetween(p.begin, p.end, p.routers()...) {
			m.violation(p.rule, "%v: %s", p, p.failure)
		}
		if p.queue != "" { // its worker may have gone with its router
			p.receive(site{router: m.live[0]}, p.queue, 100)
		}
		if p.queue == stoppedQueue {
			p.receive(site{router: m.live[0]}, savedQueue, 100)
		}
	}
}

// outcomesAre reports whether the probe has sent one message for each of these outcomes.
func (p *probe) outcomesAre(want ...messaging.StateKind) bool {
	return slices.EqualFunc(p.ledger.messages, want, func(msg *message, outcome messaging.StateKind) bool { return msg.outcome == outcome })
}

// requesterLeaves has a service answer a requester, and answer again when that has gone.
func (m *mixed) requesterLeaves() {
	p := m.startProbe("a late reply is released", 2)
	if p == nil {
		return
	}
	requester, service := p.receive(p.sites[0], "", 10), p.connect(p.sites[1])
	reply := func() { p.send(service, cmp.Or(requester.source, new(messaging.Source)).Address, 1) }
	leave := pick(m.rng, []func(){requester.close, requester.conn.abort})
	requester.decide = func() messaging.DeliveryState {
		m.after(tick, leave)
		p.later(reply)
		return messaging.Accepted
	}
	p.later(reply)
	p.await(func() bool { return p.outcomesAre(messaging.StateAccepted, messaging.StateReleased) })
}

// workerIsBusy gives a sender a worker without credit at its own router, and an idle one anywhere.
func (m *mixed) workerIsBusy() {
	const n = 20
	p := m.startProbe("an idle worker gets the jobs", 2)
	if p == nil {
		return
	}
	address := fmt.Sprint(jobs, "/busy", len(m.probes))
	p.receive(p.sites[0], address, 0)
	idle, client := p.receive(p.sites[1], address, n), p.connect(p.sites[0])
	p.later(func() { p.send(client, address, n) })
	p.await(func() bool { return len(idle.received) == n })
}

// workerComesLate sends a burst of jobs to the only worker, which has no credit. A second one then attaches anywhere.
func (m *mixed) workerComesLate() {
	p := m.startProbe("a late worker gets the jobs", 3)
	if p == nil {
		return
	}
	address, n := fmt.Sprint(jobs, "/late", len(m.probes)), pick(m.rng, []int{2, 20, 50})
	if from := p.sites[0].router; isEdge(from.ID) && from == p.sites[2].router {
		p.anonymous = false // delivery.md#order
	}
	p.receive(p.sites[1], address, 0)
	client, second := p.connect(p.sites[0]), p.connect(p.sites[2])
	var late *worker
	p.later(func() {
		p.send(client, address, n)
		p.later(func() { late = p.receiveOn(second, address, 10) })
	})
	p.await(func() bool { return late != nil && len(late.received) == n })
}

// tenantPort is that of each router's listener for tenants. It is multiTenant, unless the vhosts of a policy are tenants themselves.
const tenantPort = "tenants"

// tenantsShareNames has two tenants use the same name, below one of the run's addresses.
func (m *mixed) tenantsShareNames() {
	const n = 5
	p := m.startProbe("a tenant gets its own messages", 4)
	if p == nil {
		return
	}
	address := fmt.Sprint(pick(m.rng, []string{jobs, topic, doorOpen, "routed"}), "/", len(m.probes))
	var workers [2]*worker
	var senders [2]*sender
	for i := range workers {
		from, to := p.sites[2*i], p.sites[2*i+1]
		from.hostname = fmt.Sprint("tenant", i)
		to.hostname = from.hostname
		workers[i] = p.receive(to, address, 2*n)
		client := p.connect(from)
		p.later(func() { senders[i] = p.send(client, address, n) })
	}
	p.await(func() bool { return senders[0].share(workers[0].received)+senders[1].share(workers[1].received) == 2*n })
}

// mixedVhosts allow all that the run's clients do. Those that open with the hostname "restricted" may send only to "allowed".
var mixedVhosts = []config.Vhost{
	allowTargets("$default", "*"), allowTargets("tenant0", "*"), allowTargets("tenant1", "*"), allowTargets("restricted", "allowed*"),
}

func allowTargets(hostname, targets string) config.Vhost {
	const many = 1 << 15
	return config.Vhost{Hostname: hostname, MaxConnections: many, PerUser: many, PerHost: many, AllowUnknownUser: true, Groups: []config.Group{{
		Name: config.DefaultGroup, RemoteHosts: []string{"*"}, PerUser: -1, PerHost: -1, MaxSenders: many, MaxReceivers: many,
		AllowDynamicSource: true, AllowAnonymousSender: true, AllowWaypointLinks: true, AllowFallbackLinks: true,
		AllowSharedSubscriptions: true, AllowTap: true, Sources: []string{"*"}, Targets: []string{targets},
	}}, Tenant: hostname != "$default"}
}

// senderIsDenied has an anonymous sender name a forbidden address between two allowed ones.
func (m *mixed) senderIsDenied() {
	p := m.startProbe("the policy rejects only the forbidden message", 2)
	if p == nil {
		return
	}
	p.anonymous, p.sites[0].hostname, p.sites[1].hostname = true, "restricted", "restricted"
	allowed, client := fmt.Sprint("allowed", len(m.probes)), p.connect(p.sites[0])
	p.receive(p.sites[1], allowed, 10)
	p.receive(p.sites[1], "forbidden", 10)
	p.later(func() {
		s := p.send(client, allowed, 1)
		sendTo(s, 1, 100, "forbidden")
		sendTo(s, 1, 100, allowed)
	})
	p.await(func() bool {
		return p.outcomesAre(messaging.StateAccepted, messaging.StateRejected, messaging.StateAccepted)
	})
}

// subscriberFallsSilent has a subscriber send no heartbeats, as in a hidden browser tab.
func (m *mixed) subscriberFallsSilent() {
	p := m.startProbe("an idle subscriber is told to reconnect", 1)
	if p == nil {
		return
	}
	m.sendsHeartbeats = false
	w := p.receive(p.sites[0], fmt.Sprint("quiet", len(m.probes)), 10)
	m.sendsHeartbeats, w.conn.expectsHangUp = true, true
	p.await(func() bool { return w.cause != nil && w.cause.Condition == amqp.CondConnectionForced })
}
