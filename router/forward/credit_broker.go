package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

// A broker is the part of a source that is an auto-link from a broker. A released message has a cost
// there: RabbitMQ drops it after 20 attempts. So a queue gets only the credit that receivers have
// given, here or at other routers, and nothing ahead.
//
// A broker reports no backlog. It is taken to have one unless it has left credit unused for a while.
// Such credit stays, so that an idle queue costs nothing, until a receiver leaves or drains.
type broker struct {
	busyUntil int64 // until when it counts as having a backlog although it has credit
}

const (
	// queueBacklog is what a queue that may have messages is taken to have.
	queueBacklog = 2000
	// queueDelay is how long a broker may take to use credit, besides the round trip.
	queueDelay = int64(200 * time.Millisecond)
	// queueReturnDelay is how long a message waits here, its receiver's credit having gone meanwhile,
	// before it is released for the queue's other consumers.
	queueReturnDelay = int64(2 * time.Second)
	// queuePriority is that of a message without a header.
	queuePriority = 4
)

// complete adds to an offer what a router would have reported.
func (q *broker) complete(o *links.Offer, now int64) {
	if o.Credit == 0 {
		q.expect(now, o.RTT)
	}
	o.Shared, o.Stored, o.Priority = true, true, queuePriority
	if !o.Paused && now < q.busyUntil {
		o.Available = queueBacklog
	}
}

func (q *broker) expect(now, rtt int64) { q.busyUntil = now + queueDelay + rtt }

// idleAt is when the source will count as empty; 0 for never.
func (s *source) idleAt() int64 {
	if s.broker == nil || s.Available == 0 || s.Credit == 0 {
		return 0
	}
	return s.broker.busyUntil
}

// creditFell tells the sources that stand for brokers that a receiver has left, or has given up credit.
func (c *remoteCredit) creditFell() {
	m := c.edgeCredit()
	for s := range m.sources(storing).All {
		s.surplus = s.Stored
		if s.surplus {
			m.touch(s.peer)
		}
	}
}

// fromBrokers tells whether all that waits for the address's destinations, here and at its sources,
// comes from brokers.
func (c *remoteCredit) fromBrokers() bool {
	m := c.edgeCredit()
	return m != nil && m.sums.stored > 0 && m.sums.wanted == 0 && m.sums.storedWaiting == int(c.waits.count)
}

// multicastDemand is how many messages more the fastest destination takes.
func (c *remoteCredit) multicastDemand() (n int) {
	if c.host.Gate() == links.GateOpen {
		for _, s := range c.dests.list {
			n = max(n, int(s.credit())-s.queue.len())
		}
	}
	return n
}

// fedByBroker reports whether messages come from an auto-link, here or at another router.
func (c *remoteCredit) fedByBroker() bool {
	return c.supplies() && c.supply.Stored() || c.edgeCredit() != nil && c.edges.sums.stored > 0
}

// wakeBrokers has the links from brokers ask for credit again, because multicastDemand has grown.
func (c *remoteCredit) wakeBrokers(by *transport.Conn) {
	for s := range c.edgeCredit().sources(storing).All {
		s.wake(by)
	}
}
