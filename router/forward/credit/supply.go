package credit

import (
	"math"
	"time"

	"sluice/amqp"
	"sluice/buffers"
	"sluice/router/forward/internal/indexed"
)

// Supply shares the credit that the receivers of an address give at this router
// among the routers where its messages wait. It is guarded by the lock of the
// address.
//
// What a router has of the credit passes through four states, each a count:
//
//	granted ──► under way ──► here ──► taken by a receiver
//	   │ returned                └───► given back
//	   ▼
//	 free
type Supply struct {
	// Memory pays for the window. It is set before the first use.
	Memory *buffers.Pool

	ledgers  indexed.Set[*ledgerHere]
	byRouter map[*Router]*ledgerHere   // nil until there are more than fewLedgers
	heap     heap                      // of those that want more than they have
	replies  indexed.Set[*ledgerHere]  // those that Tell has something to say to
	idlers   indexed.Set[*ledgerHere]  // includes those with idle credit that is not being recalled
	timers   indexed.Heap[*ledgerHere] // by when Tick has to look at them
	cursor   int32                     // among ledgers, the one that Tick has tried to forget last
	events   int32                     // calls of Stale since Refresh

	supplySums

	turn  int64 // messages of this router that receivers here have taken
	clock int64 // the turn of who was served last
	took  int64 // when a receiver here has taken a message of another router last

	window buffers.Window // bounds what is granted, in bytes of recent messages

	speed  speed
	trip   int64   // the longest to a router that is served
	minRTT int64   // likewise, without queueing
	could  float64 // messages that the receivers could take in a nanosecond
	fresh  int64   // when trip and could were looked at
	size   int32   // bytes of a recent message
}

// supplySums are the totals of all ledgers.
type supplySums struct {
	out    int // granted to routers that are not silent, and neither used nor returned
	idle   int // of that, what they do not need
	guests int // messages of others that wait here
	burst  int // of those, the ones in bursts, which count only against their own router

	granted  int             // like out, with silent routers
	wanted   int             // messages that wait for credit, but for those of brokers
	stored   int             // ledgers whose messages are at brokers
	expected indexed.Backlog // messages that wait for credit or are on their way
}

const (
	// minWindow is the window of an address before it grows.
	minWindow = 1 << 20
	// minCost is the least that a message counts as when the window grows.
	minCost = minWindow / mostAhead
	// largeSize is the size from which each arrival renews the grant.
	largeSize = minWindow / 16
)

func (s *Supply) cost(n int) int64 { return int64(n) * max(int64(s.size), minCost) }

// fits is how many more messages the window has room for. Those that wait here count too, beyond
// minWindow: a receiver may have credit left and not read.
func (s *Supply) fits(now int64, waiting int) int {
	size := max(int64(s.size), 1)
	excess := max(waiting-int(max(minWindow/size, 1)), 0)
	return int(max(s.window.Size(now, minWindow)/size, 1)) - s.out - excess
}

// counts adds what the router has to the sums, or with n = -1 takes it off. It
// stands before and after each change.
func (s *Supply) counts(a *ledgerHere, n int) {
	s.guests += n * int(a.guests)
	s.burst += n * a.bursting()
	s.granted += n * a.out()
	s.expected.Count(a.expected(), a.priority, n)
	if a.stored {
		s.stored += n
	} else {
		s.wanted += n * int(a.want)
	}
	if a.presence != silent {
		out := a.out()
		s.out += n * out
		s.idle += n * min(int(a.idle), out)
	}
}

// change makes a change to what a router has.
func (s *Supply) change(a *ledgerHere, f func()) {
	s.counts(a, -1)
	f()
	s.counts(a, 1)
	s.heap.fix(a)
}

func (s *Supply) find(r *Router) *ledgerHere {
	if s.byRouter != nil {
		return s.byRouter[r]
	}
	for a := range s.ledgers.All {
		if a.router == r {
			return a
		}
	}
	return nil
}

