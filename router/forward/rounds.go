package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// Messages that workers of a shared subscription have refused (links/attempts.go). They wait in lanes of their
// own, one for each state of their round, so that they hold up no others.

// avoids reports whether the next message of l may not go to s now, although it may later.
func (l *lane) avoids(s *Destination) bool {
	return l.round != links.RoundNone && (l.round == links.RoundPaused || l.head().RefusedBy(s.Outlet))
}

// review brings the round of d up to date, and has it wait or drops it. D is in no lane.
func (a *Address) review(d *links.Delivery, sweep bool, by *transport.Conn) {
	workers := func(yield func(*links.Outlet) bool) {
		l := a.laneOf(d)
		for _, s := range a.dests.list {
			if l.may(s) && !yield(s.Outlet) {
				return
			}
		}
	}
	switch {
	case d.Review(workers, sweep) != links.RoundFinal:
		a.requeue([]entry{newEntry(d)}, a.laneOf, by)
	case d.FromInterior():
		a.waits.dropLater(newEntry(d), causeReturned)
	default:
		a.waits.dropLater(newEntry(d), causeRefused)
	}
}

// sweepRounds reviews the messages that have been refused, and reports whether there are any.
func (a *Address) sweepRounds() bool {
	var refused []*links.Delivery
	for _, l := range a.waits.others {
		for l.round != links.RoundNone && l.count > 0 {
			refused = append(refused, a.waits.pop(l, a.remote).d)
		}
	}
	for i := len(refused) - 1; i >= 0; i-- { // each goes to the front
		a.review(refused[i], true, nil)
	}
	return len(refused) > 0
}
