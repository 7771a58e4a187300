package credit

import (
	"time"

	"sluice/buffers"
	"sluice/router/forward/internal/indexed"
)

// What Supply does when a router says nothing, or has nothing to say for long.

// recall asks for credit back that somebody has and does not need.
func (s *Supply) recall(now int64) {
	for a := range s.idlers.All {
		s.idlers.Put(a, &a.idleAt, false) // until its next Need
		if a.idle > 0 && a.out() > 0 {
			s.ask(now, a)
		}
	}
}

// ask asks a router for its credit, again and again until it says something.
func (s *Supply) ask(now int64, a *ledgerHere) {
	if a.recall.runs() {
		return
	}
	a.recall.begin(now, a.router.patience())
	s.schedule(a, a.recall.at)
	s.note(a, answerable)
}

// Next is when Tick has something to do; 0 for never.
func (s *Supply) Next() int64 {
	if buffers.Poisoned {
		s.check()
	}
	_, at, _ := s.timers.First()
	return at[0]
}

// schedule has Tick look at a ledger no later than at, unless that is 0.
func (s *Supply) schedule(a *ledgerHere, at int64) {
	if at != 0 && (a.timerAt == 0 || at < s.timers.Key(a.timerAt)[0]) {
		s.timers.Put(a, &a.timerAt, indexed.Key{at})
	}
}

// answerWithin is how soon a Need is answered if there is no credit to be told of: so
// soon that it is not repeated.
const answerWithin = leastPatience / 3

// remembered is how long a router is remembered that has nothing to do with the
// address any more.
const remembered = int64(30 * time.Second)

// Tick does what is due: credit of silent routers does not count any more, what
// was lost on the way is written off, and who has long been idle is forgotten.
func (s *Supply) Tick(now int64) {
	for a, at, ok := s.timers.First(); ok && at[0] <= now; a, at, ok = s.timers.First() {
		s.timers.Remove(&a.timerAt)
		s.tick(now, a)
		s.cursor = (s.cursor + 1) % int32(s.ledgers.Len())
		if other := s.ledgers.At(int(s.cursor)); other.forgettable(now) {
			s.forget(other)
		}
	}
}

// tick does what is due for one ledger, and schedules the rest, all of which is after now.
func (s *Supply) tick(now int64, a *ledgerHere) {
	patience := a.router.patience()
	if a.missed != 0 && now-a.missed >= 4*patience {
		s.change(a, func() {
			a.turn -= int64(int32(a.used - a.arrived))
			a.arrived, a.missed = a.used, 0
		})
	}
	if a.missed != 0 {
		s.schedule(a, a.missed+4*patience)
	}
	switch {
	case a.recall.runs() && now-a.heard >= patience+2*remembered: // it has forgotten the ledger, and will never answer
		s.close(a)
		s.note(a, unreachable)
	case a.out() > 0 && now-a.heard >= patience:
		s.note(a, overdue)
		s.ask(now, a)
	case a.out() > 0:
		s.schedule(a, a.heard+patience)
	}
	if repeated := a.recall.due(now); repeated || a.reply == replySoon && now >= a.answer {
		s.note(a, answerable)
	}
	if a.reply == replySoon {
		s.schedule(a, a.answer)
	}
	s.schedule(a, a.recall.at)
}

// forgettable tells whether the ledger may end. One without a number has nothing to remember.
func (a *ledgerHere) forgettable(now int64) bool {
	return !a.busy() && (a.number == 0 || now-a.heard >= remembered)
}

// Gone forgets a router that cannot be reached any more, as soon as none of its
// messages waits here.
func (s *Supply) Gone(r *Router) {
	a := s.find(r)
	if a == nil {
		return
	}
	s.close(a)
	s.note(a, unreachable)
	if a.guests == 0 {
		s.forget(a)
	}
}

// Deserted tells that the address has no receivers, and that other routers will hear it only
// from here. Those whose messages wait, or that have credit, are told.
func (s *Supply) Deserted() {
	for a := range s.ledgers.All {
		if a.want > 0 || a.out() > 0 {
			s.close(a)
			s.note(a, answerable)
		}
	}
}

// close ends a ledger. The router loses what it was granted.
func (s *Supply) close(a *ledgerHere) {
	s.change(a, func() {
		a.number, a.granted, a.told, a.arrived, a.returned, a.used = 0, 0, 0, 0, 0, 0
		a.want, a.idle, a.missed = 0, 0, 0
	})
	a.recall.end()
}

// Idle tells whether the address may forget all this: no router has had to do with it for
// long.
func (s *Supply) Idle(now int64) bool {
	for a := range s.ledgers.All {
		if !a.forgettable(now) {
			return false
		}
	}
	return true
}

func (s *Supply) forget(a *ledgerHere) {
	s.counts(a, -1)
	s.heap.Remove(&a.at)
	s.timers.Remove(&a.timerAt)
	s.replies.Put(a, &a.replyAt, false)
	s.idlers.Put(a, &a.idleAt, false)
	s.ledgers.Put(a, &a.listAt, false)
	delete(s.byRouter, a.router)
}

// Patience is how long a message of r waits here, while the receivers take nothing,
// before it goes back.
func Patience(r *Router) int64 { return max(2*r.Trip(), int64(20*time.Millisecond)) }
