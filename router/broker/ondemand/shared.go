package ondemand

import (
	"bytes"
	"cmp"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
	"sluice/router/forward/pending"
	"sluice/router/wire/qd"
)

// A waypoint, or an address with an out auto-link, reaches its broker over links that all clients share. A client's messages
// go there through a shared target, which has no link of its own and parks them while the address has no destination.
// Messages that find no destination after they were forwarded come back to the target. If a message of a JMS client is lost
// with the broker or a router, the client's connection is closed before it sees the outcome, as for a routed link.

// parks reports whether the link's messages are parked while the broker of a waypoint or auto-link is unavailable. Those of
// a JMS client are, because it cannot act on a released outcome. For other peers they are not parked if the link is
// anonymous (that would hold up its other addresses), if the peer is a broker (which keeps its messages better itself), or
// if the address is configured to release them.
func (f *forwarder) parks() bool {
	if f.of.conn.Quirks().JMS {
		return true
	}
	to, named := f.Forwarder.(*forward.Address)
	switch {
	case !named, f.link.Peer().Broker:
		return false
	case !f.queue && f.of.shared == 0 && to.Takes(): // spares ordinary addresses the lookup
		return false
	}
	return !to.Control().Treatment().Release
}

// forwardPlain passes on messages for which there is no route, unless they have to wait for a broker.
func (f *forwarder) forwardPlain(batch []*links.Delivery) {
	batch = RejectEarly(f.of.Routes, f.of.Table, f.link, f.rejectUnpromised(batch))
	if f.parks() {
		batch = f.parkShared(batch)
	}
	if len(batch) > 0 {
		f.Forwarder.Forward(f.link, batch)
	}
}

// parkShared parks the messages that have to wait, and returns the others. The result reuses the memory of batch.
func (f *forwarder) parkShared(batch []*links.Delivery) (rest []*links.Delivery) {
	rest = batch[:0]
	var t *target
	var previous *links.Delivery
	for _, d := range batch {
		if previous == nil || (f.waypoint == "" && (!bytes.Equal(d.To(), previous.To()) || d.Phase() != previous.Phase())) {
			t = nil
			if f.waypoint != "" || d.Phase() == address.PhaseDefault {
				t = f.sharedTarget(d)
			}
		}
		previous = d
		if t != nil {
			d.AwaitBroker()
		}
		switch {
		case t == nil, t.parked.Len() == 0 && t.interest.Address.Takes():
			rest = append(rest, d)
		case t.parked.Len() > 0:
			t.await(f, d)
		default:
			t.await(f, d)
			if t.interest.Address.Takes() { // a destination has appeared just before the wait began
				t.interest.GateChanged(nil)
			}
		}
	}
	return rest
}

// sharedTarget returns the shared target for the address of d, and creates it if necessary. It returns nil if there is none
// and the address does not lead to a broker.
func (f *forwarder) sharedTarget(d *links.Delivery) *target {
	c, k := f.of, key{to: cmp.Or(f.waypoint, string(d.To())), shared: true}
	t := c.targets[k]
	if t == nil {
		if !c.Routes.IsQueue(k.to) {
			return nil
		}
		t = c.newTarget(k)
		if !t.step(queueFound) {
			return nil
		}
		t.acquire()
	}
	t.usedAt = c.conn.Now
	return t
}

// ingress is the name of the address in the phase that clients send to.
func (t *target) ingress() address.Address {
	name := address.Parse(t.key.to, t.of.Routes.Self)
	return name.WithPhase('0' + t.of.Treatment(name).Ingress)
}

func (t *target) acquire() {
	c := t.of
	t.interest = forward.NewInterest(c.Table.AcquireAs(t.ingress(), c.Treatment), func() {
		c.conn.PostFunc(nil, t.gateChanged)
	})
}

// refresh acquires the address again if the table has replaced it after a change of the configuration. It reports whether
// the address still leads to a broker.
func (t *target) refresh() bool {
	if old := t.interest; t.of.Table.Find(t.ingress()) != old.Address {
		t.acquire()
		old.Close()
	}
	return t.of.Routes.IsQueue(t.key.to)
}

// await parks a message until the address has a destination.
func (t *target) await(from *forwarder, d *links.Delivery) {
	from.routed = true
	first := t.parked.Len() == 0
	t.parked.Add(from, d)
	if first {
		t.outage.End() // ends the wait of earlier messages, which have expired
		t.interest.Await()
		t.retryShared()
	}
}

// retryShared schedules a call of attempt after the retry interval, unless one is already scheduled.
func (t *target) retryShared() {
	if !t.outage.Pending() {
		t.outage.Retry(t.of.conn, qd.NoRoute("no broker is connected for %.256q", t.key.to), t.attempt)
	}
}

// resume forwards the parked messages if the address has a destination or no longer leads to a broker. It reports whether no
// message is left parked.
func (t *target) resume() bool {
	if t.parked.Len() == 0 {
		return true
	}
	isQueue := t.refresh()
	t.interest.Await()
	if isQueue && !t.interest.Address.Takes() {
		return false
	}
	if !t.of.conn.Opened() {
		t.discardResent()
	}
	t.outage.End()
	pending.Resume(&t.parked, func(f *forwarder, batch []*links.Delivery) {
		if f.waypoint == "" {
			f.Forwarder.Forward(f.link, batch)
		} else { // the link may have left its address
			t.interest.Address.Forward(f.link, batch)
		}
	})
	if !isQueue {
		t.end()
	}
	return true
}

// gateChanged is called when the address may have got or lost its destinations.
func (t *target) gateChanged() {
	if t.state != shared {
		return
	}
	if len(t.delayed.posts) > 0 && !t.interest.Address.Takes() {
		t.disconnect()
	}
	if t.resume() {
		t.of.review()
	}
}

// returned is the callback links.Watch.Returned. It parks a message that was forwarded and has found no destination, or
// releases it if its address no longer has a shared target.
func (f *forwarder) returned(d *links.Delivery) {
	if d.Phase() == address.PhaseFallback { // it starts again at the address itself, and other routers go by its phase
		d.Readdress(address.PhaseDefault)
	}
	c, t := f.of, f.sharedTarget(d)
	if t == nil {
		c.Table.Past.Drop(d, messaging.Released)
		return
	}
	t.await(f, d)
	if f.left {
		leftover.ChargeLink(c.User, f.link)
	}
	if c.closed != nil {
		c.User.Adopt(c, c.conn)
		c.wake()
	}
}

// endShared ends the shared targets that have no parked messages. While the connection is open, it keeps targets with
// delayed outcomes.
func (c *Links) endShared() {
	for _, t := range c.targets {
		if t.state != shared {
			continue
		}
		if !c.conn.Opened() {
			t.discardResent()
		}
		if t.parked.Len() == 0 && (len(t.delayed.posts) == 0 || !c.conn.Opened()) {
			t.end()
		}
	}
}
