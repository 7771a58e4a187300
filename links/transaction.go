package links

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links/internal/settle"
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

// A jobHolder is Transactions that knows from which links its jobs are.
type jobHolder interface {
	// HoldsJob reports whether a transaction that the client has not discharged took a job of s before limit.
	HoldsJob(s *Sender, limit int64) bool
	// RecallJobs fails the transactions that have jobs of s, unless the client has discharged them.
	RecallJobs(s *Sender)
}

// UncommittedSince reports whether the receiver has had a job in a transaction since before limit, by clock.Now.
func (s *Sender) UncommittedSince(limit int64) bool {
	t, ok := s.peer.Transactions.(jobHolder)
	return ok && t.HoldsJob(s, limit)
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

// JobTimeout is the unsettled timeout of the messages' work queue; 0 if it has none, or if they are no jobs.
func (h HeldCopy) JobTimeout() time.Duration {
	if queue, ok := h.c.outlet.to.(interface{ UnsettledTimeout() int64 }); ok && h.c.d.job != notJob {
		return time.Duration(queue.UnsettledTimeout())
	}
	return 0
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
	return c.Disposed(&transport.Disposition{ID: p.ID, N: p.N, Settled: true, State: settle.Failed})
}

// MarkTransacted says that the receiver uses transactions. Messages that are bound to the link from now on are kept, so that a
// rollback can deliver them again.
func (s *Sender) MarkTransacted() { s.transacted.Store(true) }

// KeepsForRollback reports whether d is kept when it is bound to the outlet.
func (o *Outlet) KeepsForRollback(d *Delivery) bool {
	return o.link != nil && o.link.transacted.Load() && d.presettled == 0 && d.part == nil
}

// limitKept lets go of a stream that is too large to keep: its sender would run out of memory before the end.
func (c *Copy) limitKept() {
	limit := int64(maxKeptStream)
	if c.reached || !c.saysKept() { // otherwise the next router may still return it
		limit = min(limit, c.outlet.keptQuota()/2)
	}
	kept := c.retries().Any(settle.AfterRollback | settle.AfterRelease | settle.AfterRefusal)
	if kept && c.kept > limit && !c.d.Complete() {
		c.d.Content.Detach(new(buffers.Cursor), false)
		c.countKept(-c.kept)
		c.keep = KeepNot
		c.outlet.keptLess(c.to.conn)
	}
}

// maxRollbacks is how many failed deliveries to transacted receivers a message gets, as with the defaults of Artemis. Then its
// sender hears that it has failed.
const maxRollbacks = 10

// Redelivered reports whether the message has come back from a receiver or a router.
func (d *Delivery) Redelivered() bool { return d.returned }
