package links

import (
	"bytes"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Returns. A router that sends a message on mesh credit, to an interior router or over an edge
// connection, keeps its bytes. Between the two, "released" means that no receiver has had the
// message, and it is sent elsewhere. A receiver's own release crosses as a modified outcome.
//
// A stream may be endless, so it is kept only until a receiver has begun it. It carries the
// annotation keyKept, and the state "received" comes back then. Until that moment the session windows
// on its way bound what is kept.

// Message-annotations of modified outcomes.
const (
	keyReleased = "x-opt-sluice.released" // a receiver has released the message
	keyReturned = "x-opt-sluice.returned" // a receiver that had it was lost, and no other one takes it
)

// maxKeptStream bounds the bytes kept of a stream whose next router takes it and says nothing.
const maxKeptStream = 32 << 20

var (
	releasedByReceiver = modified(false, keyReleased)
	returnedAfterLoss  = modified(true, keyReturned)
	deliveryFailed     = messaging.Modified(true, false, nil)
	streamStarted      = messaging.Received(0, 0)
)

func modified(failed bool, key string) messaging.DeliveryState {
	b, mark := encoding.BeginMap(nil)
	b = encoding.AppendSymbol(b, key)
	b = encoding.AppendBool(b, true)
	return messaging.Modified(failed, false, encoding.EndMap(b, mark, 2))
}

// says tells whether an outcome is the one with this key.
func says(outcome *messaging.DeliveryState, key string) bool {
	return outcome.Kind == messaging.StateModified && bytes.Contains(outcome.Raw, []byte(key))
}

// returns tells whether the previous router takes "released" for a return.
func (d *Delivery) returns() bool { return d.Here || d.Metered && d.from.peer.MeshCredit }

// Returnable tells whether the previous router still has the message, so that it can be given back
// without loss. One that a worker has refused stays for the others here until its round ends.
func (d *Delivery) Returnable() bool {
	if d.Round() == RoundOpen {
		return false
	}
	return d.returns() && !d.Ordered && !d.branched && !d.Settled() && (d.notes.kept || !d.needsOwnLink())
}

// Streamed tells whether the message is incomplete, or so large that it crosses to other routers on a
// link of its own.
func (d *Delivery) Streamed() bool { return d.needsOwnLink() }

// Declined is the outcome of a message that is released for good: no router tries it again.
func (d *Delivery) Declined() messaging.DeliveryState {
	if d.parent != nil {
		return messaging.Released // the parent's tally translates the result
	}
	if d.returns() || d.notes.unmetered || d.from.peer.reportsOn(&d.from.info) { // metered or not: the two ends may be configured differently
		return releasedByReceiver
	}
	return messaging.Released
}

// returns tells whether the next router means "released" as a return.
func (c *Copy) returns() bool { return c.prefix != "" || c.outlet.link != nil && c.outlet.link.reports }

// keptForPeer tells whether the next router can return the message.
func (c *Copy) keptForPeer() bool { return c.keep != KeepNot && c.returns() }

// saysKept tells whether the copy carries keyKept: this router keeps it, or passes it on between two
// interior routers of which the first does.
func (c *Copy) saysKept() bool {
	s, d := c.to, c.d
	return s.stream && s.peer.MeshCredit && (c.keptForPeer() || d.notes.kept && !d.returns() && s.peer.Side == nil)
}

// tellStarted tells the router that keeps a stream that it will not come back.
func (d *Delivery) tellStarted(by *transport.Conn) { d.Resolve(by, false, streamStarted) }

// started lets go of a stream that a receiver has begun.
func (c *Copy) started() {
	c.d.part.begin(c.to.conn)
	if c.keep == KeepForReturn {
		c.d.Content.Detach(new(buffers.Cursor), false)
		c.countKept(-c.kept)
		c.keep = KeepNot
	}
	if c.d.notes.kept {
		c.d.tellStarted(c.to.conn)
	}
}

// keepWritten counts the bytes of a stream that are kept after they have been written.
func (c *Copy) keepWritten() {
	if c.keep == KeepNot || c.encoded <= c.kept {
		return
	}
	c.countKept(c.encoded - c.kept)
	if c.kept = c.encoded; c.kept > maxKeptStream {
		c.started()
	}
	c.limitKept()
}

// comesBack tells whether the address sends a kept message elsewhere after this outcome. A plain
// next hop does not say whether a receiver has had the message, so its outcomes are for the sender.
// Only if the sender has settled or awaits a broker, the message comes back from there too: it would be lost otherwise.
func (c *Copy) comesBack(outcome messaging.DeliveryState) bool {
	unheard := c.outlet.hop != nil && c.d.Settled() || c.to.peer.Router && c.d.AwaitsBroker()
	if !c.returns() && (c.state != copySent || !unheard) {
		return false
	}
	return outcome.Kind == messaging.StateReleased || c.keep >= KeepForLoss && says(&outcome, keyReturned)
}

// comeBack gives the messages of the copy to their address again.
func (c *Copy) comeBack(outcome messaging.DeliveryState) {
	by, hop := c.to.conn, !c.returns()
	var past history
	failed := false
	if outcome.Kind == messaging.StateModified {
		f, _, _ := annotationsOf(outcome)
		_, past = cutHistory(outcome)
		if failed = f.DeliveryFailed; c.keep == KeepForRefusal {
			past.deliveries = max(past.deliveries, 1) // an older router does not count
		}
	}
	for _, d := range c.takeBack(failed) {
		d.addHistory(past)
		d.HopReturned = d.HopReturned || hop
		if hop && d.AwaitsBroker() {
			d.returnsLeft--
		}
		d.address.TakeBack(d, by)
	}
}

// takeBack ends a copy that has come back, and returns its messages. C may be another copy afterwards.
func (c *Copy) takeBack(failed bool) []*Delivery {
	s := c.to
	if c.state == copyBegun {
		s.current, s.aborts = nil, true
		s.Session().Ready(s.ep)
	}
	list := c.retry(s.conn)
	for _, d := range list {
		if d.returned = true; failed {
			d.failures++
		}
	}
	return list
}

// crossing translates an outcome from what the copy's receiver means by it to what the sender of
// the message understands. A copy that gets here is not tried again.
func (c *Copy) crossing(state messaging.DeliveryState) messaging.DeliveryState {
	state, lost := unwrapLost(state)
	if state = c.translate(state); lost {
		return wrapLost(state)
	}
	return state
}

// translate is crossing for an outcome without keyLost.
func (c *Copy) translate(state messaging.DeliveryState) messaging.DeliveryState {
	if c.returns() {
		state, _ = cutEntry(state, keyWorkers)
		state, _ = cutHistory(state)
	}
	switch {
	case state.Kind == messaging.StateReleased, says(&state, keyReleased) && c.returns():
		if c.multi {
			return messaging.Released // the tally translates the result
		}
		return c.d.Declined()
	case says(&state, keyReturned) && c.returns() && c.marksLoss():
		return returnedAfterLoss
	case says(&state, keyReturned) && c.returns():
		return deliveryFailed
	}
	return state
}
