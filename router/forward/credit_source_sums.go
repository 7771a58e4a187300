package forward

import "sluice/router/internal/base/indexed"

// sourceSums are the totals of the active sources of an address.
type sourceSums struct {
	backlog       indexed.Backlog // what waits at their peers
	wanted        int             // of that, what is not at brokers
	shared        int             // sources whose peers have other destinations
	stored        int             // sources that stand for brokers
	storedWaiting int             // their messages that wait here
	fetching      int             // the credit that they are about to use
}

// A sourceCount is what one source adds to the sums. It is zero for one that is not active.
type sourceCount struct {
	available, storedWaiting, fetching int
	priority                           uint8
	shared, stored                     bool
}

func (s *source) count() (n sourceCount) {
	if !s.isActive() {
		return n
	}
	n = sourceCount{available: s.Available, priority: s.Priority, shared: s.Shared, stored: s.Stored}
	if s.Stored {
		n.storedWaiting = s.waiting
		if s.Available > 0 {
			n.fetching = max(s.Credit-len(s.reserved), 0)
		}
	}
	return n
}

// add counts a source (sign = 1), or takes it off (-1).
func (t *sourceSums) add(n sourceCount, sign int) {
	t.backlog.Count(n.available, n.priority, sign)
	t.storedWaiting += sign * n.storedWaiting
	t.fetching += sign * n.fetching
	if n.shared {
		t.shared += sign
	}
	if n.stored {
		t.stored += sign
	} else {
		t.wanted += sign * n.available
	}
}

// recount brings the source's part of the sums up to date.
func (s *source) recount() {
	if n := s.count(); n != s.counted {
		sums := &s.remote.edges.sums
		sums.add(s.counted, -1)
		sums.add(n, 1)
		s.counted = n
	}
}

// changed follows each change of a source. It updates the sums, the subsets and the ranks of its queues, and has its
// peer visited when the address is unlocked.
func (s *source) changed() {
	s.recount()
	if e := s.remote.waits.edges; e != nil {
		for _, q := range e.of(s.request.Side) {
			e.touch(q)
		}
		e.touch(&s.request)
	}
	if m := s.remote.edges; m.watch != nil && s.peer.source == s {
		m.watch.classify(s)
		m.touch(s.peer)
	}
}

// A subset has the active sources that an uncommon event concerns.
type subset uint8

const (
	storing   subset = iota // they stand for brokers
	reserving               // they have reservations
	returning               // see source.returned
	draining                // a drain may have to wait for them
	subsets
)

func (s *source) isIn(set subset) bool {
	switch {
	case !s.isActive():
		return false
	case set == storing:
		return s.Stored
	case set == reserving:
		return len(s.reserved) > 0
	case set == returning:
		return s.returned
	}
	peer := s.link.Peer()
	return s.Available > 0 || s.Stored || peer.ByNeed || !peer.MeshCredit
}

// noSources is always empty.
var noSources indexed.Set[*source]

// sources returns active sources, among them all of a subset; all for subsets. M may be nil.
func (m *edgeCredit) sources(set subset) *indexed.Set[*source] {
	switch {
	case m == nil:
		return &noSources
	case m.watch == nil, set == subsets:
		return &m.active
	}
	return &m.watch.subsets[set]
}
