package relay

import (
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/broker/transaction"
)

// enterBalance counts an arriving message in the balance of its address. The balance is not opened for a coordinator link,
// or if the peer is a router, which has counted the message already.
func (r *Receiver) enterBalance() {
	if !r.used && r.relay.coordinator == nil && !r.toRouter() {
		r.balance.Open(r.conn, r.relay.request.Info.Address)
	}
	r.used = true
	r.balance.Enter()
}

// noteFate records the outcome that is sent to the sender. It is counted in the balance when the delivery is settled.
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

// countSettled counts the end of a message in the balance if f is its last frame. It is for messages that have no delivery,
// because they were settled or aborted from the first frame.
func (r *Receiver) countSettled(f *frame) {
	switch {
	case f.Aborted:
		r.balance.End(links.FateDropped)
	case f.last():
		r.balance.End(links.FatePresettled)
	}
}