func (s *Supply) add(r *Router) *ledgerHere {
	a := &ledgerHere{router: r, turn: s.clock, presence: present, reply: noReply}
	s.ledgers.Put(a, &a.listAt, true)
	s.events = math.MaxInt32 // its trip counts soon
	switch {
	case s.byRouter != nil:
		s.byRouter[a.router] = a
	case s.ledgers.Len() > fewLedgers:
		s.byRouter = make(map[*Router]*ledgerHere)
		for a := range s.ledgers.All {
			s.byRouter[a.router] = a
		}
	}
	return a
}

// hear notes a sign of life of a router, which has a ledger from then on.
func (s *Supply) hear(now int64, r *Router, e hereEvent) *ledgerHere {
	a := s.find(r)
	if a == nil {
		a = s.add(r)
	}
	a.heard = now
	s.note(a, e)
	return a
}

// note has an event change the states of a ledger.
func (s *Supply) note(a *ledgerHere, e hereEvent) {
	if next := after(presenceAfter[e][:], a.presence); next != a.presence {
		s.change(a, func() { a.presence = next })
	}
	a.reply = after(replyAfter[e][:], a.reply)
	s.replies.Put(a, &a.replyAt, a.reply == replyAtEnd)
}

// Need handles what a router says of its messages.
func (s *Supply) Need(now int64, r *Router, n Need) {
	a := s.hear(now, r, needed)
	a.answer = now + answerWithin
	s.schedule(a, a.answer)
	kind := a.classify(n)
	a.overtaken = kind == lateNeed
	switch kind {
	case staleNeed, lateNeed:
		return // it hears the present numbers
	case openingNeed:
		a.number = max(a.number, n.Ledger) // or the router would ignore the new ledger
		s.open(now, a)
	case currentNeed:
	}
	a.confirmed = n.Ledger == a.number
	if !a.confirmed {
		n.Granted, n.Used, n.Returned = a.used, a.used, 0 // it has not heard of this ledger's totals
	}
	pause := a.want == 0 && a.out() == 0 && a.guests == 0
	s.change(a, func() {
		if a.confirmed {
			if n.Used != a.used {
				a.used = n.Used
				a.miss(now)
			}
			a.turn -= int64(n.Returned - a.returned)
			a.returned = n.Returned
			if a.out() == 0 { // messages on the credit of an earlier ledger may have been counted too
				a.arrived = a.granted - a.returned
			}
		}
		a.recall.end()
		a.serial, a.priority = n.Serial, n.Priority
		if n.Waiting > 0 {
			a.stored = n.Stored
		}
		// What it has not heard of yet serves the same messages.
		a.want = uint32(max(int64(n.Waiting)-int64(int32(a.granted-n.Granted)), 0))
		if a.idle = 0; n.Waiting == 0 {
			a.idle = n.Granted - n.Used - n.Returned
		}
		if pause {
			a.turn = max(a.turn, s.clock)
		}
	})
	s.idlers.Put(a, &a.idleAt, a.idle > 0)
}

// open begins a new ledger.
func (s *Supply) open(now int64, a *ledgerHere) {
	s.change(a, func() {
		a.turn -= int64(a.out())
		a.number = max(a.number+1, uint64(now)/uint64(time.Microsecond))
		first := uint32(amqp.FirstSerial)
		a.granted, a.told, a.arrived, a.returned, a.used = first, first, first, 0, first
		a.want, a.idle, a.missed = 0, 0, 0
		a.confirmed = false
	})
}

// Arrived tells that n messages of a router have come, the largest of which has this size. What
// came without credit was sent on trust.
func (s *Supply) Arrived(now int64, r *Router, n int, credit bool, size int64) {
	a := s.hear(now, r, arrived)
	s.size = int32(min(max(size, int64(s.size)-int64(s.size)/8), math.MaxInt32))
	s.counts(a, -1)
	a.burst = a.burst && a.guests > 0 || !credit && int(a.guests)+n > 1
	for range n {
		switch pause := a.out() == 0 && a.want == 0 && a.guests == 0; {
		case credit && a.out() > 0:
			a.arrived++
			s.tellLow(a)
			if a.missed != 0 {
				a.miss(now)
			}
		case pause:
			a.turn = max(a.turn, s.clock) + 1
		default:
			a.turn++
		}
	}
	s.counts(a, 1)
	s.heap.fix(a)
}

