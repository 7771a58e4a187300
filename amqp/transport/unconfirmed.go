package transport

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
)

// confirmAfter is how long a connection must outlive a transfer for that to count as received.
const confirmAfter = 2 * time.Second

// unconfirmed tracks deliveries that were sent settled. They get no outcome, so only the
// delivery-count in the receiver's flows, or the answer to a later ping, confirms them. It is guarded by the
// connection's lock.
type unconfirmed struct {
	count    int32
	lastSent int64 // by clock.Now
}

// SentSettled notes that n deliveries were begun without asking for an outcome.
func (c *OutgoingCredit) SentSettled(n int32, now int64) {
	c.unconfirmed = unconfirmed{c.unconfirmed.count + n, now}
}

func (c *OutgoingCredit) confirm(received amqp.SequenceNo) {
	c.unconfirmed.count = min(c.unconfirmed.count, max(c.DeliveryCount.Sub(received), 0))
}

// LostWith returns how many of the unconfirmed pre-settled deliveries may have been lost with conn: none if it was closed
// while it still worked.
func (c *OutgoingCredit) LostWith(conn *Conn) int {
	heard := conn.LastRead()
	answered := conn.ping.answered
	switch {
	case conn.Opened(), c.unconfirmed.lastSent < answered:
		return 0
	case answered != 0 && clock.Now()-answered > pingInterval+int64(confirmAfter):
		// The path to the peer has failed, whatever still arrives from it.
	case conn.PeerClosed(), conn.Closing() && time.Since(heard) < time.Second,
		clock.At(heard)-c.unconfirmed.lastSent > int64(confirmAfter):
		return 0
	}
	return int(c.unconfirmed.count)
}
