package links

import (
	"bytes"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// unmatched is the outcome of a message that no receiver's filter has selected. It is the weakest in
// a tally, so that it hides no outcome of a real receiver. Only routers with Peer.Filters see it:
// Delivery.Resolved tells everyone else accepted.
var unmatched = modified(false, keyUnmatched)

const keyUnmatched = "x-opt-sluice.unmatched"

func isUnmatched(state *messaging.DeliveryState) bool {
	return state.Kind == messaging.StateModified && bytes.Equal(state.Raw, unmatched.Raw)
}

// edgeOnly answers a multicast message from an edge router that has the only receivers itself. If it
// still has them, their outcomes and filters decide; otherwise this means released.
var edgeOnly = modified(false, keyEdgeOnly)

const keyEdgeOnly = "x-opt-sluice.edge-only"

// DropEdgeOnly is DropBy with that outcome. The peer must have Filters.
func (d *Delivery) DropEdgeOnly(by *transport.Conn) { d.DropBy(by, edgeOnly) }

// countedAs is the kind of an outcome in the counters of a link.
func countedAs(state *messaging.DeliveryState) messaging.StateKind {
	if state.Kind != messaging.StateModified {
		return state.Kind
	}
	return modifiedCountedAs(state)
}

func modifiedCountedAs(state *messaging.DeliveryState) messaging.StateKind {
	switch {
	case isUnmatched(state), says(state, keyRetired):
		return messaging.StateAccepted
	case says(state, keyEdgeOnly):
		return messaging.StateReleased
	}
	return state.Kind
}

// DropUnmatched is DropBy for a delivery that nobody wants, which is not a loss.
func (d *Delivery) DropUnmatched(by *transport.Conn) { d.DropBy(by, unmatched) }

// SkipUnmatched drops the next n messages of a run likewise. The caller keeps its reference.
func (d *Delivery) SkipUnmatched(n int, by *transport.Conn) {
	size := buffers.Bytes(d.rest()[:n])
	d.counted.Add(-size)
	d.Content.Drop(int(d.taken), n)
	d.from.countDeparted(by, d.places(int32(n)), size)
	d.resolve(by, d.taken, int32(n), true, unmatched)
	d.taken += int32(n)
}
