package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// Messages that workers of a shared subscription have refused (links/attempts.go). They wait in queues of their
// own, one for each state of their round, so that they hold up no others.

// avoids reports whether the next message of q may not go to s now, although it may later.
func (q *queue) avoids(s *Destination) bool {
	return q.round != links.RoundNone && (q.round == links.RoundPaused || q.head().RefusedBy(s.Outlet))
}

// review brings the round of d up to date, and has it wait or drops it. D is in no queue.
func (a *Address) review(d *links.Delivery, sweep bool, by *transport.Conn) {
	workers := func(yield func(*links.Outlet) bool) {
		q := a.queueOf(d)
		for _, s := range a.dests.list {
			if q.may(s) && !yield(s.Outlet) {
				return
			}
		}
	}
	switch {
	case d.Review(workers, sweep) != links.RoundFinal:
		a.requeue([]entry{newEntry(d)}, a.queueOf, by)
	case d.FromInterior():
		a.waits.dropLater(newEntry(d), causeReturned)
	default:
		a.waits.dropLater(newEntry(d), causeRefused)
	}
}

// sweepRounds reviews the messages that have been refused, and reports whether there are any.
func (a *Address) sweepRounds() bool {
	var refused []*links.Delivery
	for _, q := range a.waits.others {
		for q.round != links.RoundNone && q.count > 0 {
			refused = append(refused, a.waits.pop(q, a.remote).d)
		}
	}
	for i := len(refused) - 1; i >= 0; i-- { // each goes to the front
		a.review(refused[i], true, nil)
	}
	return len(refused) > 0
}
