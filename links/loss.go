package links

import (
	"bytes"

	"sluice/amqp/messaging"
)

// A pre-settled message crosses between sluice routers unsettled. The router that received it
// settled hears its outcome, and is the only one that counts it as lost. The exceptions are an
// expired message and a multicast copy for a slow receiver or a lost router, which count where they
// are dropped.

// SettledUpstream tells whether the message was sent settled to another router, which counts its
// loss. Routers without MeshCredit do not count that of a stream.
func (d *Delivery) SettledUpstream() bool {
	return d.presettled == presettledBefore && (d.from.peer.MeshCredit || !d.Streamed())
}

// Unchecked reports whether the message is unsettled, but its sender does not act on the outcome, as Qpid JMS does not for a
// non-persistent one. Its loss counts like that of a message that was sent settled to this router.
func (d *Delivery) Unchecked() bool {
	original := d.parent == nil && d.posting == nil && !d.own
	return d.presettled == 0 && !d.header.Durable && original && !d.from.peer.Router && IsQpidJMS(d.from.Conn())
}

// lossGoesUnnoticed reports whether only a counter can tell that the copy has not arrived.
func (c *Copy) lossGoesUnnoticed() bool {
	if c.d.presettled == presettledHere && !c.d.own && c.d.from.peer.Private && !c.d.from.peer.Router {
		return false // a reply of management, whose client has given up
	}
	answered := c.accepted || c.abandoned // and counted by its subscription
	return c.d.presettled == presettledHere && !c.d.own || c.acceptedForQueue() || !answered && c.d.Unchecked()
}

// countLoss counts such a copy, if it ends undelivered.
func (c *Copy) countLoss(e copyEvent, outcome *messaging.DeliveryState) {
	released := outcome.Kind == messaging.StateReleased || says(outcome, keyReleased)
	switch {
	case e == receiverLost, outcome.Kind == messaging.StateRejected:
	case released && (e != dropped || c.d.Aborted()):
	case e == receiverSettled && !c.multi && (bytes.Equal(outcome.Raw, deliveryFailed.Raw) || says(outcome, keyReturned)):
	default:
		return
	}
	// A multicast message owes nothing to a receiver that has left, unless that was the last one.
	n := int(c.n)
	if left := released || e == receiverLost && !c.to.peer.Router; c.multi && left {
		n = c.d.miss(c.at, c.n)
	}
	if a, ok := c.home().(RoutedAddress); ok && n > 0 {
		a.CountLost(n, !released)
	}
}

// miss notes that n messages of a share, from the one at on, find no receiver. It returns how many of
// them have found none by any share.
func (d *Delivery) miss(at, n int32) (lost int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.missed == nil {
		d.missed = new([longestRun]int32)
	}
	for i := at; i < at+n; i++ {
		if d.missed[i]++; d.missed[i] == d.shares.Load() {
			lost++
		}
	}
	return lost
}

// countBranchLoss counts a multicast copy in transit whose link to the next router has ended. The
// ingress router cannot tell that from the combined outcome.
func (c *Copy) countBranchLoss() {
	if a, ok := c.home().(RoutedAddress); ok && c.multi && c.to.peer.Router && c.d.presettled == presettledBefore {
		a.CountLost(int(c.n), true)
	}
}

// countUnconfirmed counts what a broken connection may have taken of the messages that cross settled:
// multicast on edge connections, and those for Qpid Dispatch. On a link that addresses share, all
// count at the last one.
func (s *Sender) countUnconfirmed() {
	if a, ok := s.settledFor.(RoutedAddress); ok {
		a.CountLost(s.credit.LostWith(s.conn), true)
	}
}
