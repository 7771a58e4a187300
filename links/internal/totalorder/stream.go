package totalorder

import "slices"

// A State says how far a Stream has come at one router.
type State uint8

// The states, in their order.
const (
	never    State = iota // marks what cannot happen
	Placing               // waits for its own parts to reach turnstiles, and for HERE from the next routers
	Placed                // has said HERE, and waits for ASK
	Bidding               // waits for BID from the next routers
	Offered               // has said BID, and waits for GO
	Numbered              // has its number
	Ended                 // is complete or aborted here, and needs no number
)

type event uint8

const (
	allPlaced event = iota
	asked
	allBid
	numbered
	ended
	events
)

// transitions says what follows. Events that are not there are ignored, since other routers cause some.
var transitions = [...][events]State{
	Placing:  {allPlaced: Placed, ended: Ended},
	Placed:   {asked: Bidding, ended: Ended},
	Bidding:  {allBid: Offered, ended: Ended},
	Offered:  {numbered: Numbered, ended: Ended},
	Numbered: {ended: Ended},
	Ended:    {},
}

// A Router is what a Stream needs from the router that it is at. K names a link to a next router.
type Router[K comparable] interface {
	// Survey says where the stream goes from here.
	Survey() Parts[K]
	// Bid has the stream bid at its turnstiles, and returns the highest number.
	Bid() uint64
	// Commit gives it its final number there.
	Commit(number uint64)
	// Up sends a signal to the previous router, and Down to a next one.
	Up(Signal)
	Down(K, Signal)
	// Cut aborts the stream on the link to a next router. Abort does so at this router.
	Cut(K)
	Abort()
}

// Parts are the ways on from one router.
type Parts[K comparable] struct {
	Next      []K  // links to routers that take part
	Waiting   bool // a part is neither at a turnstile nor on such a link
	Gone      bool // there are none, and the previous router is told so by an outcome
	Unordered bool // see Signal
}

// A Stream is the state of one message at one router, from its head to its end.
type Stream[K comparable] struct {
	router    Router[K]
	id        uint64
	root      bool
	state     State
	unordered bool
	number    uint64       // 0 until it is final
	depth     uint64       // hops from the root
	askedAt   int64        // when the second round began
	roundTrip int64        // how long it took
	next      map[K]Signal // the last signal from or to each next router that is in the rounds
}

// NewStream returns a stream in the state Placing.
func NewStream[K comparable](r Router[K], id uint64, root bool) *Stream[K] {
	return &Stream[K]{router: r, id: id, root: root, state: Placing}
}

// ID identifies the stream at all its routers.
func (s *Stream[K]) ID() uint64 { return s.id }

// Root reports whether the stream has got its id at this router.
func (s *Stream[K]) Root() bool { return s.root }

// State is the present state.
func (s *Stream[K]) State() State { return s.state }

// Unordered reports whether the stream can still deadlock, through a router that does not take part.
func (s *Stream[K]) Unordered() bool { return s.unordered }

// Number is the final number; 0 until there is one.
func (s *Stream[K]) Number() uint64 { return s.number }

// RoundTrip is how long the second round took; 0 before its end.
func (s *Stream[K]) RoundTrip() int64 { return s.roundTrip }

func (s *Stream[K]) step(e event) bool {
	next := transitions[s.state][e]
	if next != never {
		s.state = next
	}
	return next != never
}

// Review ends the present round if nothing is missing. It is called whenever the parts have changed.
func (s *Stream[K]) Review(now int64) {
	switch s.state {
	case Placing:
		p := s.router.Survey()
		if p.Waiting || p.Gone && !s.root || slices.ContainsFunc(p.Next, s.isSilent) {
			return
		}
		s.step(allPlaced)
		s.unordered = s.unordered || p.Unordered
		s.report(Signal{ID: s.id, Verb: Here, Unordered: s.unordered}, now)
	case Bidding:
		if slices.ContainsFunc(s.router.Survey().Next, s.owesBid) {
			return
		}
		s.step(allBid)
		number := s.router.Bid()
		for _, g := range s.next {
			if g.Verb == Bid {
				number = max(number, g.Number)
			}
		}
		s.report(Signal{ID: s.id, Verb: Bid, Number: number}, now)
	}
}

