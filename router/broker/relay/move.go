package relay

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/transaction"
)

// A move transfers a client's coordinator link to a new relay, which leads to another broker. Qpid JMS declares before it
// attaches the links that show which broker it needs. So while the transaction is empty, the router may declare a second
// transaction at that broker and roll the first one back. The client keeps its txn-id, which the router translates until the
// discharge.
//
// All of it happens under the lock of the near connection. Until the new relay takes over, the old one serves the client.
type move struct {
	from, to *coordinator
	wanted   func() bool
	done     func(*Relay)
}

// Movable reports whether r is an attached coordinator link that can move to another broker: it has no request in progress,
// and at most one open transaction, in which no work has been done.
func (r *Relay) Movable() bool {
	c := r.coordinator
	if c == nil || r.near.state != joined || c.unanswered > 0 || len(c.open) > 1 || c.partial != nil {
		return false
	}
	t := c.only()
	return t == nil || (!t.used && t.record.Retired() == 0)
}

// only returns the open transaction of a movable coordinator; nil for none.
func (c *coordinator) only() *txn {
	for t := range c.open {
		return t
	}
	return nil
}

// Move attaches the coordinator link of a Movable relay a second time, with a copy of the request that redirect has changed.
// The new relay replaces r if r is still Movable and wanted returns true. Done is called once, with the new relay, or with
// nil if r stays.
func (r *Relay) Move(redirect func(*Request), wanted func() bool, done func(*Relay)) {
	m := &move{from: r.coordinator, wanted: wanted, done: done}
	q := r.request
	q.Answer = m.answered
	redirect(&q)
	Begin(q)
}

// answered is called with the answer of the other broker.
func (m *move) answered(l transport.Link, _ *frames.Attach, refusal *amqp.Error) {
	if refusal != nil {
		m.done(nil)
		return
	}
	m.to = l.(*Receiver).relay.coordinator
	m.to.move = m
	if m.from.only() == nil {
		m.finish(nil)
		return
	}
	m.to.ask(nil, transaction.Request{})
}

// finish lets the new relay take over, if that is still possible. Fresh is the transaction that its broker has declared, or nil.
func (m *move) finish(fresh *txn) {
	from := m.from.relay
	to := m.to.relay
	m.to.move = nil
	old := m.from.only()
	if !from.Movable() || (old == nil) != (fresh == nil) || m.to.phase != serving || !m.wanted() {
		m.to.retire()
		m.done(nil)
		return
	}
	if old != nil {
		ts := from.request.Transactions
		ts.remove(old)
		fresh.id, fresh.record, old.record = old.id, old.record, nil
		fresh.failure.Store(old.failure.Load())
		fresh.record.Redeclared(fresh.brokerID)
		fresh.record.SetTicket(fresh.ticket)
		ts.add(fresh)
	}
	to.in.credit = from.in.credit
	to.in.window = 0
	m.to.postponed, m.from.postponed = m.from.postponed, nil
	to.in.ep.Replace(&to.in)
	to.in.refill()
	m.from.retire()
	m.done(to)
}

// maxPostponed is the maximum number of requests that wait for a move. Qpid JMS sends a discharge and a declare.
const maxPostponed = 2

// postpones reports whether it has put the request f aside for resume. It does so with a commit, and the request after it,
// while the first messages of an anonymous link are on their way. Those messages may still move the transaction, and the
// commit has to go to the same broker.
func (c *coordinator) postpones(f frame) bool {
	if len(c.postponed) == maxPostponed {
		c.resume()
		return false
	}
	if len(c.postponed) == 0 {
		if !c.relay.Movable() || c.only() == nil || !c.only().record.Pending() {
			return false
		}
		if asked, _ := transaction.ParseRequest(f.payload.Bytes()); !asked.Discharge || asked.Fail {
			return false
		}
		ep := c.relay.in.ep
		c.only().record.AfterPending(func() {
			if r, attached := ep.Link().(*Receiver); attached {
				r.relay.coordinator.resume()
			}
		})
	}
	f.compacted()
	c.postponed = append(c.postponed, f)
	return true
}

// resume handles the postponed requests.
func (c *coordinator) resume() {
	r := &c.relay.in
	postponed := c.postponed
	c.postponed = nil
	for _, f := range postponed {
		if r.state == ended {
			f.payload.Release()
			r.Session().Pulled(1)
		} else {
			_ = r.take(f) // a complete request causes no link error
		}
	}
}

// retire ends a relay that does not have the client's link, as if the client had detached.
func (c *coordinator) retire() {
	r := &c.relay.in
	r.leave(true)
	r.retire()
	r.conn.Defer(c)
}

// moved reports whether the client and the broker have different ids for the transaction.
func (t *txn) moved() bool { return t.id != t.brokerID }

// toBroker and toClient translate the txn-id in a state that names the transaction, if that has moved. The result may borrow
// from s.
func (t *txn) toBroker(s messaging.DeliveryState) messaging.DeliveryState {
	return t.translate(s, t.brokerID)
}

func (t *txn) toClient(s messaging.DeliveryState) messaging.DeliveryState {
	return t.translate(s, t.id)
}

func (t *txn) translate(s messaging.DeliveryState, id transaction.ID) messaging.DeliveryState {
	if !t.moved() || s.Kind != messaging.StateTransactional {
		return s
	}
	_, outcome, _ := transaction.ParseState(s)
	return transaction.State(id, outcome)
}
