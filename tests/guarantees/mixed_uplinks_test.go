package guarantees

import (
	"fmt"
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// liveRouter returns the running router with this ID, or nil.
func (m *mixed) liveRouter(id string) *bubble.Router {
	if i := slices.IndexFunc(m.live, func(r *bubble.Router) bool { return r.ID == id }); i >= 0 {
		return m.live[i]
	}
	return nil
}

// edgeWithStandby returns the edge router of standbyTopology if the network is whole and has settled, and otherwise nil. Each
// fault is drawn once in a run.
func (m *mixed) edgeWithStandby(fault string) *bubble.Router {
	now := time.Now()
	if m.repair != nil || m.coverage[fault] > 0 || m.disrupted(now, now) {
		return nil
	}
	edge := m.liveRouter("U")
	if edge == nil || edge.Inside().Agent.Status().Idle == 0 {
		return nil
	}
	m.coverage[fault]++
	return edge
}

// lineDropsPackets has the network lose all packets for some seconds. The edge router must keep its uplink.
func (m *mixed) lineDropsPackets() {
	if m.rtt == 0 { // a direct pipe cannot drop
		return
	}
	edge := m.edgeWithStandby("runs with dropped packets")
	if edge == nil {
		return
	}
	d, before := time.Second+m.upTo(4*time.Second), edge.Inside().Agent.Status()
	resumed := 2*d + time.Second
	m.logf("the network drops packets for %v", d)
	m.endOutage(m.beginOutage(), resumed)
	m.network.stalls = append(m.network.stalls, &period{time.Now(), time.Now().Add(resumed)})
	m.link.Drop(d)
	m.producerSends()
	m.sleep(resumed + convergence)
	if after := edge.Inside().Agent.Status(); after.Active != before.Active {
		m.violation("an uplink outlasts dropped packets", "after %v, U has left %s for %s", d, before.Interior, after.Interior)
	}
}

// backlogMeetsUplinkChange stops the interior router of an edge router at which small and large multicast messages wait. The
// subscriber must get every message that the publisher does not hear a failure of, in order.
func (m *mixed) backlogMeetsUplinkChange() {
	const rounds, perRound = 3, 150
	if m.settings.patience > 0 || m.retunes { // the subscriber would be skipped
		return
	}
	edge := m.edgeWithStandby("runs with a backlog at a change of uplink")
	if edge == nil {
		return
	}
	p := m.startProbe("a backlog moves to the new uplink", 0)
	p.sites, p.anonymous = []site{{router: edge}, {router: m.liveRouter("B")}}, false
	address := fmt.Sprint(topic, "/moved", len(m.probes))
	w := p.receive(p.sites[1], address, 0)
	m.sleep(m.propagation() + maxHarmlessStall)
	s := p.send(p.connect(p.sites[0]), address, 0)
	for range rounds {
		sendTo(s, perRound-1, 100, address)
		sendTo(s, 1, pick(m.rng, []int{160 << 10, 600 << 10}), address)
	}
	m.sleep(m.propagation())
	old := m.liveRouter(edge.Inside().Agent.Status().Interior)
	m.stopRouterAt(slices.Index(m.live, old), "shuts down", func(r *bubble.Router) { m.unlocked(r.Stop) })
	w.prefetch = 1000
	w.step()
	done := m.eventually(2*time.Minute, func() bool { return s.sent == rounds*perRound && !s.waiting() })
	m.sleep(m.propagation())
	failed := func(msg *message) bool { return len(msg.receivers) == 0 && msg.outcome != messaging.StateModified }
	if !done || slices.ContainsFunc(p.ledger.messages, failed) || !inOrder(w.received) {
		m.violation(p.rule, "%v: %s", p, p.ledger.status())
	}
	p.await(func() bool { return true })
}
