package transaction

import (
	"crypto/rand"
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// maxOpen is the maximum number of transactions that one connection may have open. JMS has one for each transacted session,
// and briefly two. Further declares are refused.
const maxOpen = 4096

// localPrefix begins the id of each local transaction, so that a local transaction is recognized even after its discharge.
const localPrefix = "sluice-local:"

// A Table has the open transactions of one client connection. The zero value is ready for use. A nil Table, which is that of a
// connection from another router, finds nothing and permits everything.
type Table struct {
	open map[ID]*Transaction
}

// Room returns the error that refuses another declare; nil if there is room for one.
func (t *Table) Room() *amqp.Error {
	if t != nil && len(t.open) >= maxOpen {
		return amqp.Errorf(amqp.CondResourceLimitExceeded, "the connection has %d open transactions; commit or roll back some, or use another connection", maxOpen)
	}
	return nil
}

// Declared records a transaction that a coordinator has declared. Link is the client's link to that coordinator.
func (t *Table) Declared(id ID, link *transport.Endpoint) (*Transaction, *amqp.Error) {
	if refusal := t.Room(); refusal != nil {
		return nil, refusal
	}
	if t.open[id] != nil {
		return nil, amqp.Errorf(amqp.CondIllegalState, "two coordinators have given the connection the same transaction id; use one connection for each broker")
	}
	if t.open == nil {
		t.open = make(map[ID]*Transaction)
	}
	x := &Transaction{table: t, id: id, link: link, state: active}
	t.open[id] = x
	return x, nil
}

// newLocalID returns an id that no other transaction has had.
func newLocalID() ID { return ID(localPrefix + rand.Text()[:maxIDSize-len(localPrefix)]) }

// Local reports whether a router coordinates the transaction, and not a broker.
func (id ID) Local() bool { return strings.HasPrefix(string(id), localPrefix) }

// Find returns the open transaction with this id; nil if there is none.
func (t *Table) Find(id ID) *Transaction {
	if t == nil {
		return nil
	}
	return t.open[id]
}

// Of returns the open transaction that a delivery state names; nil if it names none.
func (t *Table) Of(s messaging.DeliveryState) *Transaction {
	if t == nil || s.Kind != messaging.StateTransactional {
		return nil
	}
	id, _, err := parseState(s)
	if err != nil {
		return nil
	}
	return t.open[ID(id)]
}

// ToBroker is called before a delivery state of the client goes to a broker for this address. If the state names a local
// transaction, ToBroker fails that transaction and returns the reason, and the caller must not pass the state on.
func (t *Table) ToBroker(s messaging.DeliveryState, address string) *amqp.Error {
	if s.Kind != messaging.StateTransactional {
		return nil
	}
	id, _, err := parseState(s)
	if err != nil || !ID(id).Local() {
		return nil
	}
	refusal := ErrAtBroker(address)
	t.Find(ID(id)).Fail(refusal.Description)
	return refusal
}

// ErrAtBroker returns the error for the use of a broker's address in a local transaction.
func ErrAtBroker(address string) *amqp.Error {
	return amqp.Errorf(amqp.CondNotAllowed, "%.256q is at a broker, which cannot take part in a transaction of the router; "+
		"to use the broker's transactions, add a linkRoute with prefix: $coordinator to the router's configuration", address)
}

// LinkEnded rolls back the transactions that were declared on a coordinator link (§4.2).
func (t *Table) LinkEnded(link *transport.Endpoint) {
	if t == nil {
		return
	}
	for _, x := range t.open {
		if x.link == link {
			x.Abandon()
		}
	}
}
