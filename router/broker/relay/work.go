package relay

import (
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/transaction"
)

// A posting is a message that the client sends in a transaction (§4.4.1). The discharge waits for it from its first frame,
// even while that waits in the link's backlog, until its last frame has been written.
type posting struct {
	txn      *txn
	finished atomic.Bool

	// Guarded by the lock of the far connection.
	skipped  bool // none of its frames is written
	awaited  bool // the discharge waits for its outcome, too
	accepted bool
}

// finish lets the discharge go ahead of the message. It is idempotent, and called under the lock of either connection.
func (p *posting) finish(conn *transport.Conn) {
	if p.finished.CompareAndSwap(false, true) {
		p.txn.done(conn)
	}
}

// fail fails the message's transaction, and stops the discharge from waiting for the message. It does nothing on nil.
func (p *posting) fail(e *end, what string, cause *amqp.Error) {
	if p != nil {
		p.txn.fail(e.failure(what, cause))
		p.finish(e.conn)
	}
}

// enlist enters the delivery that begins with f in its transaction, if it has one.
func (r *Receiver) enlist(f *frame) (refusal *amqp.Error) {
	if f.State.Kind != messaging.StateTransactional || r.Far() {
		return nil
	}
	t, refusal := r.relay.request.Transactions.join(f.State, r.relay)
	if refusal == nil {
		t.pending.Add(1)
		t.addSender(r.relay)
		r.posting = &posting{txn: t}
	}
	return refusal
}

// failTransaction fails the transaction, if any, of a frame that does not go on.
func (r *Receiver) failTransaction(f *frame, cause *amqp.Error) {
	if f.State.Kind != messaging.StateTransactional || r.Far() {
		return
	}
	if t, _ := r.relay.request.Transactions.join(f.State, r.relay); t != nil {
		t.fail(r.failure("was refused", cause))
	}
}

// changesTransaction reports whether the client puts a delivery into a transaction that its first frame did not name.
func (r *Receiver) changesTransaction(p *posting, s messaging.DeliveryState) bool {
	if s.Kind != messaging.StateTransactional || r.Far() {
		return false
	}
	return p == nil || !names(s, p.txn)
}

// postings is the state that a far Sender keeps about the transactional messages that it has written.
type postings struct {
	any        bool // at least one such message has been written
	awaited    int  // number of postings whose outcome is awaited; the link stays until they have come
	presettled *txn // the transaction of the latest posting that was written settled, and so gets no outcome
}

// skips reports whether f belongs to a message that does not go to the broker: it would come after the end of its
// transaction, or keep a rollback waiting for credit.
func (s *Sender) skips(f *frame) bool {
	p := f.posting
	if p == nil {
		return false
	}
	if f.first && !s.cut && (p.txn.over.Load() || (p.txn.doomed() && s.credit.Left() <= 0)) {
		p.skipped = true
	}
	return p.skipped
}

// skip discards f, which is the next frame. At the first frame it also settles the delivery towards the client.
func (s *Sender) skip(f *frame) {
	if p := f.posting; f.first {
		s.begun++
		outcome := messaging.Rejected(amqp.Errorf(amqp.CondTransactionRollback, "the transaction of the message was rolled back"))
		if p.txn.rollback.Load() { // as if the broker had taken it first
			outcome = transaction.State(p.txn.id, messaging.Accepted)
		}
		if f.d != nil {
			s.conn.Settle(s.relay.in.Session(), f.d.in, 1, true, outcome)
		}
		p.finish(s.conn)
	}
	s.departed(f.size())
	s.advance(f)
}

// posted notes that the last frame of a message in a transaction has been written.
func (s *Sender) posted(p *posting, settled bool) {
	s.postings.any = true
	switch {
	case settled:
		s.postings.presettled = p.txn
	case !p.accepted && !p.finished.Load() && p.txn.coordinator.needsOutcomes(s):
		p.awaited = true
		s.postings.awaited++
		return
	}
	p.finish(s.conn)
}

