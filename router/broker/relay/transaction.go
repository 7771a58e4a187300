package relay

import (
	"fmt"
	"slices"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/transaction"
)

// txnBytes is the approximate memory of an open transaction, in bytes.
const txnBytes = 512

// A txn is a broker's transaction on its way through this router. Every router on the path has one.
type txn struct {
	id, brokerID transaction.ID // the txn-id at the client and at the broker; they differ only after a move
	coordinator  *coordinator
	ticket       transaction.Ticket

	// Guarded by the lock of the near connection.
	record     *transaction.Transaction // nil unless the client is connected to this router
	used       bool                     // the client has done work in it
	discharged bool                     // it takes no more work
	senders    []*Relay                 // the relays on which the client has sent messages in it
	retired    uint64                   // number of outcomes with tickets; constant once the discharge is released

	// Guarded by the lock of the far connection.
	autoLinks []*transport.Endpoint // the auto-links of the outcomes with tickets; set when the discharge is written

	// pending counts the messages that the discharge has to wait for, and one more until the near end releases it.
	pending  atomic.Int64
	failure  atomic.Pointer[string] // the first reason why it must not commit
	rollback atomic.Bool            // a rollback was asked for, by the client or by this router
	over     atomic.Bool            // the broker may have forgotten it: the discharge was written, or the far end has gone
}

// fail turns the commit into a rollback. If the commit has been written already, the client still gets an error.
func (t *txn) fail(reason string) { t.failure.CompareAndSwap(nil, &reason) }

// doomed reports whether the transaction will be rolled back.
func (t *txn) doomed() bool { return t.rollback.Load() || t.failure.Load() != nil }

// done decrements pending, and at zero wakes the coordinator's Sender to write the discharge. It is called under the lock of
// conn, which is the near or the far connection.
func (t *txn) done(conn *transport.Conn) {
	if t.pending.Add(-1) != 0 {
		return
	}
	if s := &t.coordinator.relay.out; s.conn == conn {
		s.Session().Ready(s.ep)
	} else {
		conn.Tell(s.conn, transport.Post{To: s, Kind: postFrames})
	}
}

// addSender notes a relay that carries messages of the transaction.
func (t *txn) addSender(r *Relay) {
	if !slices.Contains(t.senders, r) {
		t.senders = append(slices.DeleteFunc(t.senders, (*Relay).Ended), r)
	}
}

// wakeSenders wakes the far ends of the transaction's relays. They can then discard its messages that wait for credit, if
// the transaction has ended or will be rolled back.
func (t *txn) wakeSenders() {
	for _, r := range t.senders {
		r.in.tell(postFrames)
	}
}

// Transactions holds the open transactions that brokers have declared for the peer of one connection. It is guarded by the
// lock of that connection.
type Transactions struct {
	records *transaction.Table        // nil if the peer is a router
	open    map[transaction.ID][]*txn // different brokers may use the same id
}

// NewTransactions returns an empty table. Records is nil if the peer is a router.
func NewTransactions(records *transaction.Table) *Transactions {
	return &Transactions{records: records}
}

func (ts *Transactions) add(t *txn) {
	if ts.open == nil {
		ts.open = make(map[transaction.ID][]*txn)
	}
	ts.open[t.id] = append(ts.open[t.id], t)
}

func (ts *Transactions) remove(t *txn) {
	ts.open[t.id] = slices.DeleteFunc(ts.open[t.id], func(o *txn) bool { return o == t })
	if len(ts.open[t.id]) == 0 {
		delete(ts.open, t.id)
	}
}

// find returns the transaction that the client of r means by id; nil if it has none. The transaction may have been declared
// in another session.
func (ts *Transactions) find(id transaction.ID, r *Relay) (found *txn) {
	for _, t := range ts.open[id] {
		switch c := t.coordinator.relay; {
		case c == r:
			return t
		case c.request.Client.ID != r.request.Client.ID:
		case found == nil || found.closeness(r) < t.closeness(r):
			found = t
		}
	}
	return found
}

// closeness ranks t among transactions with the same id, for the link r. The result is higher if t has the same next hop as
// r, and highest if it also has the same session.
func (t *txn) closeness(r *Relay) int {
	switch c := t.coordinator.relay; {
	case c.far.conn != r.far.conn:
		return 0
	case c.near.ep.Session() != r.near.ep.Session():
		return 1
	}
	return 2
}

// join returns the transaction in which the peer sends or settles a message on r. If it returns an error, the state must not
// reach the broker. A local transaction, or one at another broker connection, is then also failed.
func (ts *Transactions) join(s messaging.DeliveryState, r *Relay) (*txn, *amqp.Error) {
	id, _, err := transaction.ParseState(s)
	if err != nil {
		return nil, amqp.Errorf(amqp.CondDecodeError, "the transactional state cannot be decoded: %s", amqp.Text(err))
	}
	switch t := ts.find(id, r); {
	case t == nil:
		if refusal := ts.records.ToBroker(s, r.request.Info.Address); refusal != nil {
			return nil, refusal
		}
	case t.discharged:
		if r.request.FromRouter {
			t.fail("a Qpid Dispatch router on the path has let the commit overtake a message; replace that router")
		}
	case t.coordinator.relay.far.conn != r.far.conn:
		refusal := amqp.Errorf(amqp.CondNotAllowed, "the link for %.256q leads to another broker or broker connection than the transaction; %s",
			r.request.Info.Address, attachLater)
		t.fail(refusal.Description)
		return nil, refusal
	default:
		t.used = true
		return t, nil
	}
	return nil, errUnknownID()
}

// Discarded fails the transaction of a transfer or a disposition that has reached no link. It is the callback
// transport.Conn.Discarded.
func (ts *Transactions) Discarded(s messaging.DeliveryState) {
	const reason = "a message was sent or settled on a link that had ended, or that a router on the path cannot use in a transaction"
	id, _, err := transaction.ParseState(s)
	if err != nil {
		return
	}
	ts.records.Find(id).Fail(reason)
	for _, t := range ts.open[id] {
		t.fail(reason)
	}
}

func errUnknownID() *amqp.Error {
	return amqp.Errorf(amqp.CondTransactionUnknownID, "the transaction was not declared on this connection, or has ended")
}

// failure formats the reason why a message of this link has failed its transaction. Cause may be nil.
func (e *end) failure(what string, cause *amqp.Error) string {
	reason := fmt.Sprintf("a message on the link for %.256q %s", e.relay.request.Info.Address, what)
	if cause != nil {
		reason += fmt.Sprintf(": %.100s: %.400s", cause.Condition, cause.Description)
	}
	return reason
}

// Ended reports whether the peer's link has ended or was refused. It is called under the lock of the peer's connection.
func (r *Relay) Ended() bool { return r.near.state == ended }
