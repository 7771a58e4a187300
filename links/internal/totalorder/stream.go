package totalorder

import "slices"

// This file is the state machine that one router runs for one stream (a streamed message with several destinations). The
// routers agree on a sequence number for the stream, and the sequencer of each address admits streams in that order, so that
// they cannot deadlock.
//
// The routers of a stream form a tree, whose root is the first router at which it has several destinations. In each of the
// two rounds, a router waits for the signals of all its next routers, combines them with its own state, and sends one signal
// up: HERE (the stream has entered its sequencers) in the first round, and BID (the highest proposed number) in the second.
// The root answers with ASK (request for proposals) and GO (the final number), which are passed down the tree. The package
// comment explains why.
//
// The state only moves forward, and the number never changes once it is final. A Stream is not safe for concurrent use.

// A State says how far the protocol has progressed for a Stream at one router.
type State uint8

// The states, in their order.
const (
	never    State = iota // marks a missing transition in the table
	Placing               // waits for its local parts to enter sequencers, and for HERE from the next routers
	Placed                // has sent HERE, and waits for ASK
	Bidding               // waits for BID from the next routers
	Offered               // has sent BID, and waits for GO
	Numbered              // has its final number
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

// transitions gives the next state for each state and event. An event that is not listed is ignored and is no error, since
// other routers cause some of the events.
var transitions = [...][events]State{
	Placing:  {allPlaced: Placed, ended: Ended},
	Placed:   {asked: Bidding, ended: Ended},
	Bidding:  {allBid: Offered, ended: Ended},
	Offered:  {numbered: Numbered, ended: Ended},
	Numbered: {ended: Ended},
	Ended:    {},
}

// A Router provides a Stream with the operations of the local router. K identifies a link to a next router.
type Router[K comparable] interface {
	// Survey returns where the stream currently goes from this router.
	Survey() Parts[K]
	// Bid obtains a proposed number from each local Turnstile (sequencer) that the stream has entered, and returns the
	// highest.
	Bid() uint64
	// Commit gives the stream its final number at the local sequencers.
	Commit(number uint64)
	// Up sends a signal to the previous router, and Down to a next one.
	Up(Signal)
	Down(K, Signal)
	// Cut aborts the stream on the link to one next router. Abort aborts it at this router, for all its destinations.
	Cut(K)
	Abort()
}

// Parts describes where a stream goes from one router. A part is the stream at one of the router's addresses.
type Parts[K comparable] struct {
	Next      []K  // links to next routers that take part in the protocol
	Waiting   bool // some part has neither entered a sequencer nor been bound to a link
	Gone      bool // no part is left, and the previous router learns that from the message's outcome
	Unordered bool // some part goes to a router that does not take part in the protocol
}

// A Stream is the protocol state of one message at one router, from the arrival of its beginning until it is complete or
// aborted.
type Stream[K comparable] struct {
	router    Router[K]
	id        uint64
	root      bool // this is the first router at which the stream has several destinations
	state     State
	unordered bool         // this router or one below it has reported Parts.Unordered
	number    uint64       // the sequence number; 0 until it is final
	depth     uint64       // number of hops from the root
	askedAt   int64        // when ASK arrived, which begins the second round
	roundTrip int64        // nanoseconds from ASK to GO
	next      map[K]Signal // the last signal from or to each next router that takes part in the rounds
}

// NewStream returns a stream in the state Placing.
func NewStream[K comparable](r Router[K], id uint64, root bool) *Stream[K] {
	return &Stream[K]{router: r, id: id, root: root, state: Placing}
}

// ID identifies the stream at all its routers.
func (s *Stream[K]) ID() uint64 { return s.id }

// Root reports whether this router is the stream's root, which has given it its id.
func (s *Stream[K]) Root() bool { return s.root }

// State returns the current state.
func (s *Stream[K]) State() State { return s.state }

// Unordered reports whether the stream can still deadlock, because it goes to a router that does not take part in the
// protocol.
func (s *Stream[K]) Unordered() bool { return s.unordered }

// Number returns the final sequence number, or 0 if there is none yet.
func (s *Stream[K]) Number() uint64 { return s.number }

// RoundTrip returns how long the second round took, in nanoseconds, or 0 if it has not ended.
func (s *Stream[K]) RoundTrip() int64 { return s.roundTrip }

// step applies an event, and reports whether the current state has a transition for it.
func (s *Stream[K]) step(e event) bool {
	next := transitions[s.state][e]
	if next != never {
		s.state = next
	}
	return next != never
}

// Review sends this router's signal for the current round, HERE or BID, if all local parts and all next routers are ready.
// The caller invokes it whenever the result of Router.Survey may have changed.
func (s *Stream[K]) Review(now int64) {
	switch s.state {
	case Placing:
		p := s.router.Survey()
		if p.Waiting || (p.Gone && !s.root) || slices.ContainsFunc(p.Next, s.isSilent) {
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

// report sends the result of a round to the previous router. The root has none, and answers the signal itself.
func (s *Stream[K]) report(g Signal, now int64) {
	if s.root {
		s.handleDownward(g.Answer(), now)
	} else {
		s.router.Up(g)
	}
}

// FromPrevious handles a signal from the previous router. It ignores signals for other streams.
func (s *Stream[K]) FromPrevious(g Signal, now int64) {
	if !s.root && g.ID == s.id {
		if g.Verb == Ask {
			g.Number++
		}
		g.Unordered = false // the stream has not ended at this router, so the flag must not be passed down
		s.handleDownward(g, now)
	}
}

// handleDownward handles ASK or GO, and passes it on to the next routers. A final number above MaxNumber aborts the stream.
func (s *Stream[K]) handleDownward(g Signal, now int64) {
	switch {
	case g.Verb == Ask && s.step(asked):
		s.depth = g.Number
		s.askedAt = now
		s.passDown(Here, g)
		s.Review(now)
	case g.Verb == Go && g.Number > MaxNumber && s.state == Offered:
		s.router.Abort()
	case g.Verb == Go && s.step(numbered):
		s.number = g.Number
		s.roundTrip = now - s.askedAt
		s.passDown(Bid, g)
		s.router.Commit(g.Number)
	}
}

// passDown sends g to each next router whose last signal had the verb said.
func (s *Stream[K]) passDown(said Verb, g Signal) {
	for k, last := range s.next {
		if last.Verb == said {
			s.next[k] = g
			s.router.Down(k, g)
		}
	}
}

// Fits reports whether g is a late bid that leaves the numbered stream in the agreed order. That is so if the bid is no
// higher than the stream's number, because no stream with a higher number can then have passed the bidder's sequencers.
func (s *Stream[K]) Fits(g Signal) bool {
	return s.state == Numbered && g.Verb == Bid && g.Number <= s.number
}

// FromNext handles a signal from the next router k. A router that has missed the first round is answered at once: it gets
// the stream's final number, or its own bid if there is no final number yet. A router that proposes a number above MaxNumber
// during the rounds is cut off.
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

// answerLate answers an upward signal that does not belong to the current round.
func (s *Stream[K]) answerLate(k K, g Signal) {
	if g.Verb == Bid && s.number != 0 {
		g.Number = s.number
	}
	if s.state == Ended {
		s.router.Down(k, g.Dismiss())
		return
	}
	if g.Verb == Bid && s.state == Numbered {
		s.remember(k, g.Answer()) // so that End notifies this router too
	}
	s.router.Down(k, g.Answer())
}

func (s *Stream[K]) remember(k K, g Signal) {
	if s.next == nil {
		s.next = make(map[K]Signal)
	}
	s.next[k] = g
}

// cut aborts the stream on the link to k, and continues the round without that router.
func (s *Stream[K]) cut(k K, now int64) {
	delete(s.next, k)
	s.router.Cut(k)
	s.Review(now)
}

// End is called when the stream is complete or aborted at this router. It notifies the next routers that are waiting for an
// answer or have been sent GO, so that they continue without this router.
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

// maxDepth is the distance from the root, in hops, beyond which the deadlines in Expire get no shorter.
const maxDepth = 8

// Expire gives up on neighbours that have not answered in the second round, because the stream's bids block other streams in
// the meantime. Without GO from the previous router the stream is aborted, and a next router that owes its BID is cut off.
// The deadline for bids is shorter at routers further from the root, so that only the silent router loses its copy, and not
// the routers that are waiting for it.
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
