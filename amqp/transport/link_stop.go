package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// A cutoff stops a peer that keeps sending although it was asked to drain, without losing a message. It is guarded by the
// connection's lock.
type cutoff struct {
	unsettled  bool // new unsettled deliveries are discarded (IgnoreUnsettled)
	discarding bool // the current delivery is being discarded
	detachSent bool // the link still takes transfers, until the peer's detach
}

// IgnoreUnsettled discards the unsettled deliveries that begin from now on. They get no outcome, so the
// peer remains responsible for them. It is for a connection that is about to end. Deliveries of a
// transaction still reach the link, since the transaction could be committed without them.
func (e *Endpoint) IgnoreUnsettled() { e.cutoff.unsettled = true }

// discards reports whether t is discarded instead of being passed to the link.
func (c *cutoff) discards(t *frames.Transfer, first bool) bool {
	if first {
		c.discarding = c.unsettled && !t.Settled && t.State.Kind == messaging.StateNone
	}
	return c.discarding
}

// DetachGracefully closes a link on which the peer sends. Unlike with Detach, the link stays until the
// peer answers, and gets the transfers that cross the detach.
func (e *Endpoint) DetachGracefully(err *amqp.Error) {
	if e.state == attached {
		e.sendDetach(true, err)
	}
}

// Receiving reports whether the link has received the beginning of a delivery, but not yet its end.
func (e *Endpoint) Receiving() bool { return e.inDelivery && !e.cutoff.discarding }
