package links

import (
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// The sender of a message for several subscriptions gets the strongest of their outcomes. So each
// subscription counts what it loses. And a shared subscription's loss of a stream, which it cannot keep,
// outweighs the accepted of others.

// countMissed counts a copy that ends for good, and not as accepted.
func (c *Copy) countMissed(e copyEvent, outcome *messaging.DeliveryState) {
	kind := countedAs(outcome)
	if c.told != 0 {
		kind = c.told
	}
	switch {
	case e == forgotten, c.d.own, c.d.Aborted(): // the address counts what it drops itself
		return
	case c.abandoned && c.d.shared: // it has been counted then
		return
	case c.accepted && kind != messaging.StateAccepted: // whatever has happened, nobody else hears of it
	case e == receiverLost && !c.d.shared && (c.to.retired || !c.to.peer.Router): // the subscription has ended
		return
	case kind == messaging.StateRejected && c.d.presettled != 0: // by a router, and the sender does not hear it
	case kind != messaging.StateReleased && kind != messaging.StateModified:
		return
	}
	if to, ok := c.outlet.to.(RoutedDestination); ok {
		to.CountMissed(c.d, int(c.n), *outcome, e == receiverSettled && !c.accepted)
	}
}

// MarkShared notes that the message is for one shared subscription, and that this router has published it.
// It is called before the message is forwarded.
func (d *Delivery) MarkShared() { d.shared = true }

// Delegated is the Audience of a message that an edge router sends up for its own shared subscriptions,
// whatever the interior router's summary says. They lose it if the connection ends before its outcome.
var Delegated = new(Audience)

// delegated reports whether the copy takes such a message up. It then crosses unsettled even if it was sent
// settled, so that its loss is counted.
func (c *Copy) delegated() bool { return c.d.Audience == Delegated && c.to.peer.Router }

// lostWithLink is the outcome of a copy whose link has gone before its outcome.
func (c *Copy) lostWithLink() messaging.DeliveryState {
	if c.to.exit == exitBlames {
		return messaging.Rejected(c.to.watch.cause.Err)
	}
	if c.delegated() {
		return wrapLost(deliveryFailed)
	}
	if to, ok := c.outlet.to.(RoutedDestination); ok && c.to.peer.Router && to.PassesThrough(c.d) {
		return returnedAfterLoss // its first router then acts as if it had lost the link itself
	}
	if c.to.mayLeadToBroker() && c.marksLoss() {
		return returnedAfterLoss
	}
	return deliveryFailed
}

// wasStream is Streamed, and also true of a small message that was forwarded while it arrived: memory was short, or
// unboundBytes is small.
func (d *Delivery) wasStream() bool { return d.cutThrough || d.Streamed() }

// markExpired reports a stream as lost that has expired on its way up to the shared subscriptions of an edge router.
// The interior router has not published it, so they cannot say so themselves.
func (c *Copy) markExpired(outcome messaging.DeliveryState) messaging.DeliveryState {
	if !c.delegated() || !c.d.wasStream() || c.d.presettled != 0 || says(&outcome, keyLost) || isUnmatched(&outcome) {
		return outcome
	}
	if f, err := messaging.ParseModified(outcome); err != nil || !f.UndeliverableHere {
		return outcome
	}
	return wrapLost(outcome)
}

// keyLost is the annotation of a modified outcome which says that a shared subscription has lost a stream. Its
// value is a binary with the outcome that the message has apart from that. It goes only to peers with Losses.
const keyLost = "x-opt-sluice.lost"

func wrapLost(outcome messaging.DeliveryState) messaging.DeliveryState {
	return withEntry(deliveryFailed, keyLost, encoding.AppendBinary(nil, messaging.AppendDeliveryState(nil, outcome)))
}

func unwrapLost(outcome messaging.DeliveryState) (_ messaging.DeliveryState, lost bool) {
	rest, value := cutEntry(outcome, keyLost)
	if value == nil {
		return outcome, false
	}
	dec := encoding.NewDecoder(value)
	raw, _ := dec.Binary()
	dec = encoding.NewDecoder(raw)
	inner, err := messaging.DecodeDeliveryState(&dec)
	if err != nil || !isFailure(&inner) {
		inner = rest
	}
	if says(&inner, keyLost) { // no router nests them
		inner = deliveryFailed
	}
	return inner, true
}

func isFailure(outcome *messaging.DeliveryState) bool {
	kind := countedAs(outcome)
	return kind == messaging.StateReleased || kind == messaging.StateModified
}

// reportLoss returns the outcome of d for whoever gets it next. Only those who may combine it with others hear
// of a lost stream.
func (d *Delivery) reportLoss(outcome messaging.DeliveryState) messaging.DeliveryState {
	outcome, lost := unwrapLost(outcome)
	lost = lost || d.shared && d.presettled == 0 && isFailure(&outcome) && d.wasStream() && !d.Aborted()
	if lost && (d.parent != nil || d.from.peer.Losses) {
		return wrapLost(outcome)
	}
	return outcome
}
