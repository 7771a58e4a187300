package ondemand

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
)

// withdrawalTime is how long it may take to hear that another router has lost the last receiver of an address.
const withdrawalTime = time.Second

// delayedOutcomes are those of which only time tells whether a receiver has given them, or a router that has lost it: any
// for a multicast address, and the failures that an older router may have reported.
type delayedOutcomes struct {
	posts    []transport.Post
	since    int64 // when the first came, by clock.Now
	passTill int64 // until when outcomes are not delayed, so that these get through
}

// withholds is links.Watch.Withholds. A receiver's own answer goes to the client, which would get it again for a resent message.
func (f *forwarder) withholds(d *links.Delivery, p *transport.Disposition, lost bool) bool {
	t := f.sharedTarget(d)
	if t == nil || !f.of.conn.Quirks().JMS {
		return false
	}
	r, now := &t.delayed, f.of.conn.Now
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

// mayHideLoss reports whether such an outcome has to be delayed.
func (t *target) mayHideLoss(outcome messaging.StateKind) bool {
	return t.interest.Address.Distribution == forward.Multicast ||
		outcome == messaging.StateModified && t.of.Routes.HasOlderRouters(t.ingress().Text)
}

// disconnect has the client's connection closed, after which its library sends the unsettled messages again.
func (t *target) disconnect() {
	if c := t.of; c.lost == nil {
		c.lost = amqp.Errorf(amqp.CondConnectionForced, "a message for %.256q has lost its broker", t.key.to)
		c.wake()
	}
}

// passDelayed has the delayed outcomes judged again.
func (t *target) passDelayed() {
	r, conn := &t.delayed, t.of.conn
	if len(r.posts) == 0 {
		return
	}
	for _, p := range r.posts {
		conn.Post(p)
	}
	r.posts, r.passTill = nil, conn.Now+int64(withdrawalTime)
	conn.Wake(nil)
}
