package guarantees

import (
	"fmt"
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/forward"
	queuerules "sluice/router/forward/rules"
	"sluice/tests/harness/bubble"
)

// jobsStayWithTheirSender sends jobs to a worker without credit. Only single ones may leave their router before there is some.
func (m *mixed) jobsStayWithTheirSender() {
	const n = 20
	p := m.startProbe("jobs wait at their sender's router", 2)
	if p == nil {
		return
	}
	address, stayed := fmt.Sprint(tasks, "/waiting", len(m.probes)), true
	p.queue = address
	w, client := p.receive(p.sites[1], address, 0), p.connect(p.sites[0])
	p.later(func() {
		p.send(client, address, n)
		p.later(func() {
			for _, r := range m.live {
				r.Inside().Shared.Table.Active(func(a *forward.Address) {
					stayed = stayed && (a.Key != "M0"+address || r == p.sites[0].router || a.Measure().Waiting <= 2)
				})
			}
			w.prefetch = 1
			w.step()
		})
	})
	p.await(func() bool { return stayed && len(w.received) == n })
}

// workerReattaches replaces the only worker within about a round trip, so that two credit ledgers overlap.
func (m *mixed) workerReattaches() {
	const n = 30
	p := m.startProbe("a worker that reattaches gets the backlog", 2)
	if p == nil {
		return
	}
	address, gap := fmt.Sprint(tasks, "/reattached", len(m.probes)), m.upTo(2*m.rtt+2*tick)
	p.queue = address
	client, workers := p.connect(p.sites[0]), p.connect(p.sites[1])
	w := p.receiveOn(workers, address, 0)
	p.later(func() {
		p.send(client, address, n)
		p.later(func() {
			w.detach()
			m.after(gap, func() { w = p.receiveOn(workers, address, 5) })
		})
	})
	p.await(func() bool { return len(w.received) == n })
}

// backlogMeetsShutdown stops a router at which a sender has left messages for a worker elsewhere.
func (m *mixed) backlogMeetsShutdown() {
	const n = 10
	if m.repair != nil {
		return
	}
	p := m.startProbe("a shutdown delivers the backlog", 2)
	address := fmt.Sprint(jobs, "/left", len(m.probes))
	w := p.receive(p.sites[1], address, 0)
	m.sleep(m.propagation() + maxHarmlessStall)
	s := p.send(p.connect(p.sites[0]), address, n)
	s.autoClose = true
	m.sleep(m.propagation())
	reachable := s.sent == n && !m.disrupted(p.begin, time.Now())
	m.stopRouterAt(slices.Index(m.live, p.sites[0].router), "shuts down", func(r *bubble.Router) { m.unlocked(r.Stop) })
	m.sleep(2 * time.Second)
	w.grant(n, false)
	if !m.eventually(10*time.Second, func() bool { return len(w.received) == n }) && reachable {
		m.violation(p.rule, "%v: %s", p, p.ledger.status())
	}
	p.await(func() bool { return true })
}

// The queue of acceptedJobsMeetShutdown, and its dead-letter address.
const stoppedQueue, savedQueue = "stopped", "saved"

