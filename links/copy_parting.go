package links

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

// Some settlements may only be a side effect of a consumer's departure, and precede its detach:
//
//   - When its link is freed, Proton settles all prefetched messages without an outcome. From a consumer that stays, such a settlement
//     means accepted.
//   - Proton releases the messages that arrive after the application has closed its link.
//
// Such a "parting" settlement takes effect only if the link stays. Otherwise its messages end as if they were unsettled. The router
// normally knows at the end of the read. It waits for firstPartingWait before it believes a link's first settlement without an outcome.
//
// Everything here runs under the lock of the outgoing link's connection.

// firstPartingWait covers a detach that comes in a later packet than the settlements.
const firstPartingWait = 250 * time.Millisecond

// partings holds the parting settlements of a link that have not taken effect yet, in the order of their arrival.
type partings struct {
	link           *Sender
	released       []parting
	withoutOutcome []parting
	timer          transport.Timer // runs during firstPartingWait
	deferred       bool            // a call of EndBatch is due
}

// A parting is the settlement of a range of deliveries, which are no longer in their session's table.
type parting struct {
	c  *Copy
	id amqp.DeliveryNumber
	n  int
}

// mayBeParting reports whether p is a parting settlement.
func (c *Copy) mayBeParting(p *transport.Disposition) bool {
	s := c.to
	if !p.Settled || c.state != copySent || c.toldOutcome != messaging.StateNone || !s.isConsumer() {
		return false
	}
	switch p.State.Kind {
	case messaging.StateNone, messaging.StateReceived:
		return c.impliedOutcome().Kind == messaging.StateAccepted
	case messaging.StateReleased: // a consumer that has never accepted a message is taken at its word
		kept := c.keep == settle.KeepForDeparture || (c.keep == settle.KeepNot && c.previousMayKeep())
		return kept && s.Counters.Accepted > 0 && !s.gone && !s.transacted.Load()
	}
	return false
}

// partings returns the postponed settlements of the link, or nil if there are none. They are kept at the peer, because few links have any.
func (s *Sender) partings() *partings {
	if s.peer.partings == nil {
		return nil
	}
	return (*s.peer.partings)[s]
}

// deferParting postpones the parting settlement p.
func (c *Copy) deferParting(p *transport.Disposition) {
	s := c.to
	list := s.partings()
	if list == nil {
		if s.peer.partings == nil {
			s.peer.partings = new(make(map[*Sender]*partings))
		}
		list = &partings{link: s}
		(*s.peer.partings)[s] = list
	}
	if !list.deferred {
		list.deferred = true
		s.conn.Defer(list)
	}
	if p.State.Kind == messaging.StateReleased {
		list.released = append(list.released, parting{c, p.ID, p.N})
		return
	}
	list.withoutOutcome = append(list.withoutOutcome, parting{c, p.ID, p.N})
	if !s.gone && !list.timer.Running() && !s.outlet.flags.has(outletOmitsOutcomes) {
		list.timer.Set(s.conn, firstPartingWait, list.expire)
	}
}

// EndBatch implements transport.Batcher. A connection that ends finishes its batch first, and only then ends its links.
func (list *partings) EndBatch() {
	list.deferred = false
	if list.link.gone || !list.link.conn.Ended() {
		list.apply()
	}
}

// expire ends firstPartingWait, which the link has outlasted.
func (list *partings) expire() {
	list.link.outlet.flags.set(outletOmitsOutcomes, true)
	list.apply()
}

// linkEnded ends the wait, unless the end of the read is about to. list may be nil.
func (list *partings) linkEnded() {
	if list == nil {
		return
	}
	list.timer.Stop()
	if !list.deferred {
		list.apply()
	}
}

// apply lets the settlements take effect, or ends their messages as unsettled if the link has ended. A release also takes effect if the
// consumer has not left cleanly. Settlements without an outcome stay during firstPartingWait.
func (list *partings) apply() {
	s := list.link
	if !list.timer.Running() {
		settleParted(list.withoutOutcome, messaging.DeliveryState{}, s.gone)
		list.withoutOutcome = nil
		delete(*s.peer.partings, s)
	}
	settleParted(list.released, messaging.Released, s.gone && s.exit == settle.ExitClean)
	list.released = nil
}

// settleParted gives the deliveries a state, or ends them with their link.
func settleParted(list []parting, state messaging.DeliveryState, withLink bool) {
	for _, p := range list {
		if withLink {
			p.c.Lost(p.id, p.n)
		} else {
			p.c.dispose(&transport.Disposition{ID: p.id, N: p.n, Settled: true, State: state})
		}
	}
}
