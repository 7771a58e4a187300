package links

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/internal/settle"
)

// Some settlements may only be a side effect of a consumer's departure, and precede its detach:
//
//   - When its link is freed, Proton settles all prefetched messages without an outcome. From a consumer that stays, such a settlement
//     means accepted.
//   - Proton releases the messages that arrive after the application has closed its link.
//
// Such a "parting" settlement takes effect only if the link stays. Until that is known, its messages count as unsettled. The router
// normally knows at the end of the read. It waits for firstPartingWait before it believes a link's first settlement without an outcome.
//
// Everything here runs under the lock of the outgoing link's connection.

// firstPartingWait covers a detach that comes in a later packet than the settlements.
const firstPartingWait = 250 * time.Millisecond

// partings holds the parting settlements of a link that have not taken effect yet.
type partings struct {
	link    *Sender
	pending []parting // in the order of their arrival
	// omitsOutcomes says that the consumer has stayed after a settlement without an outcome.
	omitsOutcomes bool
	timer         transport.Timer
}

// A parting is the settlement of a range of deliveries.
type parting struct {
	first, last amqp.DeliveryNumber
	released    bool // otherwise it has no outcome
}

// mayBeParting reports whether p is a parting settlement.
func (c *Copy) mayBeParting(p *transport.Disposition) bool {
	s := c.to
	if !p.Settled || c.told != messaging.StateNone || !s.isConsumer() || s.repeatsPartings() {
		return false
	}
	switch p.State.Kind {
	case messaging.StateNone, messaging.StateReceived:
		return c.impliedOutcome().Kind == messaging.StateAccepted
	case messaging.StateReleased: // a consumer that has never accepted a message is taken at its word
		isActive := s.Counters.Accepted > 0 && !s.gone && !s.transacted.Load()
		kept := c.keep == KeepForDeparture || (c.keep == KeepNot && c.previousMayKeep())
		return isActive && kept && c.state == copySent && !settle.RefusesForGood(s.outcome())
	}
	return false
}

// repeatsPartings reports whether the consumer settles the same deliveries again and again, which must not fill the memory.
func (s *Sender) repeatsPartings() bool {
	const slack = 1024 // for settlements whose messages have ended in another way meanwhile
	return s.partings != nil && len(s.partings.pending) > s.Session().UnsettledSent()+slack
}

// deferParting postpones the parting settlement p.
func (s *Sender) deferParting(p *transport.Disposition) {
	if s.partings == nil {
		s.partings = &partings{link: s}
	}
	list, released := s.partings, p.State.Kind == messaging.StateReleased
	switch {
	case list.timer.Running():
	case !released && !list.omitsOutcomes && !s.gone:
		list.timer.Set(s.conn, firstPartingWait, list.expire)
	case len(list.pending) == 0:
		s.conn.Defer(list)
	}
	list.pending = append(list.pending, parting{p.ID, p.ID + amqp.DeliveryNumber(p.N-1), released})
}

// expire ends the wait that follows the first settlement without an outcome.
func (list *partings) expire() {
	list.omitsOutcomes = true
	list.apply()
}

// EndBatch implements transport.Batcher.
func (list *partings) EndBatch() {
	if !list.timer.Running() {
		list.apply()
	}
}

// apply lets the settlements take effect. If the link has ended, their messages end like any that it has left unsettled.
func (list *partings) apply() {
	s, pending := list.link, list.pending
	list.pending = nil
	for _, p := range pending {
		disposition := transport.Disposition{Settled: true}
		if p.released {
			disposition.State = messaging.Released
		}
		s.Session().SentIn(p.first, p.last, func(id amqp.DeliveryNumber, n int, u transport.Unsettled) (settled bool) {
			c, isCopy := u.(*Copy)
			switch {
			case !isCopy || c.to != s:
				return false
			case s.gone:
				c.Lost(id, n)
				return true
			}
			disposition.ID, disposition.N = id, n
			return c.dispose(&disposition)
		})
	}
}
