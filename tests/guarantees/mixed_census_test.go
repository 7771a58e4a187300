package guarantees

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/router/control/live"
	"sluice/router/forward"
)

// A census is what one router keeps.
type census struct{ addresses, links, subscriptions int }

// census returns that of each router, by ID.
func (m *mixed) census() map[string]census {
	all := map[string]census{}
	m.unlocked(func() {
		for _, r := range m.live {
			st, key := r.Inside(), r.ID
			if m.isOneOfTwoUplinks(r.ID) {
				key = "the two uplinks" // either may be the active one
			}
			c := all[key]
			all[key] = census{c.addresses + len(st.Addresses()), c.links + countLinks(st), c.subscriptions + len(st.Subscriptions())}
		}
	})
	return all
}

// countLinks leaves out the anonymous links between routers, which keep a bounded pool of them for streams.
func countLinks(st *live.State) (n int) {
	for _, id := range st.Links() {
		l, _ := st.Link(id)
		c := st.Find(l.Connection)
		if l.Key != "" || l.Peer != 0 || c != nil && !c.Role.BetweenRouters() {
			n++
		}
	}
	return n
}

func (n *network) isOneOfTwoUplinks(id string) bool {
	return slices.ContainsFunc(n.cables, func(c *cable) bool {
		return c.to == id && isEdge(c.from) && slices.ContainsFunc(n.cables, func(o *cable) bool { return o != c && o.from == c.from })
	})
}

// checkCensus disconnects all clients. The routers must then be as they were before the first one.
func (m *mixed) checkCensus(initial map[string]census) {
	m.disconnect()
	limit := keepTime + 3*time.Minute
	if m.exclusive { // routers remember an abandoned durable subscription for as long as they have kept it
		limit += keepTime
	}
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); m.sleep(5 * time.Second) {
		if maps.Equal(m.census(), initial) {
			return
		}
	}
	var keys []string
	for _, r := range m.live {
		r.Inside().Shared.Table.All(func(a *forward.Address) { keys = append(keys, fmt.Sprintf("%s:%.40s", r.ID, a.Key)) })
	}
	slices.Sort(keys)
	m.violation("left behind", "%+v, at first %+v; addresses %v", m.census(), initial, keys)
}

// checkProblems wants none at the end of a run without faults or slow clients.
func (m *mixed) checkProblems() {
	slow := slices.ContainsFunc(m.consumers, func(c *consumer) bool { return len(c.slowed) > 0 })
	faults := len(m.outages)+len(m.network.stalls) > 0 || m.kills
	if slow || faults || m.greedy || m.squeezed {
		return
	}
	// A closed subscription cannot keep a stream, and ends when it is full.
	closed := m.everHad(topicKind, func(c *consumer) bool { return c.subscription.source.exclusive && c.mayHaveClosedLink() })
	caused := map[string]bool{
		"address-drift":       m.reloads || m.hasBroker(), // which give rules and link routes to only some routers
		"flapping-connection": m.hasBroker(),              // the depot restarts
		"unconfined-tenant":   m.policy,                   // which admits every user to every vhost
		"subscription-loss":   m.refusals || m.ttl || m.departures || closed || m.coverage[excusedMessages+": patience"] > 0,
	}
	m.coverage["runs checked for false alarms"]++
	m.sleep(time.Minute) // longer than the grace period of any problem
	for _, r := range m.live {
		for _, p := range r.Inside().Problems() {
			hopelessJobs := m.hasHopelessJobs(p.Name) && (p.Kind == "given-up-jobs" || p.Kind == "dead-letters" || p.Kind == "failing-messages")
			if !caused[string(p.Kind)] && !hopelessJobs {
				m.violation("problem in a healthy run", "%s at %s: %s", p.Kind, r.ID, p.Text)
			}
		}
	}
}

// hasHopelessJobs reports whether the workers of a queue with this name fail some jobs on purpose.
func (m *mixed) hasHopelessJobs(name string) bool {
	return slices.ContainsFunc(m.crews, func(c *crew) bool { return c.hasDeadLetters && c.sectionName(cmp.Or(c.source, c.address)) == name })
}
