package forward

import (
	"fmt"

	"sluice/router/forward/internal/indexed"
)

// An address with many edge connections keeps sums, heaps and wake-up thresholds incrementally, so that an event does not
// have to visit every peer (credit_source_sums.go, credit_edge_queues.go, credit_watchlist.go). Debug builds
// (buffers.Poisoned) compare them with a full recount, using the functions in this file, under the lock of the address.
//
// A peer is an edge connection or a broker. Its source is an incoming link whose credit follows that of the address's
// destinations, and the request of a source is an empty queue that competes for credit on behalf of the peer's messages. A
// proxy is an outgoing link on which the address reports its backlog. A peer is touched if it is marked for a visit at the
// next unlock.

// check panics if the sums or subsets of the sources are wrong, or if a peer that needs a visit is not touched.
func (m *edgeCredit) check(b *backlog, now int64) {
	var sums sourceSums
	for p := range m.all.All {
		if s := p.source; s != nil {
			sums.add(s.count(), 1)
			for set := range subsets {
				assert(s.isIn(set) == (p.subsetAt[set] != 0), "a source is in the wrong subsets", s)
			}
		}
		if p.touchedAt == 0 {
			m.checkThresholds(p, b, now)
		}
	}
	assert(sums == m.sums, "the sums of the sources are wrong", m)
	m.remote.checkEdgeQueues()
}

// checkThresholds panics if p, which is not touched, needs a visit now, or has a threshold so high that it would miss a
// deadline or new credit.
func (m *edgeCredit) checkThresholds(p *edgePeer, b *backlog, now int64) {
	armedBy := func(l level, limit int64) bool {
		return p.thresholdAt[l] != 0 && m.watch.thresholds[l].Key(p.thresholdAt[l])[0] <= limit
	}
	if p.isProxy() {
		r, _ := m.reportFor(p, b)
		assert(!p.needsReport(r), "a proxy is not told of the backlog", p)
	}
	s := p.source
	if s == nil || !s.isActive() {
		return
	}
	if at := s.nextDeadline(now); at != 0 {
		assert(armedBy(byDeadline, at), "a source would miss its deadline", s)
	}
	if !s.notified {
		free := int64(s.creditThreshold())
		hearsOfCredit := armedBy(byCredit, free+int64(p.ownCredit())) && armedBy(byRemoteCredit, free)
		assert(!s.exact || hearsOfCredit, "a source would not hear of credit", s)
		assert(!s.surplus && !s.awaitsOtherBrokers(), "a broker is overlooked", s)
	}
}

// checkEdgeQueues panics if a competing queue or request is missing from its heap in edgeQueues or has an outdated key, or
// if the totals of edgeQueues are wrong.
func (c *remoteCredit) checkEdgeQueues() {
	if c == nil || c.waits.edges == nil {
		return
	}
	e := c.waits.edges
	e.update()
	var backlog indexed.Backlog
	ranked := 0
	requests := 0
	check := func(q *queue) {
		if !q.competes() || q.stuck() {
			return
		}
		ranked++
		assert(q.rank.heapAt != 0 && e.heapOf(q).Key(q.rank.heapAt) == q.key(), "a queue has the wrong rank", q)
	}
	for _, queues := range e.bySide {
		for _, q := range queues {
			backlog.Count(int(q.count), q.priority(), 1)
			check(q)
		}
	}
	for s := range c.edges.sources(subsets).All {
		if s.requesting {
			requests++
			check(&s.request)
		}
	}
	assert(backlog == e.backlog && requests == e.requests && ranked == e.byAge.Len()+e.byTurn.Len(), "the sums of the queues are wrong", e)
}

// assert panics with the message otherwise and a dump of subject unless holds is true.
func assert(holds bool, otherwise string, subject any) {
	if !holds {
		panic(fmt.Sprintf("BUG: %s: %+v", otherwise, subject))
	}
}