// judge handles the broker's disposition of a message in a transaction. The outcomes rejected, released and modified fail
// the transaction.
func (s *Sender) judge(p *posting, d *transport.Disposition) {
	outcome := d.State
	if outcome.Kind == messaging.StateTransactional {
		_, outcome, _ = transaction.ParseState(outcome)
	}
	switch {
	case outcome.Kind == messaging.StateRejected:
		p.fail(&s.end, "was rejected", rejection(outcome))
	case outcome.Kind == messaging.StateReleased || outcome.Kind == messaging.StateModified:
		p.fail(&s.end, "was "+outcome.Kind.String(), nil)
	case outcome.Kind == messaging.StateAccepted || d.Settled:
		p.accepted = true
	default:
		return
	}
	if !p.accepted {
		p.txn.coordinator.refusing = true
	}
	s.stopAwaiting(p)
}

// stopAwaiting ends the wait for the outcome of a message, if there is one.
func (s *Sender) stopAwaiting(p *posting) {
	if p == nil || !p.awaited {
		return
	}
	p.awaited = false
	p.finish(s.conn)
	s.postings.awaited--
	if s.state == finishing {
		s.limitFinish()
		s.Session().Ready(s.ep)
	}
}

// losePostings fails the transactions of the messages that the broker may have lost with the link.
func (s *Sender) losePostings() {
	if !s.postings.any || s.state == ended {
		return
	}
	const what = "was lost with the link"
	if t := s.postings.presettled; t != nil {
		t.fail(s.failure(what, s.cause.Err))
	}
	s.Session().SentOn(s, func(_ amqp.DeliveryNumber, _ int, u transport.Unsettled) bool {
		if p := u.(*sent).posting; p != nil && !p.accepted {
			p.fail(&s.end, what, s.cause.Err)
		}
		return false
	})
}

// A retirement is an outcome that the client gives in a transaction (§4.4.2), on its way to the far end.
type retirement struct {
	d   *delivery
	txn *txn
}

// passRetirement passes a transactional state of the client on to the broker. The message goes back to its queue if the
// transaction is not open there.
func (s *Sender) passRetirement(d *delivery, p *transport.Disposition) {
	if t := d.retiredIn; t != nil && t.discharged && names(p.State, t) { // a client settles after the discharge
		if p.Settled {
			s.conn.Settle(d.relay.in.Session(), d.in, 1, true, messaging.DeliveryState{})
		}
		return
	}
	t, refusal := s.relay.request.Transactions.join(p.State, s.relay)
	if refusal != nil {
		s.conn.Settle(d.relay.in.Session(), d.in, 1, p.Settled, messaging.Released)
		return
	}
	d.retiredIn = t
	s.conn.Tell(s.other.conn, transport.Post{To: &retirement{d, t}, First: d.in, Last: d.in, Settled: p.Settled, State: t.toBroker(p.State).Clone()})
}

// checkAcquisition refuses a flow of the client that asks the broker for messages with a txn-id of the router or of another broker (§4.4.3).
func (s *Sender) checkAcquisition(properties []byte) *amqp.Error {
	if s.Far() || properties == nil {
		return nil
	}
	d := encoding.NewDecoder(properties)
	decoded, _ := d.Any()
	entries, _ := decoded.(encoding.Map)
	value, _ := entries.Get("txn-id")
	id, _ := value.([]byte)
	if text, ok := value.(string); ok {
		id = []byte(text)
	}
	if id == nil {
		return nil
	}
	t, refusal := s.relay.request.Transactions.join(transaction.State(transaction.ID(id), messaging.DeliveryState{}), s.relay)
	switch {
	case t != nil && t.moved():
		return amqp.Errorf(amqp.CondNotImplemented, "a flow cannot name a transaction that has moved to another broker; attach the link before the declare")
	case transaction.ID(id).Local(), hasCondition(refusal, amqp.CondNotAllowed):
		return refusal
	}
	return nil
}

func names(s messaging.DeliveryState, t *txn) bool {
	id, _, err := transaction.ParseState(s)
	return err == nil && id == t.id
}

// HandlePost implements transport.PostHandler.
func (x *retirement) HandlePost(p *transport.Post) {
	r := &x.d.relay.in
	if r.state == ended { // the broker has taken the message back
		x.txn.fail(r.failure("was settled after the link had ended", r.cause.Err))
		return
	}
	if x.txn.over.Load() {
		p.State = messaging.Released
	}
	r.Session().HandlePost(p)
}