// Waits tells that n messages more, or fewer, of a router wait here.
func (s *Supply) Waits(r *Router, n int) {
	a := s.find(r)
	if a == nil {
		if n <= 0 {
			return
		}
		a = s.add(r) // they needed no ledger until their receiver left
	}
	n = max(n, -int(a.guests))
	a.guests += int32(n)
	s.guests += n
	if a.burst {
		s.burst += n
	}
	s.window.Hold(s.cost(s.guests) - 2*minWindow)
	if a.presence == gone && a.guests == 0 {
		s.forget(a)
	}
}

// Took tells that a receiver here takes n messages that came from r, or from a sender
// of this router if r is nil.
func (s *Supply) Took(now int64, r *Router, n int) {
	if r == nil {
		s.turn += int64(n)
		s.clock = max(s.clock, s.turn-1)
		return
	}
	s.took = now
	s.window.Pass(now, max(s.minRTT, r.MinRTT()), s.cost(n), buffers.WindowBounds{Min: minWindow, Pool: s.Memory})
	if a := s.find(r); a != nil {
		s.clock = max(s.clock, a.served()-1)
	}
}

// Untook tells that the receiver has left before it was sent the message.
func (s *Supply) Untook(r *Router) {
	if r == nil {
		s.turn--
	}
}

// GaveBack tells that a message goes back to where it came from.
func (s *Supply) GaveBack(r *Router) {
	if a := s.find(r); a != nil {
		a.turn--
		s.heap.fix(a)
	}
}

// Resume tells that messages of this router wait again, after a pause.
func (s *Supply) Resume() { s.turn = max(s.turn, s.clock) }

// Turn is the turn of the messages that have come from r and wait here; of those of
// this router, if r is nil. The lowest is next.
func (s *Supply) Turn(r *Router) int64 {
	if r == nil {
		return s.turn
	}
	if a := s.find(r); a != nil {
		return a.served()
	}
	return s.clock
}

// Credited counts credit that receivers here have given.
func (s *Supply) Credited(now int64, n int32) { s.speed.add(now, n, max(s.trip, shortestTrip)) }

// Stale tells whether could and trip had better be looked at again (Refresh), which
// takes time for each of n receivers and each router. With many, that time is spread over many calls.
func (s *Supply) Stale(now int64, n int) bool {
	if n += s.ledgers.Len(); int(s.events) < n/refreshesPerEvent {
		s.events++
		return false
	}
	return now-s.fresh >= max(s.trip/4, int64(100*time.Microsecond), int64(n)*int64(2*time.Microsecond))
}

// refreshesPerEvent is how many receivers and routers Refresh looks at for each event, at most.
const refreshesPerEvent = 16

// Refresh tells how many messages in a nanosecond the receivers here could take:
// the sum of their Rates.
func (s *Supply) Refresh(now int64, could float64) {
	s.could, s.fresh, s.trip, s.minRTT, s.events = could, now, 0, 0, 0
	for a := range s.ledgers.All {
		if a.want > 0 || a.guests > 0 || a.out() > 0 {
			s.trip, s.minRTT = max(s.trip, a.router.Trip()), max(s.minRTT, a.router.MinRTT())
		}
	}
}

// ahead is A of the package comment.
func (s *Supply) ahead(now int64, free int) int {
	return ahead(s.trip, s.could, s.speed.per(now, max(s.trip, shortestTrip)), free, int(s.window.Size(now, minWindow)/minCost))
}

// Reserved is how much of the receivers' free credit messages of this router
// leave for others.
func (s *Supply) Reserved(now int64, free int) int {
	if s.out == 0 && s.guests == 0 {
		return 0
	}
	return max(s.out-s.idle+s.guests-s.burst-s.ahead(now, free), 0)
}

// A Claim is what goes first of the messages that wait here and that a receiver
// here could take.
type Claim struct {
	Waits    bool
	Priority uint8
	Turn     int64
}

