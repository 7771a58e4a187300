package relay

import (
	"strings"
	"testing"

	"sluice/router/broker/transaction"
)

// A rollback may overtake an outcome, and the broker may give the next transaction the same id.
func TestLateTicketStaysOutOfNextTransaction(t *testing.T) {
	token := strings.Repeat("T", transaction.TokenSize)
	c := &coordinator{relay: new(Relay), tickets: tickets{token: token, redeemed: map[transaction.Ticket]redeemed{}}}
	first, second := transaction.Ticket{Token: token, Number: 1, ID: "0"}, transaction.Ticket{Token: token, Number: 2, ID: "0"}
	c.tickets.open(transaction.Declared("0"))
	c.tickets.close(&txn{ticket: first})
	c.tickets.open(transaction.Declared("0"))

	to := enlister{token: c}
	if _, ok := to.Enlist(first.Append(nil), nil, 1); ok {
		t.Error("the outcome of the first transaction has joined the second")
	}
	encoded := second.Append(nil)
	for n := range len(encoded) + 1 {
		if _, ok := to.Enlist(encoded[:n], nil, 1); ok != (n == len(encoded)) {
			t.Errorf("with %d of the %d bytes of its ticket, an outcome has joined: %v", n, len(encoded), ok)
		}
	}
}