// acceptedJobsMeetShutdown stops a router that has accepted jobs, once in a run. Another router perhaps has a worker that
// is slow and fails some jobs. It has a reader of dead letters, unless a neighbour can keep the jobs until the reader and a
// worker come. Each job must be done or become a dead letter.
func (m *mixed) acceptedJobsMeetShutdown() {
	const n, rule = 20, "a shutdown saves accepted jobs"
	if m.repair != nil || slices.ContainsFunc(m.probes, func(p *probe) bool { return p.rule == rule }) {
		return
	}
	p := m.startProbe(rule, 2)
	p.queue = stoppedQueue
	hasNeighbour := p.sites[1].router.Inside().Network != nil && !m.memoryLimit && !m.squeezed
	handsOver := hasNeighbour && m.rng.IntN(2) == 0
	if !handsOver {
		p.receive(p.sites[1], savedQueue, 100)
	}
	if m.rng.IntN(3) > 0 {
		w := p.receive(p.sites[1], stoppedQueue, pick(m.rng, []int{1, 5}))
		w.jobTime = pick(m.rng, []time.Duration{tick, 700 * time.Millisecond})
		w.decide = func() messaging.DeliveryState {
			return []messaging.DeliveryState{messaging.Accepted, badInput, deliveryFailed}[w.pending[0].number%3]
		}
	}
	m.sleep(m.propagation() + maxHarmlessStall)
	s := p.send(p.connect(p.sites[0]), stoppedQueue, n)
	s.autoClose = true
	m.sleep(m.propagation())
	reachable := s.sent == n && p.sites[0].router != p.sites[1].router && !m.disrupted(p.begin, time.Now())
	m.stopRouterAt(slices.Index(m.live, p.sites[0].router), "shuts down", func(r *bubble.Router) { m.unlocked(r.Stop) })
	if handsOver && reachable {
		m.sleep(11 * time.Second) // the shutdown's timeout
		p.receiveEverywhere(savedQueue)
		p.receiveEverywhere(stoppedQueue)
	}
	saved := func() bool { return !slices.ContainsFunc(p.ledger.messages, isUnfinished) }
	switch {
	case !reachable:
	case m.eventually(queuerules.DefaultRetry+2*time.Minute, saved): // a neighbour that has taken a failing job over retries it
		m.coverage["accepted jobs saved at a shutdown"] += n
	default:
		m.violation(p.rule, "%v: %s", p, p.ledger.status())
	}
	p.await(func() bool { return true })
}

// receiveEverywhere attaches a worker at each running router. The stop of a router may split the mesh, and either part may have
// taken its jobs over.
func (p *probe) receiveEverywhere(address string) {
	for _, router := range p.m.live {
		p.receive(site{router: router}, address, 100)
	}
}

// stoppedOrderedQueue is the singleActive queue of orderedJobsMeetShutdown.
const stoppedOrderedQueue = "stoppedInOrder"

// orderedJobsMeetShutdown stops a router whose accepted jobs are with a single active worker at another router, once in a run.
// That worker finishes none, and leaves before or after the stop. Its successor must get all jobs.
func (m *mixed) orderedJobsMeetShutdown() {
	const n, rule = 20, "a shutdown saves ordered jobs"
	if m.repair != nil || slices.ContainsFunc(m.probes, func(p *probe) bool { return p.rule == rule }) {
		return
	}
	p := m.startProbe(rule, 2)
	p.queue = stoppedOrderedQueue
	hasNeighbour := p.sites[1].router.Inside().Network != nil && !m.memoryLimit && !m.squeezed
	w := p.receive(p.sites[1], stoppedOrderedQueue, pick(m.rng, []int{1, 5, 100}))
	w.jobTime = time.Hour
	m.sleep(2*m.propagation() + maxHarmlessStall)
	s := p.send(p.connect(p.sites[0]), stoppedOrderedQueue, n)
	s.autoClose = true
	m.sleep(2 * m.propagation())
	reachable := hasNeighbour && s.sent == n && p.sites[0].router != p.sites[1].router && !m.disrupted(p.begin, time.Now())
	if m.rng.IntN(2) == 0 {
		w.conn.abort()
	}
	m.stopRouterAt(slices.Index(m.live, p.sites[0].router), "shuts down", func(r *bubble.Router) { m.unlocked(r.Stop) })
	m.sleep(11 * time.Second) // the shutdown's timeout
	w.conn.abort()
	if reachable {
		m.sleep(2 * time.Second) // for the sweep that releases jobs without a worker
		p.receiveEverywhere(stoppedOrderedQueue)
		if m.eventually(2*time.Minute, func() bool { return !slices.ContainsFunc(p.ledger.messages, isUnfinished) }) {
			m.coverage["ordered jobs saved at a shutdown"] += n
		} else {
			m.violation(p.rule, "%v: %s", p, p.ledger.status())
		}
	}
	p.await(func() bool { return true })
}
