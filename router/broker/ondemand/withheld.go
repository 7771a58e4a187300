package ondemand

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
)

// withdrawalTime is how long this router may take to learn that another router has lost the last receiver of an address.
const withdrawalTime = time.Second

// delayedOutcomes holds outcomes that may come either from a receiver or from a router that has lost the receiver. These are
// any outcome that withholds sees for a multicast address, and modified outcomes that Qpid Dispatch may have reported.
// They wait for withdrawalTime, to see whether the address loses its destinations.
type delayedOutcomes struct {
	posts    []transport.Post
	since    int64 // when the first of posts came, by clock.Now
	passTill int64 // no outcome is delayed before this time, so that passDelayed's posts get through
}

// withholds is the callback links.Watch.Withholds. It reports whether the outcome of a released or failed message is kept
// from a JMS client. If the broker was lost, it has the client disconnected; if that is uncertain, it delays the outcome. An
// outcome that the receiver itself has given goes to the client, which would only get it again if it resent the message.
func (f *forwarder) withholds(d *links.Delivery, p *transport.Disposition, lost bool) bool {
	t := f.sharedTarget(d)
	if t == nil || !f.of.conn.Quirks().JMS {
		return false
	}
	r := &t.delayed
	now := f.of.conn.Now
	if lost || !t.interest.Address.Takes() || f.of.lost != nil {
		t.disconnect()
		return true
	}
	if now < r.passTill || !t.mayHideLoss(p.State.Kind) {
		return false
	}
	if len(r.posts) == 0 {
		r.since = now
		t.interest.Await()
	}
	r.posts = append(r.posts, transport.Post{
		To: f.link.Session(), Settled: p.Settled, First: p.ID, Last: p.ID + amqp.DeliveryNumber(p.N-1), State: p.State.Clone(),
	})
	return true
}

// mayHideLoss reports whether an outcome of this kind may be due to a lost receiver, and so has to be delayed.
func (t *target) mayHideLoss(outcome messaging.StateKind) bool {
	return t.interest.Address.Distribution == forward.Multicast ||
		(outcome == messaging.StateModified && t.of.Routes.HasSilentRouters(t.ingress().Text))
}

// disconnect schedules the close of the client's connection, after which the client's library sends the unsettled messages
// again.
func (t *target) disconnect() {
	if c := t.of; c.lost == nil {
		c.lost = amqp.Errorf(amqp.CondConnectionForced, "a message for %.256q has lost its broker", t.key.to)
		c.wake()
	}
}

// passDelayed posts the delayed outcomes to their sessions again. They then reach the client, unless withholds finds that
// the broker has been lost meanwhile.
func (t *target) passDelayed() {
	r := &t.delayed
	conn := t.of.conn
	if len(r.posts) == 0 {
		return
	}
	for _, p := range r.posts {
		conn.Post(p)
	}
	r.posts = nil
	r.passTill = conn.Now + int64(withdrawalTime)
	conn.Wake(nil)
}
