package links

import (
	"bytes"

	"sluice/amqp/messaging"
)

// A pre-settled message crosses between sluice routers unsettled. The router that received it
// settled hears its outcome, and is the only one that counts it as lost. The exceptions are an
// expired message and the copy for a slow multicast receiver, which count where they are dropped.

// A lossCounter is an Address that counts pre-settled messages which were bound and did not arrive.
type lossCounter interface {
	CountLost(n int, failed bool)
}

// SettledUpstream tells whether the message was sent settled to another router, which counts its
// loss. Routers without MeshCredit do not count that of a stream.
func (d *Delivery) SettledUpstream() bool {
	return d.presettled == presettledBefore && (d.from.peer.MeshCredit || !d.Streamed())
}

// countLoss counts a copy of a message that was sent settled to this router, if it ends undelivered.
func (c *Copy) countLoss(e copyEvent, outcome *messaging.DeliveryState) {
	released := outcome.Kind == messaging.StateReleased || says(outcome, keyReleased)
	switch {
	case e == receiverLost, outcome.Kind == messaging.StateRejected:
	case released && (e != dropped || c.d.Aborted()):
	case e == receiverSettled && !c.multi && bytes.Equal(outcome.Raw, deliveryFailed.Raw):
	default:
		return
	}
	// A multicast message owes nothing to a receiver that has left, unless that was the last one.
	if left := released || e == receiverLost && !c.to.peer.Router; c.multi && left && c.d.audience.Add(-1) > 0 {
		return
	}
	if a, ok := c.d.address.(lossCounter); ok {
		a.CountLost(int(c.n), !released)
	}
}
