package transaction

import (
	"fmt"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
)

// A receiver that was attached before the coordinator gets a waypoint's messages through the shared auto-link. What it accepts
// in a broker's transaction goes back that way, with a ticket: the token of the coordinator link at the broker, and the
// txn-id. The discharge says how many such outcomes there are, and the router at the broker commits only if it has seen them all.

// TokenSize is the length of a token, which is that of rand.Text.
const TokenSize = 26

// SetToken says that the router at the broker takes tickets with this token. It does nothing on nil.
func (x *Transaction) SetToken(token string) {
	if x != nil {
		x.token = token
	}
}

// Retired is the number of outcomes that have left with a ticket. It is 0 for nil.
func (x *Transaction) Retired() uint64 {
	if x == nil {
		return 0
	}
	return x.retired
}

// ParseTicket returns the parts of a ticket. Both are empty if it is too short.
func ParseTicket(ticket []byte) (token string, id ID) {
	if len(ticket) < TokenSize {
		return "", ""
	}
	return string(ticket[:TokenSize]), ID(ticket[TokenSize:])
}

// retireAtBroker sends the outcome of a waypoint's messages to the broker, and reports whether it has. If the broker cannot
// take it, the transaction fails with the refusal. Other outcomes than accepted are held until the commit: Artemis ignores
// them in a transaction, and the messages would stay with the auto-link for as long as that lasts.
func (x *Transaction) retireAtBroker(link links.Info, c links.HeldCopy, outcome messaging.DeliveryState, refusal *amqp.Error) bool {
	switch {
	case x.token == "":
		x.Fail(refusal.Description)
	case outcome.Kind != messaging.StateAccepted || !x.Active():
	case !c.ReachesSender():
		x.Fail(fmt.Sprintf("a message of %s was accepted, but the broker has taken it back, or other receivers have it too", describe(link)))
	default:
		x.retired += uint64(c.Retire(State(x.id, outcome), []byte(x.token+string(x.BrokerID()))))
		return true
	}
	return false
}
