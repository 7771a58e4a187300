package relay

import (
	"time"

	"sluice/amqp/transport"
	"sluice/router/forward/leftover"
)

// A broker may give a new link credit while it takes no frames, or takes them slowly. A sender's messages then outlast its
// link, and its connection's quota bounds them no longer. Package leftover bounds them instead, by delaying the first credit
// of later senders.

// leftoverPoll is how often a link whose first credit is delayed checks again. It may be waiting for the leftovers of its
// target to drain, or for memory.
const leftoverPoll = 50 * time.Millisecond

// leftovers accounts for the messages that a relay still holds after their sender has left. It is the zero value unless the
// client sends messages on the relay.
type leftovers struct {
	account leftover.Routed
	retry   transport.Timer // calls Receiver.refill; guarded by the lock of the Receiver's connection
	charged bool            // account has a charge; guarded by the lock of the Sender's connection
}

// heldBack reports whether the link has to wait for its first credit. If so, it schedules another call of refill.
func (r *Receiver) heldBack() bool {
	l := &r.relay.leftovers
	if r.window > 0 || !l.account.Blocked() {
		return false
	}
	if !l.retry.Running() {
		l.retry.Set(r.conn, leftoverPoll, r.refill)
	}
	return true
}

// chargeLeftovers records the bytes that wait after the sender has left; 0 when the link has ended.
func (s *Sender) chargeLeftovers(bytes int64) {
	if l := &s.relay.leftovers; bytes > 0 || l.charged {
		l.charged = bytes > 0
		l.account.Charge(bytes)
	}
}
