package ondemand

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/broker/relay"
	"sluice/router/forward"
	"sluice/router/forward/pending"
	"sluice/router/wire/qd"
)

// While a broker is unavailable, the messages of a JMS client stay parked, and their link is retried (package outage).
//
// The client is blocked in the send of a persistent message, and sends that message again after a reconnect. So when the
// wait has expired, the router discards such a message and closes the connection. The client keeps no copy of a
// non-persistent message, which therefore goes on waiting. It still uses the link's credit, which limits how much more the
// client can send.

// orphanTimeout is how long messages wait for a broker after their client has gone.
const orphanTimeout = 10 * time.Minute

// temporary reports whether a later attempt may succeed where a link was refused with err.
func temporary(err *amqp.Error) bool {
	switch err.Condition {
	case qd.CondNoRoute, relay.CondLost, amqp.CondDetachForced, amqp.CondConnectionForced:
		return true
	}
	return false
}

// awaitsBroker reports whether the parked messages stay parked after the link was refused with why. Messages of a
// transaction do not; they fail its commit instead.
func (t *target) awaitsBroker(why *amqp.Error) bool {
	return temporary(why) && t.parked.Len() > 0 && t.key.coordinator == nil && t.of.conn.Quirks().JMS
}

// retryLater keeps the messages parked until the next attempt.
func (t *target) retryLater(why *amqp.Error) {
	if !t.outage.Begun() {
		t.of.Refused(t.wanted, why)
	}
	t.unlink()
	if t.step(postponed) {
		t.outage.Retry(t.of.conn, why, t.attempt)
	}
}

// attempt is called by the retry timer, and tries again to reach the broker. First it disconnects a JMS client that has
// waited too long in a send, and drops the messages of a client that has been gone for orphanTimeout.
func (t *target) attempt() {
	c := t.of
	reconnects := c.conn.Opened() && c.conn.Quirks().JMS
	if reconnects && t.outage.Expired() && t.discardResent() {
		t.outage.Disconnect(c.conn)
	}
	if c.targets[t.key] != t { // the target has been abandoned, or has ended with the connection
		return
	}
	if !c.conn.Opened() {
		t.discardResent()
		if time.Duration(c.conn.Now-c.closedAt) >= orphanTimeout {
			t.giveUp("no broker has connected within " + orphanTimeout.String() + " after their sender left")
		}
	}
	switch {
	case t.state == shared:
		if !t.resume() {
			t.retryShared()
		}
	case t.parked.Len() == 0:
		t.end()
	default:
		t.ask()
	}
	c.review()
}

// discardResent discards the parked messages that the client sends again on its next connection, and reports whether there
// were any. Their released outcomes are posted to the connection, so the client does not see them if the caller closes the
// connection at once.
func (t *target) discardResent() (found bool) {
	pending.Resume(&t.parked, func(f *forwarder, batch []*links.Delivery) {
		for _, d := range links.SplitRuns(slices.Clone(batch)) {
			if !resent(d) {
				t.parked.Add(f, d)
				continue
			}
			found = true
			f.link.Drop(d, messaging.Released)
		}
	})
	return found
}

// resent reports whether the client waits for the outcome of d, or did until its connection failed.
func resent(d *links.Delivery) bool {
	return d.Durable() && d.SenderResends()
}

// giveUp drops the parked messages of a client that has gone. They are counted and logged as lost, because no sender is left
// to receive their outcomes.
func (t *target) giveUp(why string) {
	n := t.parked.Len()
	if n == 0 {
		return
	}
	pending.Resume(&t.parked, func(f *forwarder, batch []*links.Delivery) {
		for _, d := range batch {
			f.link.Drop(d, messaging.Released)
		}
	})
	t.of.Table.Past.CountDropped(forward.DropNoDestination, n)
	t.of.Lost(t.key.to, n, why)
}

// Abandon implements leftover.Orphan. It drops the messages that still wait for a broker when the router stops.
func (c *Links) Abandon() {
	for _, t := range c.targets {
		if (t.state == finding && t.outage.Begun()) || t.state == shared {
			t.discardResent()
			t.giveUp("the router has stopped before their broker connected")
			t.end()
		}
	}
	c.review()
}
