package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// Messages that come back to their address after they were bound.

// takeBack takes what was bound to s and not begun. It waits again.
func (a *Address) takeBack(s *Destination, unsent links.Unsent, by *transport.Conn) {
	switch {
	case s.partner == nil:
		s.uses(-unsent.Credit)
	case s.ledger != nil: // else nothing has taken credit
		s.ledger.Unuse(unsent.Credit)
	}
	a.dests.offer(s)
	a.Stats.bound(s, -unsent.Len())
	a.distributor().takeBack(a, s, unsent, by)
}

// Retry implements links.Address.
func (a *Address) Retry(d *links.Delivery, by *transport.Conn) {
	if d.Round() != links.RoundFinal {
		a.Stats.Redelivered.Add(1)
	}
	a.again(d, by)
}

// TakeBack implements links.Address. A message goes further back if the router that it came from has
// other receivers: from here it might circle to a stopped one.
func (a *Address) TakeBack(d *links.Delivery, by *transport.Conn) {
	a.Stats.TakenBack.Add(1)
	if d.Returnable() && !d.Aborted() {
		a.mu.Lock()
		from := a.queueOf(d).source
		further := a.returnsFurther(d.Provenance, from)
		if further && from != nil {
			from.returned = true
			from.changed()
		}
		a.mu.Unlock()
		if further {
			a.drop(newEntry(d), causeReturned, by)
			return
		}
	}
	a.again(d, by)
}

// returnsFurther reports whether the router that a message has come from has other receivers for it.
func (a *Address) returnsFurther(p links.Provenance, from *source) bool {
	return p.Here && a.dests.elsewhereToo() || from != nil && from.Shared
}

// isOrphan reports whether a message that was sent here by name cannot go back, and could go on.
func isOrphan(d *links.Delivery) bool {
	return d.Settled() && d.Complete() && !d.Ordered && d.Audience == nil
}

// again has d, which comes back, wait for another destination.
func (a *Address) again(d *links.Delivery, by *transport.Conn) {
	a.mu.Lock()
	a.streams.cameBack(d)
	a.enterJobLocked(d) // the setting may be new
	d.Job().Review(a.dests.workers(a.queueOf(d)), false, a.retryPeriod())
	a.requeueReviewedLocked([]entry{newEntry(d)}, by)
	a.rematch(by)
	a.unlock(by)
}

// rematch gives what has come back to other destinations, and drops what can go to none of them any more.
func (a *Address) rematch(by *transport.Conn) {
	if len(a.dests.list) > 0 {
		a.match(by)
	} else {
		// Of many receivers that have left together, each comes here. The senders need to hear of it once.
		if a.Gate() != links.GateClosed || a.gateWithoutReceivers() != links.GateClosed {
			a.receiversGone(by)
		}
		a.refuseNeeds()
		a.watermark(by)
	}
	dropIfNowhere := func(q *queue) {
		mixed := a.keepsJobsLocked() && !a.WorkQueue // only dead letters stay
		if q.count > 0 && a.dests.nowhere(q) && (mixed || !a.staysLocked(q.head())) {
			a.dropIf(q, causeNoReceiver, func(d *links.Delivery) bool { return !a.staysLocked(d) })
			a.watermark(by) // the others have room
		}
	}
	if a.waits.edges == nil || a.dests.nowhere(&a.waits.plain) {
		for q := range a.waits.queues {
			dropIfNowhere(q)
		}
	} else {
		a.waits.from(a.dests.soleSide(a.waits.plain.may), dropIfNowhere)
	}
	a.waits.sweep(fewQueues)
}