func (s *Stream[K]) isSilent(k K) bool { return s.next[k].Verb == 0 }
func (s *Stream[K]) owesBid(k K) bool  { return s.next[k].Verb == Ask }

// report passes the result of a round up. The root answers itself.
func (s *Stream[K]) report(g Signal, now int64) {
	if s.root {
		s.hear(g.Answer(), now)
	} else {
		s.router.Up(g)
	}
}

// FromPrevious takes a signal of the previous router.
func (s *Stream[K]) FromPrevious(g Signal, now int64) {
	if !s.root && g.ID == s.id {
		if g.Verb == Ask {
			g.Number++
		}
		g.Unordered = false // it has not ended here
		s.hear(g, now)
	}
}

func (s *Stream[K]) hear(g Signal, now int64) {
	switch {
	case g.Verb == Ask && s.step(asked):
		s.depth, s.askedAt = g.Number, now
		s.passDown(Here, g)
		s.Review(now)
	case g.Verb == Go && g.Number > MaxNumber && s.state == Offered:
		s.router.Abort()
	case g.Verb == Go && s.step(numbered):
		s.number, s.roundTrip = g.Number, now-s.askedAt
		s.passDown(Bid, g)
		s.router.Commit(g.Number)
	}
}

// passDown sends g to the next routers that have said the verb.
func (s *Stream[K]) passDown(said Verb, g Signal) {
	for k, last := range s.next {
		if last.Verb == said {
			s.next[k] = g
			s.router.Down(k, g)
		}
	}
}

// Fits reports whether g is a late bid that leaves the stream in the agreed order: no stream with a higher
// number can have passed the turnstiles behind the bidder.
func (s *Stream[K]) Fits(g Signal) bool {
	return s.state == Numbered && g.Verb == Bid && g.Number <= s.number
}

// FromNext takes a signal of a next router. One that has missed the first round gets the stream's number, or
// one of its own if there is none yet.
func (s *Stream[K]) FromNext(k K, g Signal, now int64) {
	inFirstRound := g.Verb == Here && s.state <= Placed
	inSecondRound := g.Verb == Bid && s.state == Bidding && s.owesBid(k)
	switch {
	case !g.Upward():
	case !inFirstRound && !inSecondRound:
		s.answerLate(k, g)
	case g.Number > MaxNumber:
		s.cut(k, now)
	default:
		s.remember(k, g)
		s.unordered = s.unordered || g.Unordered
		s.Review(now)
	}
}

func (s *Stream[K]) answerLate(k K, g Signal) {
	if g.Verb == Bid && s.number != 0 {
		g.Number = s.number
	}
	if s.state == Ended {
		s.router.Down(k, g.Dismiss())
		return
	}
	if g.Verb == Bid && s.state == Numbered {
		s.remember(k, g.Answer()) // for End
	}
	s.router.Down(k, g.Answer())
}

func (s *Stream[K]) remember(k K, g Signal) {
	if s.next == nil {
		s.next = make(map[K]Signal)
	}
	s.next[k] = g
}

func (s *Stream[K]) cut(k K, now int64) {
	delete(s.next, k)
	s.router.Cut(k)
	s.Review(now)
}

// End is for a stream that is complete or aborted here. The next routers go on without this one.
func (s *Stream[K]) End() {
	if !s.step(ended) {
		return
	}
	for k, g := range s.next {
		if g.Upward() {
			s.router.Down(k, g.Dismiss())
		} else if g.Verb == Go {
			g.Unordered = true
			s.router.Down(k, g)
		}
	}
	s.next = nil
}

// maxDepth is the number of hops over which deadlines differ.
const maxDepth = 8

// Expire gives up on neighbours that have not answered in the second round, since the stream's bids
// block others. Routers further from the root do so sooner, so that only the silent one loses its copy.
func (s *Stream[K]) Expire(now, timeout int64) {
	waited := now - s.askedAt
	switch s.state {
	case Offered:
		if waited >= timeout-timeout/16 {
			s.router.Abort()
		}
	case Bidding:
		for range min(s.depth, maxDepth) + 1 {
			timeout -= timeout / 8
		}
		for k := range s.next {
			if waited >= timeout && s.owesBid(k) {
				s.cut(k, now)
			}
		}
	}
}
