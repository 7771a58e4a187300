package forward

import (
	"math"

	"sluice/buffers"
	"sluice/links"
	"sluice/router/internal/base/indexed"
)

// A watchlist finds the peers of an edgeCredit that an event concerns, however many there are.
//
// What a peer has to be told depends on its own state, and on a few levels that all peers have in common, such as
// the free credit of the receivers. A change of its own state touches the peer. For each level it has a threshold, in
// a heap, and is touched when the level reaches that. Touched peers are visited when the address is unlocked, and get
// new thresholds. One that is too low costs a visit; one that is too high would lose a wake-up (credit_check.go).
//
// Besides, each event visits a few peers in turn. They learn in that way what can wait: that the receivers have
// become faster, or the backlog less urgent.
type watchlist struct {
	touched    indexed.Set[*edgePeer]
	thresholds [levels]indexed.Heap[*edgePeer]
	urgent     [indexed.Priorities]indexed.Heap[*edgePeer] // by the priority that they know
	subsets    [subsets]indexed.Set[*source]

	shape  shape       // as the peers know it
	sole   *links.Side // see destinations.soleLocalSide; nil unless the distribution is Closest
	cursor int         // among all peers, the last that was visited in turn
	visits int         // what it all costs
}

// A level is a quantity for which peers have thresholds.
type level uint8

const (
	byCredit       level = iota // free credit here and at other routers: a source's window has grown
	byRemoteCredit              // the latter alone, for a source whose own receivers have all that is here
	byDeadline                  // the time: a source has something to do
	byBacklog                   // messages that wait: a proxy knows of less than half
	byStored                    // the same, if they are all at brokers: a proxy does not know that
	byShortfall                 // their negative number: a proxy expects messages that have gone
	levels
)

// watchPositions is what a peer has to do with the watchlist: its positions in the collections.
type watchPositions struct {
	touchedAt, urgentAt int32
	thresholdAt         [levels]int32
	subsetAt            [subsets]int32
	urgency             uint8 // which of the urgent heaps it is in
}

// A shape has the properties of an address that change rarely, and concern all peers.
type shape struct {
	destinations int // up to 2
	partners     bool
}

const (
	// visitsInTurn is how many peers an event visits that it does not concern.
	visitsInTurn = 3

	always = math.MinInt64
	never  = math.MaxInt64
)

// startWatching makes the watchlist. A single peer needs none.
func (m *edgeCredit) startWatching() {
	m.watch = new(watchlist)
	m.destinationsChanged()
	for p := range m.all.All {
		m.touch(p)
		if p.source != nil {
			m.watch.classify(p.source)
		}
	}
}

// touch has a peer visited when the address is unlocked.
func (m *edgeCredit) touch(p *edgePeer) {
	if m.watch != nil && p != nil {
		m.watch.touched.Put(p, &p.touchedAt, true)
	}
}

// touchSide is touch for the peer on a side, if there is one.
func (c *remoteCredit) touchSide(side *links.Side) {
	if m := c.edgeCredit(); m != nil && m.watch != nil && side != nil {
		m.touch(m.peers[side])
	}
}

// destinationsChanged is called when one has come or gone. M may be nil.
func (m *edgeCredit) destinationsChanged() {
	if m != nil && m.watch != nil && m.remote.dests.distribution == Closest {
		m.watch.sole = m.remote.dests.soleLocalSide()
	}
}

func (w *watchlist) classify(s *source) {
	for set := range subsets {
		w.subsets[set].Put(s, &s.peer.subsetAt[set], s.isIn(set))
	}
}

// forget removes a peer that has neither a source nor a destination.
func (w *watchlist) forget(p *edgePeer) {
	w.arm(p, &unarmed)
	w.touched.Put(p, &p.touchedAt, false)
}

