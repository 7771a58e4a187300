package transaction

import (
	"encoding/binary"
	"fmt"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
)

// A receiver that was attached before the coordinator gets a waypoint's messages through the shared auto-link. When it
// accepts one in a broker's transaction, the outcome goes back along the auto-link with a ticket: the token of the
// coordinator link at the broker, the number of the transaction on that link, and the txn-id. The discharge says how many
// such outcomes there are, and the router at the broker commits only if it has seen them all. A rollback does not wait for
// them, so the transaction's number keeps a late outcome out of a later transaction that reuses the txn-id.

// TokenSize is the length of a token, which is that of rand.Text.
const TokenSize = 26

// A Ticket names a transaction at the router of its broker.
type Ticket struct {
	Token  string // empty if that router takes no tickets
	Number uint64 // how many transactions the broker has declared on the coordinator link, up to this one
	ID     ID     // the txn-id at the broker
}

const numberSize = 8

// Append appends the encoding of k.
func (k Ticket) Append(b []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(b, k.Token...), k.Number), k.ID...)
}

// ParseTicket decodes a ticket. The result is empty if b is too short.
func ParseTicket(b []byte) Ticket {
	if len(b) < TokenSize+numberSize {
		return Ticket{}
	}
	return Ticket{string(b[:TokenSize]), binary.BigEndian.Uint64(b[TokenSize:]), ID(b[TokenSize+numberSize:])}
}

// SetTicket sets the ticket for the transaction's outcomes. It does nothing on nil.
func (x *Transaction) SetTicket(k Ticket) {
	if x != nil {
		x.ticket = k
	}
}

// Retired is the number of outcomes that have left with a ticket. It is 0 for nil.
func (x *Transaction) Retired() uint64 {
	if x == nil {
		return 0
	}
	return x.retired
}

// retireAtBroker sends an accepted outcome for a waypoint's messages to the broker with a ticket, and reports whether it
// has. If the transaction has no ticket, it fails with refusal; it also fails if the outcome cannot reach the broker. Other
// outcomes are held until the commit: Artemis ignores them in a transaction, and the messages would stay with the auto-link
// for as long as that link lasts.
func (x *Transaction) retireAtBroker(link links.Info, c links.HeldCopy, outcome messaging.DeliveryState, refusal *amqp.Error) bool {
	switch {
	case x.ticket.Token == "":
		x.Fail(refusal.Description)
	case outcome.Kind != messaging.StateAccepted || !x.Active():
	case !c.ReachesSender():
		x.Fail(fmt.Sprintf("a message of %s was accepted, but the broker has taken it back, or other receivers have it too", describe(link)))
	default:
		x.retired += uint64(c.Retire(State(x.id, outcome), x.ticket.Append(nil)))
		return true
	}
	return false
}
