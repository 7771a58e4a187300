package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

// A broker is the extra state of a source that is an auto-link from a broker. A source is an incoming link whose credit
// follows that of the address's destinations (credit_source.go). Releasing a message has a cost at a broker: RabbitMQ drops
// it after 20 attempts. So a broker's queue gets only the credit that receivers have given, here or at other routers, and no
// prefetch. The exception is a link whose messages go on to other addresses, whose credit is unknown (source.update).
//
// A broker does not report its backlog. It is assumed to have a backlog unless it has left credit unused for a while. The
// link keeps such credit until a receiver leaves or drains, so that an idle queue costs nothing.
//
// A source is Stored if its messages are at a broker: it is either such an auto-link, or a link from a router that reports
// a broker's backlog. Everything in this file runs under the lock of the address.
type broker struct {
	busyUntil int64 // until when the broker is assumed to have a backlog, even if it has unused credit
}

const (
	// assumedBrokerBacklog is the number of messages that is assumed for a broker's queue that may not be empty.
	assumedBrokerBacklog = 2000
	// brokerResponseTime is how long a broker may take to use credit, in addition to the round trip.
	brokerResponseTime = int64(200 * time.Millisecond)
	// brokerReturnDelay is how long a broker's message waits here, if the credit for which it was fetched has gone, before
	// it is released for the other consumers of the queue.
	brokerReturnDelay = int64(2 * time.Second)
	// brokerPriority is the priority assumed for a broker's backlog. It is that of a message without a header.
	brokerPriority = 4
)

// completeOffer fills in the fields of an offer that a router would have reported, and that a broker does not.
func (q *broker) completeOffer(o *links.Offer, now int64) {
	if o.Credit == 0 {
		q.extendBusy(now, o.RTT)
	}
	o.Shared = true
	o.Stored = true
	o.Priority = brokerPriority
	if !o.Paused && now < q.busyUntil {
		o.Available = assumedBrokerBacklog
	}
}

// extendBusy assumes a backlog for as long as the broker may take to use credit that it gets now.
func (q *broker) extendBusy(now, rtt int64) { q.busyUntil = now + brokerResponseTime + rtt }

// idleAt returns when the broker's queue will count as empty because its credit has stayed unused. It returns 0 if the
// source is not a broker, has no credit, or counts as empty already.
func (s *source) idleAt() int64 {
	if s.broker == nil || s.Available == 0 || s.Credit == 0 {
		return 0
	}
	return s.broker.busyUntil
}

// creditFell is called when a receiver has left or has given up credit. It marks the Stored sources as possibly having more
// credit than the receivers, so that their links reclaim any excess.
func (c *remoteCredit) creditFell() {
	m := c.edgeCredit()
	for s := range m.sources(storing).All {
		s.surplus = s.Stored
		if s.surplus {
			m.touch(s.peer)
		}
	}
}

// fromBrokers reports whether the address has a Stored source, and all messages that are queued here or reported by sources
// come from brokers.
func (c *remoteCredit) fromBrokers() bool {
	m := c.edgeCredit()
	return m != nil && m.sums.stored > 0 && m.sums.wanted == 0 && m.sums.storedWaiting == int(c.waits.count)
}

// multicastDemand returns how many more messages the destination with the most spare credit can take, beyond those that are
// queued for it. It returns 0 unless the address's credit gate is open, that is, unless its senders may get credit.
func (c *remoteCredit) multicastDemand() (n int) {
	if c.host.Gate() == links.GateOpen {
		for _, dest := range c.dests.list {
			n = max(n, int(dest.credit())-dest.queue.len())
		}
	}
	return n
}

// fedByBroker reports whether the address gets messages from a broker: through a Stored source, or through interior routers
// that all report a broker's backlog.
func (c *remoteCredit) fedByBroker() bool {
	return (c.supplies() && c.supply.Stored()) || (c.edgeCredit() != nil && c.edges.sums.stored > 0)
}

// wakeBrokers makes the links of the Stored sources ask for their window again. It is called when multicastDemand has
// grown.
func (c *remoteCredit) wakeBrokers(by *transport.Conn) {
	for s := range c.edgeCredit().sources(storing).All {
		s.wake(by)
	}
}
