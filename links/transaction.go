package links

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Transactions holds what a client does in transactions (§4.4) until they are discharged. Its methods are called under the
// lock of the client's connection, and borrow their arguments.
type Transactions interface {
	// Transfer takes a frame of a message that is sent in a transaction. An error ends the link or the connection.
	Transfer(r *Receiver, t *frames.Transfer, payload []byte) error
	// Begun tells that such a message has begun, whose frames the link keeps for now. It calls done before it passes them on or ends.
	Begun(state messaging.DeliveryState) (done func())
	// Interrupted tells that the link has ended in the middle of such a message.
	Interrupted(r *Receiver)
	// Retire takes deliveries to which the client has given a transactional state. It returns false if that has no outcome.
	Retire(s *Sender, p *transport.Disposition, held HeldCopy) bool
	// Fail fails the transaction that a state names.
	Fail(state messaging.DeliveryState, reason string)
}

// holdTransactional passes a frame of a transaction on. It never waits in stage one, so the discharge cannot overtake it.
func (r *Receiver) holdTransactional(t *frames.Transfer, payload buffers.Slice, first bool) error {
	defer payload.Release()
	r.Session().Pulled(1)
	if first {
		r.Counters.Deliveries++
		r.Conn().LastDelivery = r.Conn().Now
	}
	r.Counters.Bytes += uint64(payload.Len())
	r.inTransaction = t.More && !t.Aborted
	r.run = nil    // Join would take the next transfer, which has the same state
	r.deferBatch() // which refills the credit
	return r.peer.Transactions.Transfer(r, t, payload.Bytes())
}

// transactional reports whether a state names a transaction, and the peer may have some.
func (p *Peer) transactional(s *messaging.DeliveryState) bool {
	return s.Kind == messaging.StateTransactional && p.Transactions != nil
}

// failStray fails the transaction, if any, that a state names on a link that cannot take part in it. Qpid Dispatch passes
// such states on over its shared links, and the commit, which takes a link route, would succeed without that work.
func failStray(conn *transport.Conn, s *messaging.DeliveryState) {
	if s.Kind == messaging.StateTransactional && conn.Discarded != nil {
		conn.Discarded(*s)
	}
}

// Gate is what the link's address wants of it.
func (r *Receiver) Gate() Gate { return r.forward.GateFor(r) }

// A HeldCopy is messages whose outcome waits for a discharge. They have left the table of their session, and so outlast
// their link. They get one call of Settle.
type HeldCopy struct {
	c       *Copy
	id      amqp.DeliveryNumber
	n       int
	settled bool // by the receiver
}

// Settle applies the outcome, as if the receiver gave it now.
func (h HeldCopy) Settle(outcome messaging.DeliveryState) {
	if !h.settled {
		h.c.to.Session().Dispose(amqp.RoleSender, h.id, h.n, true, outcome)
	}
	h.c.Disposed(&transport.Disposition{ID: h.id, N: h.n, Settled: true, State: outcome})
}

// disposedInTransaction is Disposed for a transactional state.
func (c *Copy) disposedInTransaction(p *transport.Disposition) (settled bool) {
	s := c.to
	s.MarkTransacted()
	if c.state == copySent {
		return s.peer.Transactions.Retire(s, p, HeldCopy{c, p.ID, p.N, p.Settled})
	}
	if !p.Settled {
		return false
	}
	s.peer.Transactions.Fail(p.State, "the client settled a message before it had received all of it")
	return c.Disposed(&transport.Disposition{ID: p.ID, N: p.N, Settled: true, State: deliveryFailed})
}

// MarkTransacted says that the receiver uses transactions. Messages that are bound to the link from now on are kept, so that a
// rollback can deliver them again.
func (s *Sender) MarkTransacted() { s.transacted.Store(true) }

// KeepsForRollback reports whether d is kept when it is bound to the outlet.
func (o *Outlet) KeepsForRollback(d *Delivery) bool {
	return o.link != nil && o.link.transacted.Load() && d.presettled == 0 && d.part == nil
}

// keptForRollback reports whether the messages of the copy can be delivered again, even if their sender has gone.
func (c *Copy) keptForRollback() bool {
	return c.keep >= KeepForLoss && c.to.transacted.Load() && c.told == 0 && !c.abandoned
}

// limitKept lets go of a stream that is too large to keep: its sender would run out of memory before the end.
func (c *Copy) limitKept() {
	if kept := c.keptForRollback() || c.keptForRelease(); kept && c.kept > min(maxKeptStream, c.outlet.keptQuota()/2) && !c.d.Complete() {
		c.d.Content.Detach(new(buffers.Cursor), false)
		c.countKept(-c.kept)
		c.keep = KeepNot
		c.outlet.keptLess(c.to.conn)
	}
}

// maxRollbacks is how many failed deliveries to transacted receivers a message gets, as with the defaults of Artemis. Then its
// sender hears that it has failed.
const maxRollbacks = 10

// redeliver gives messages to their address again that a receiver has rolled back, or has released unseen.
func (c *Copy) redeliver(p *transport.Disposition, outcome messaging.DeliveryState) bool {
	again, failed := asksAgain(outcome)
	if !again || c.state != copySent || failed && c.d.failures+1 >= maxRollbacks {
		return false
	}
	s, o, toSubscriber := c.to, c.outlet, c.keep == KeepForRollback
	if toSubscriber && s.gone {
		return false
	}
	if !p.Settled {
		s.Session().Dispose(amqp.RoleSender, p.ID, p.N, true, messaging.DeliveryState{})
	}
	c.part(p.ID, p.N, func(c *Copy) {
		s.count(c, outcome.Kind)
		back := c.takeBack(failed)
		if toSubscriber {
			o.to.Return(s.conn, Unsent{Deliveries: back})
			return
		}
		for _, d := range back {
			d.address.Retry(d, s.conn)
		}
	})
	return true
}

// asksAgain reports whether an outcome asks for nothing but another delivery, and whether this one counts as failed.
func asksAgain(outcome messaging.DeliveryState) (again, failed bool) {
	if outcome.Kind != messaging.StateModified {
		return outcome.Kind == messaging.StateReleased, false
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && !f.UndeliverableHere && f.MessageAnnotations == nil, f.DeliveryFailed
}

// Redelivered reports whether the message has come back from a receiver or a router.
func (d *Delivery) Redelivered() bool { return d.returned }
