package links

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// If a message is handed back to Artemis while it drains the link, it can assign that message to the link again, and then
// give up the credit. No other consumer gets the message until the link has new credit, which may be never. So such
// outcomes wait for the answer to the drain, which Artemis always gives.

// IsArtemis reports whether the peer is that broker.
func IsArtemis(c *transport.Conn) bool {
	return strings.Contains(strings.ToLower(c.Product()), "artemis")
}

// A deferredOutcome is a settlement that has not been written.
type deferredOutcome struct {
	id    amqp.DeliveryNumber
	n     int
	state messaging.DeliveryState
}

// drainPending reports whether the peer has been asked to drain, and still has credit.
func (r *Receiver) drainPending() bool { return r.draining && r.credit.Left() > 0 }

// defersUntilDrained keeps a settlement for writeDeferred, and reports whether it did.
func (r *Receiver) defersUntilDrained(p *transport.Disposition) bool {
	if r.metered == nil || r.gone || !r.drainPending() || !p.Settled || !isFailure(&p.State) || !IsArtemis(r.Conn()) {
		return false
	}
	r.metered.deferred = append(r.metered.deferred, deferredOutcome{p.ID, p.N, p.State.Clone()})
	return true
}

// writeDeferred writes those settlements if the drain is over. If the link ends first, the broker takes the messages back itself.
func (r *Receiver) writeDeferred() {
	if len(r.metered.deferred) == 0 || r.gone || r.drainPending() {
		return
	}
	for _, o := range r.metered.deferred {
		r.Session().Dispose(amqp.RoleReceiver, o.id, o.n, true, o.state)
	}
	r.metered.deferred = nil
}
