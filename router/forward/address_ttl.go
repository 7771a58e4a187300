package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// An address with Treatment.TTL gives a time to live to the messages that have none. The remaining time then travels to other routers
// like that of an absolute-expiry-time, and a receiver gets the message as it was sent.

// limitLifetimes applies the TTL to a batch that enters the address. It turns the shares of a named subscription into jobs for that. Other
// shares belong to a topic, which has applied its own. A stored job keeps the lifetime with which it was accepted.
func (a lockedAddress) limitLifetimes(batch []*links.Delivery, by *transport.Conn) {
	for i, d := range batch {
		if d.Deadline != 0 || d.Job().IsStored() || (d.Shares() > 0 && a.named() == nil) {
			continue
		}
		batch[i] = a.unshare(d, by)
		batch[i].LimitLifetime(a.TTL, now(by))
	}
}

// SetHasTTL says whether any section of the configuration has a TTL, so that publishers have to look for that of their topic.
func (t *Topics) SetHasTTL(has bool) { t.hasTTL.Store(has) }

// limitLifetimes applies the TTL of the current topic to messages that are about to be published.
func (p *batchRouter) limitLifetimes(t *Topics, batch []*links.Delivery) {
	if !t.hasTTL.Load() {
		return
	}
	if ttl := t.Treatment(topicAddress(p.name)).TTL; ttl > 0 {
		for _, d := range batch {
			d.LimitLifetime(ttl, d.Arrived)
		}
	}
}
