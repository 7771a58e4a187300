package relay

import (
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/internal/broker/transaction"
)

// enterBalance counts a message, unless another router has done so.
func (r *Receiver) enterBalance() {
	if !r.used && r.relay.coordinator == nil && !r.toRouter() {
		r.balance.Open(r.conn, r.relay.request.Info.Address)
	}
	r.used = true
	r.balance.Enter()
}

// noteFate keeps the outcome that the sender is told, which counts when the delivery is settled.
func (d *received) noteFate(state messaging.DeliveryState) {
	if state.Kind == messaging.StateTransactional {
		_, state, _ = transaction.ParseState(state) // a malformed one has no outcome
	}
	switch state.Kind {
	case messaging.StateAccepted:
		d.fate = links.FateAccepted
	case messaging.StateRejected:
		d.fate = links.FateRejected
	case messaging.StateReleased:
		d.fate = links.FateReleased
	case messaging.StateModified:
		d.fate = links.FateModified
	}
}

// countSettled is for a frame of a message that has no delivery, because it was settled or aborted from the start.
func (r *Receiver) countSettled(f *frame) {
	switch {
	case f.Aborted:
		r.balance.End(links.FateDropped)
	case f.last():
		r.balance.End(links.FatePresettled)
	}
}
