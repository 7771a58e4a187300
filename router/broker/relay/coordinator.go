package relay

import (
	"fmt"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/broker/transaction"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// A coordinator reads the declares and discharges on a relay to a broker's transaction coordinator. It outlives the client's
// link until it has rolled back the transactions that the client has left open.
type coordinator struct {
	relay *Relay

	// Guarded by the lock of the near connection.
	open       map[*txn]struct{} // transactions that are declared, and whose discharge is not answered
	declares   uint64            // number of successful declares; every router on the path has the same count
	unanswered int               // number of requests without an answer
	head       frames.Transfer   // the first transfer of a request that comes in several frames
	partial    []byte            // the payload of that request so far
	phase      coordinatorPhase
	postponed  []frame         // requests that wait for a possible move
	move       *move           // set while this coordinator waits to take the link over from another
	deadline   transport.Timer // calls stopWaiting; runs in the phase abandoned

	// Guarded by the lock of the far connection.
	ordered  bool // the next hop is a router that offers wire.CapOrdered
	used     bool // a request has been written
	refusing bool // the broker has refused a message, and may refuse more
	finished bool // nothing more will be queued
	tickets  tickets
}

// A coordinatorPhase only moves forward.
type coordinatorPhase uint8

const (
	serving   coordinatorPhase = iota // the client's link is there
	abandoned                         // the client's link has gone; the far end is needed for rollbacks and answers
	closed                            // the far end has gone, or may go
)

// A request is a declare or a discharge.
type request struct {
	coordinator *coordinator
	txn         *txn      // nil for a declare
	d           *delivery // nil if the router makes the request

	// rolledBack is the reason why a commit has become a rollback. The far end writes it before it posts the answer.
	rolledBack *string
}

// meet reads the router capabilities (wire.CapOrdered and the token) in the attach with which the next hop has answered. It
// removes them, and adds this router's own if the near peer is a router too.
func (c *coordinator) meet(a *frames.Attach) {
	r := c.relay
	c.ordered = slices.Contains(a.OfferedCapabilities, amqp.Symbol(wire.CapOrdered+r.far.conn.Remote().ContainerID))
	a.OfferedCapabilities = slices.DeleteFunc(a.OfferedCapabilities, func(s amqp.Symbol) bool {
		return strings.HasPrefix(string(s), wire.CapOrdered)
	})
	a.OfferedCapabilities = c.exchangeToken(a.OfferedCapabilities)
	if r.request.FromRouter {
		ordered := amqp.Symbol(wire.CapOrdered + r.near.conn.Config().ContainerID)
		a.OfferedCapabilities = append(a.OfferedCapabilities, ordered)
	}
}

// needsOutcomes reports whether a discharge waits for the outcomes of the messages on s. A broker keeps the order
// only within a session, and Qpid Dispatch not at all.
func (c *coordinator) needsOutcomes(s *Sender) bool {
	if s.toRouter() {
		return !c.ordered
	}
	return c.refusing || s.Session() != c.relay.out.Session()
}

// toRouter reports whether the peer is another router.
func (e *end) toRouter() bool {
	return slices.Contains(e.conn.Config().OfferedCapabilities, qd.CapStreaming) // offered only to routers
}

// assemble joins the frames of a request. When it returns true, f is the complete message. Otherwise it has consumed f and
// released its payload.
func (c *coordinator) assemble(f *frame) (whole bool, err *amqp.Error) {
	r := &c.relay.in
	switch {
	case f.Settled && !f.Aborted:
		err = amqp.Errorf(amqp.CondIllegalState, "a declare or a discharge must not be pre-settled")
	case len(c.partial)+f.payload.Len() > transaction.MaxRequestSize:
		err = amqp.Errorf(amqp.CondMessageSizeExceeded, "a message to a transaction coordinator may have at most %d bytes", transaction.MaxRequestSize)
	case f.first && !f.More && !f.Aborted:
		return true, nil
	}
	if f.first {
		f.compacted()
		c.head = f.Transfer
	}
	if err == nil {
		c.partial = append(c.partial, f.payload.Bytes()...)
	}
	f.payload.Release()
	whole = err == nil && !f.More && !f.Aborted
	if whole {
		*f = frame{Transfer: c.head, first: true, payload: c.payload(c.partial)}
		f.More = false
	} else {
		r.Session().Pulled(1)
		r.deferBatch() // after an abort, its credit is free again
	}
	if f.last() {
		c.partial = nil
	}
	return whole, err
}

func (c *coordinator) payload(message []byte) buffers.Slice {
	chunk := buffers.GetChunk(nil, len(message))
	return chunk.Slice(0, copy(chunk.Bytes(), message))
}

// admit decodes a request of the client, and begins the discharge if it is one. A request for which it returns an error does
// not reach the broker.
func (c *coordinator) admit(f *frame) *amqp.Error {
	ts := c.relay.request.Transactions
	asked, err := transaction.ParseRequest(f.payload.Bytes())
	if err != nil {
		return amqp.Errorf(amqp.CondDecodeError, "the message to the transaction coordinator cannot be decoded: %s", amqp.Text(err))
	}
	q := &request{coordinator: c}
	if asked.Discharge {
		q.txn = ts.find(asked.ID, c.relay)
		if q.txn == nil || q.txn.coordinator != c || q.txn.discharged {
			return errUnknownID()
		}
		q.txn.retired = asked.Retired
		c.discharge(q.txn, asked.Fail)
	} else if refusal := ts.records.Room(); refusal != nil {
		return refusal
	}
	c.unanswered++
	f.request, f.State = q, messaging.DeliveryState{}
	return nil
}

// discharge closes t to new work, and releases its discharge when this router's own part is ready.
func (c *coordinator) discharge(t *txn, rollback bool) {
	near := c.relay.near
	t.discharged = true
	t.rollback.Store(rollback)
	for _, r := range t.senders {
		r.in.uncork()
	}
	whenReady := t.record.WhenReady
	if rollback {
		t.record.Withdraw()
		whenReady = t.record.AfterPending
	}
	whenReady(func() {
		t.retired = max(t.retired, t.record.Retired())
		if rollback {
			t.record.Rollback()
		} else if t.record != nil {
			if err := t.record.Prepare(); err != nil {
				t.fail(t.record.Reason())
			}
		}
		if t.doomed() {
			t.wakeSenders()
		}
		// This releases the discharge. The far connection first handles the dispositions and detaches that came before
		// it, since they were posted earlier.
		near.other.conn.PostFunc(near.conn, func() { t.done(t.coordinator.relay.out.conn) })
	})
}

// rollBack queues a rollback of t that the client has not asked for.
func (c *coordinator) rollBack(t *txn) {
	c.discharge(t, true)
	c.ask(t, transaction.Request{Discharge: true, ID: t.brokerID, Fail: true})
}

// ask queues a request that the router makes itself. T is nil for a declare.
func (c *coordinator) ask(t *txn, asked transaction.Request) {
	r := &c.relay.in
	c.unanswered++
	r.arrived++
	f := frame{
		Transfer: frames.Transfer{HasDeliveryID: true, DeliveryTag: ownTag(r.arrived), HasDeliveryTag: true, HasMessageFormat: true},
		first:    true,
		request:  &request{coordinator: c, txn: t},
		payload:  c.payload(asked.Append(nil)),
	}
	f.d = &delivery{relay: c.relay, request: f.request, done: true}
	r.queue(f)
}

// ownTag returns a delivery-tag that differs from those of clients, which count from zero or are random.
func ownTag(n uint32) []byte {
	return append([]byte("sluice."), byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
}

// waits reports whether the request must not be written yet.
func (q *request) waits() bool {
	return q != nil && q.txn != nil && (q.txn.pending.Load() > 0 || q.coordinator.tickets.await(q.txn))
}

// decide is called by the far end just before it writes f. It turns a commit into a rollback if the transaction has failed.
// It also encodes the discharge again if the transaction has moved, or has outcomes with tickets.
func (q *request) decide(f *frame) {
	t := q.txn
	c := q.coordinator
	c.used = true
	if t == nil {
		return
	}
	t.over.Store(true)
	retired := c.tickets.close(t)
	if !t.rollback.Load() {
		q.rolledBack = t.failure.Load()
	}
	if q.rolledBack != nil || t.moved() || t.retired > 0 {
		was := f.size()
		f.compacted()
		f.payload.Release()
		fail := q.rolledBack != nil || t.rollback.Load()
		f.payload = c.payload(transaction.Request{Discharge: true, ID: t.brokerID, Fail: fail, Retired: retired}.Append(nil))
		c.relay.bytes.Charge(f.size())
		c.relay.out.departed(was)
	}
}

// answered posts the answer of the next hop to the near end, and reports whether p is an answer: settled, or with a terminal
// state.
func (q *request) answered(d *delivery, p *transport.Disposition) bool {
	s := &d.relay.out
	if !p.Settled && !p.State.IsTerminal() {
		return false
	}
	if !p.Settled {
		s.Session().Dispose(amqp.RoleSender, d.out, 1, true, messaging.DeliveryState{})
	}
	if q.txn == nil {
		q.coordinator.tickets.open(p.State)
	} else {
		q.txn.checkAutoLinks()
	}
	s.Counters.Outcome(1, p.State.Kind)
	s.ep.CountSettled(1)
	s.settled(d)
	s.limitFinish()
	s.conn.Tell(s.other.conn, transport.Post{To: q, State: p.State.Clone()})
	return true
}

// HandlePost implements transport.PostHandler: the near end gets the answer.
func (q *request) HandlePost(p *transport.Post) {
	c := q.coordinator
	if c.phase == closed {
		return
	}
	c.unanswered--
	if q.txn == nil {
		c.declared(q, p.State)
	} else {
		c.discharged(q, p.State)
	}
	c.closeIfIdle()
}

func (c *coordinator) declared(q *request, answer messaging.DeliveryState) {
	id, _, err := transaction.ParseState(answer)
	if answer.Kind != messaging.StateDeclared || err != nil {
		if answer.Kind != messaging.StateRejected { // Qpid JMS takes any other outcome for a success
			answer = messaging.Rejected(amqp.Errorf(amqp.CondInternalError, "the broker has not declared a transaction: its answer was %v", answer.Kind))
		}
		q.reply(answer)
		if c.move != nil {
			c.move.finish(nil)
		}
		return
	}
	t := &txn{id: id, brokerID: id, coordinator: c}
	ts := c.relay.request.Transactions
	c.declares++
	t.ticket = transaction.Ticket{Token: c.tickets.token, Number: c.declares, ID: id}
	t.pending.Store(1)
	c.open[t] = struct{}{}
	c.relay.near.conn.Holder().Charge(txnBytes)
	if c.move != nil {
		c.move.finish(t)
		return
	}
	ts.add(t)
	var refusal *amqp.Error
	if ts.records != nil {
		t.record, refusal = ts.records.Declared(id, c.relay.near.ep)
		t.record.SetTicket(t.ticket)
	}
	if refusal != nil {
		answer = messaging.Rejected(refusal)
	}
	if refusal != nil || c.phase == abandoned {
		c.rollBack(t)
	}
	q.reply(answer)
}

func (c *coordinator) discharged(q *request, answer messaging.DeliveryState) {
	t := q.txn
	c.forget(t)
	switch {
	case q.rolledBack != nil:
		answer = messaging.Rejected(transaction.RolledBack(*q.rolledBack))
	case t.rollback.Load() || answer.Kind == messaging.StateRejected:
	case answer.Kind != messaging.StateAccepted:
		c.inDoubt(t, "the answer to the commit was "+answer.Kind.String())
		return
	case t.failure.Load() != nil:
		answer = messaging.Rejected(transaction.Partial(*t.failure.Load()))
	case t.record != nil:
		t.record.Commit(func(err *amqp.Error) {
			if err != nil {
				answer = messaging.Rejected(err)
			}
			q.reply(answer)
		})
		return
	}
	if transaction.IsPartial(rejection(answer)) {
		t.record.Abandon()
	} else {
		t.record.Rollback()
	}
	q.reply(answer)
}

// rejection is the error of a rejected outcome; nil for others.
func rejection(s messaging.DeliveryState) (err *amqp.Error) {
	if s.Kind == messaging.StateRejected {
		err, _ = messaging.ParseRejected(s)
	}
	return err
}

// inDoubt detaches the client's link when it is unknown whether t was committed, because no outcome can express that.
func (c *coordinator) inDoubt(t *txn, why string) {
	t.record.Abandon()
	c.relay.near.ep.Detach(true, amqp.Errorf(amqp.CondInternalError, "the transaction may have been committed or not: %s", why))
}

// reply settles the client's request with answer. It does nothing for a request of the router, or if the client's link has
// ended.
func (q *request) reply(answer messaging.DeliveryState) {
	r := &q.coordinator.relay.in
	if q.d == nil || r.state == ended {
		return
	}
	if err := rejection(answer); err != nil {
		r.reportRejection(err)
		answer = messaging.Rejected(transaction.ForClient(r.conn, err))
	}
	r.Session().HandlePost(&transport.Post{First: q.d.in, Last: q.d.in, Settled: true, State: answer})
}

func (c *coordinator) forget(t *txn) {
	delete(c.open, t)
	t.senders = nil
	c.relay.request.Transactions.remove(t)
	c.relay.near.conn.Holder().Charge(-txnBytes)
}

// EndBatch implements transport.Batcher: the client's link has gone (§4.2). By now the other links that went with it have
// posted their ends, so the broker does not give the messages of a rollback to consumers that are about to go.
func (c *coordinator) EndBatch() {
	if c.phase != serving {
		return
	}
	c.phase = abandoned
	for t := range c.open {
		if !t.discharged {
			c.rollBack(t)
		}
	}
	c.closeIfIdle()
	if c.phase == abandoned {
		c.deadline.Set(c.relay.near.conn, outcomeTimeout, c.stopWaiting)
	}
}

// stopWaiting ends the links whose messages still delay a discharge, so that a rollback is written before the far end gives
// up. Otherwise the broker would keep the transaction, and the messages accepted in it, for as long as the shared connection
// lasts.
func (c *coordinator) stopWaiting() {
	reason := fmt.Sprintf("a message was incomplete or had no outcome %v after the end of the coordinator link", outcomeTimeout)
	for t := range c.open {
		if t.pending.Load() == 0 {
			continue
		}
		t.fail(reason)
		t.record.StopWaiting(reason)
		for _, r := range t.senders {
			r.in.tell(postOverdue)
		}
	}
}

// closeIfIdle lets the far end go when the client's link has gone and all requests are answered.
func (c *coordinator) closeIfIdle() {
	if c.phase == abandoned && c.unanswered == 0 {
		c.phase = closed
		c.deadline.Stop()
		c.relay.in.tell(postFinished)
	}
}

// lost gives the open transactions up, because the far end has gone. The broker, or the router in front of it, rolls back
// the transactions whose discharge it has not received.
func (c *coordinator) lost() {
	c.phase = closed
	c.deadline.Stop()
	for t := range c.open {
		t.discharged = true
		written := t.over.Swap(true)
		t.wakeSenders()
		if written {
			t.record.Abandon()
		} else {
			t.record.Rollback()
		}
		c.forget(t)
	}
	if c.move != nil {
		c.move.finish(nil)
	}
}