// Grant gives credit to routers, as far as free, the free credit of the receivers
// here, goes, until it is the turn of a message that waits here.
func (s *Supply) Grant(now int64, free int, claim Claim) {
	if s.heap.first() == nil && s.idle == 0 {
		return
	}
	ahead := s.ahead(now, free)
	room := free + ahead - s.out - s.guests + s.burst
	fits := s.fits(now, s.guests-s.burst)
	for a := s.heap.first(); a != nil && min(room, fits) > 0; a = s.heap.first() {
		if claim.Waits && (claim.Priority > a.priority || claim.Priority == a.priority && claim.Turn < a.turn) {
			break
		}
		if a.stored && ahead > 0 {
			room, ahead = max(room-ahead, 0), 0
			continue
		}
		n := min(room, fits, int(a.want))
		// A router's burst goes before its further messages, unless those are more urgent.
		if own := a.bursting(); own > 0 && (!claim.Waits || a.priority <= claim.Priority) {
			if n = min(n, room-own, s.fits(now, s.guests-s.burst+own)); n <= 0 {
				break
			}
		}
		if s.heap.Len() > 1 || claim.Waits {
			n = 1
		}
		room, fits = room-n, fits-n
		s.grant(now, a, n)
	}
	if s.idle > 0 && (room < 0 || s.heap.first() != nil) {
		s.recall(now)
	}
}

func (s *Supply) grant(now int64, a *ledgerHere, n int) {
	if a.out() == 0 {
		a.heard = now // it has had nothing to say
	}
	s.change(a, func() {
		a.granted += uint32(n)
		a.want -= uint32(n)
		a.turn += int64(n)
		a.idle = 0
	})
	s.tellLow(a)
	s.schedule(a, a.heard+a.router.patience())
}

// tellLow has a router told of new credit when that is as much as what it still has:
// not each time, and before it has none. On a long path most of what it seems to have is already used,
// so it is told sooner.
func (s *Supply) tellLow(a *ledgerHere) {
	part := 2
	if a.router.MinRTT() >= buffers.LongRTT {
		part = 16
	}
	if news := int(int32(a.granted - a.told)); news > 0 && part*news >= a.out() {
		s.note(a, answerable)
	}
}

// RepeatGrants has Tell speak to all routers that have messages for the receivers here.
func (s *Supply) RepeatGrants() {
	for a := range s.ledgers.All {
		if a.presence != gone && a.expected() > 0 {
			s.note(a, answerable)
		}
	}
}

// Speaks tells whether Tell has something to say.
func (s *Supply) Speaks() bool { return s.replies.Len() > 0 }

// Tell hands over what routers have to be told.
func (s *Supply) Tell(f func(*Router, Grant)) {
	for a := range s.replies.All {
		s.note(a, answered)
		a.told = a.granted
		f(a.router, Grant{Ledger: a.number, Serial: a.serial, Granted: a.granted, Back: a.recall.runs()})
	}
}

// Full tells whether as many messages wait here as the receivers will soon take.
func (s *Supply) Full(now int64, free int) bool { return s.Excess(now, free) >= 0 }

// Excess is how many more messages than that wait here.
func (s *Supply) Excess(now int64, free int) int { return s.guests - free - s.ahead(now, free) }

// Starved tells whether the window would be larger if the window pool had more.
func (s *Supply) Starved(now int64) bool { return s.window.Starved(now) }

// Renews tells whether Grant should follow arrivals, which make room in the window. A distant router
// cannot wait for the receivers' next flow. Nor can large messages, which fill the window long before that flow is due.
func (s *Supply) Renews() bool {
	return (s.minRTT >= buffers.LocalRTT || s.size >= largeSize) && s.heap.Len() > 0
}

// ResetWindow is called when the last receiver has left. It returns the window's growth to the pool, and gives the
// routers whose messages wait a new ledger, which makes them ask again. The address is about to forget their needs, and the
// next receiver may come before the network hears of the gap.
func (s *Supply) ResetWindow() {
	s.window.Close()
	for a := range s.ledgers.All {
		if a.want > 0 {
			s.open(a.heard, a)
			s.note(a, answerable)
		}
	}
}

// Taken is when a receiver here has taken a message of another router last.
func (s *Supply) Taken() int64 { return s.took }

// Wanted is how many messages wait at other routers for credit of the receivers here. The number of those at
// brokers is not known.
func (s *Supply) Wanted() (n int) { return s.wanted }

// Granted is how much credit other routers have, and how many of their messages wait
// here.
func (s *Supply) Granted() (credit, guests int) { return s.granted, s.guests }