// touchConcerned touches the peers whose thresholds have been reached, and those whose turn it is.
func (m *edgeCredit) touchConcerned(b *backlog, now int64) {
	c, w := m.remote, m.watch
	if s := (shape{min(len(c.dests.list), 2), c.reachesPartner(&c.waits.plain)}); s != w.shape {
		w.shape = s
		for p := range m.all.All {
			m.touch(p)
		}
	}
	c.touchSide(w.sole) // the levels do not apply to it

	remote := 0
	if m.isActive() {
		remote = c.partnerCredit(&c.waits.plain)
	}
	m.touchUpTo(&w.thresholds[byCredit], c.localCredit(now)+remote)
	m.touchUpTo(&w.thresholds[byRemoteCredit], remote)
	m.touchUpTo(&w.thresholds[byBacklog], b.Messages)
	m.touchUpTo(&w.thresholds[byShortfall], -b.Messages)
	if b.stored {
		m.touchUpTo(&w.thresholds[byStored], b.Messages)
	}
	for priority := range b.Priority() {
		m.touchUpTo(&w.urgent[priority], b.Messages)
	}
	if buffers.Poisoned {
		m.check(b, now)
	}

	for range min(visitsInTurn, m.all.Len()) {
		w.cursor = (w.cursor + 1) % m.all.Len()
		m.touch(m.all.At(w.cursor))
	}
}

func (m *edgeCredit) touchUpTo(h *indexed.Heap[*edgePeer], level int) {
	for p := range h.UpTo(int64(level)) {
		m.touch(p)
	}
}

// thresholds are those of one peer.
type thresholds struct {
	of      [levels]int64
	urgent  int64 // of the backlog, if its priority is higher than urgency
	urgency uint8
}

var unarmed = thresholds{of: [levels]int64{never, never, never, never, never, never}, urgent: never}

func (w *watchlist) arm(p *edgePeer, t *thresholds) {
	put := func(h *indexed.Heap[*edgePeer], at *int32, threshold int64) {
		if threshold == never {
			h.Remove(at)
		} else {
			h.Put(p, at, indexed.Key{threshold})
		}
	}
	for l, threshold := range t.of {
		put(&w.thresholds[l], &p.thresholdAt[l], threshold)
	}
	if p.urgency != t.urgency {
		w.urgent[p.urgency].Remove(&p.urgentAt)
		p.urgency = t.urgency
	}
	put(&w.urgent[p.urgency], &p.urgentAt, t.urgent)
}

// ofSource sets the thresholds at which source.notify and source.tick may have something to do.
func (t *thresholds) ofSource(s *source, now int64) {
	if at := s.next(now); at != 0 {
		t.of[byDeadline] = at
	}
	switch {
	case s.notified:
	case s.remote.dests.multicasts(), s.awaitsOtherBrokers():
		t.of[byCredit] = always
	case s.exact:
		free := s.creditForAFlow()
		if s.link.Peer().MeshCredit && !s.Stored && s.ahead(now, free-1) > 0 {
			free = max(free-s.ahead(now, 0), 1)
		}
		t.of[byCredit], t.of[byRemoteCredit] = int64(free+s.peer.ownCredit()), int64(free)
	}
}

// creditForAFlow is the free credit at which the window is worth a flow, with nothing ahead.
func (s *source) creditForAFlow() int { return s.worthAFlow() - len(s.reserved) + s.waiting }

// awaitsOtherBrokers reports whether the source makes a request as soon as they have used their credit.
func (s *source) awaitsOtherBrokers() bool {
	return s.Stored && !s.requesting && s.Credit == 0 && s.Available > len(s.reserved) && !s.waitsWith(s.Priority)
}

// ofProxy sets the thresholds at which edgePeer.needsReport may become true. Own is how many messages come from the peer.
func (t *thresholds) ofProxy(p *edgePeer, own int) {
	if p.dest.cost > 0 { // an uplink, of which there is one
		t.of[byBacklog] = always
		return
	}
	known, left := p.known(), int(p.dest.left())
	t.of[byBacklog] = int64(own + max(left, 2*known) + 1)
	t.urgent, t.urgency = int64(own+left+1), p.reported.Priority
	if !p.reported.Stored {
		t.of[byStored] = int64(own + 1)
	}
	if known > 0 && left > 0 {
		t.of[byShortfall] = int64(-own)
	}
}
