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

// delayedReleases are outcomes of a multicast address. Its messages are not returned, so only the time tells
// whether the broker has released them, or a router that has lost it.
type delayedReleases struct {
	posts    []transport.Post
	since    int64 // when the first came, by clock.Now
	passTill int64 // until when releases are not delayed, so that these get through
}

// withholds is links.Watch.Withholds. A release while the address has a destination is the broker's own answer.
func (f *forwarder) withholds(d *links.Delivery, p *transport.Disposition) bool {
	t := f.sharedTarget(d)
	if t == nil {
		return false
	}
	a, r, now := t.interest.Address, &t.delayed, f.of.conn.Now
	if p.State.Kind != messaging.StateReleased || !a.Takes() || f.of.lost != nil {
		t.disconnect()
		return true
	}
	if a.Distribution != forward.Multicast || now < r.passTill {
		return false
	}
	if len(r.posts) == 0 {
		r.since = now
		t.interest.Await()
	}
	r.posts = append(r.posts, transport.Post{
		To: f.link.Session(), Settled: p.Settled, First: p.ID, Last: p.ID + amqp.DeliveryNumber(p.N-1), State: messaging.Released,
	})
	return true
}

// disconnect has the client's connection closed, after which its library sends the unsettled messages again.
func (t *target) disconnect() {
	if c := t.of; c.lost == nil {
		c.lost = amqp.Errorf(amqp.CondConnectionForced, "a message for %.256q has lost its broker", t.key.to)
		c.wake()
	}
}

// passReleases has the delayed outcomes judged again.
func (t *target) passReleases() {
	r, conn := &t.delayed, t.of.conn
	if len(r.posts) == 0 {
		return
	}
	for _, p := range r.posts {
		conn.Post(p)
	}
	r.posts, r.passTill = nil, conn.Now+int64(withdrawalTime)
	links.Kick(conn)
}
