package forward

import (
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/addressing/reserved"
)

// A JMS requester may create its temporary queue, send the request, and only then create the consumer. While the queue
// has no consumer, a vacancy stands in for one, so replies wait at the address. They are accepted at once, within the
// bounds of replies.go, because the requester's send returns only after the service has replied.

const (
	// earlyReplyCredit is what other routers get for such replies, beyond those that wait.
	earlyReplyCredit = 16
	// consumerWait is how long a service waits for the outcome of a reply that exceeds the bounds.
	consumerWait = int64(5 * time.Second)
)

// hasCreator reports whether the link that created the address is attached.
func (a *Address) hasCreator() bool {
	for r := range a.senders.all {
		if r.Info().Dynamic {
			return true
		}
	}
	return false
}

// awaitsConsumer reports whether the address is a temporary queue without a consumer.
func (a *Address) awaitsConsumer() bool { return a.replies != nil && a.vacancy() != nil }

// acceptsEarly reports whether it is, and is within its bounds.
func (a *Address) acceptsEarly() bool {
	if !a.awaitsConsumer() || a.memory().Short() {
		return false
	}
	return a.waits.count <= maxReplies && a.waits.bytes <= maxReplyBytes
}

// acceptEarly accepts a waiting reply, unless it is still arriving, or other addresses have a say in its outcome.
func acceptEarly(d *links.Delivery, by *transport.Conn) (accepted bool) {
	shared := d.Shares() > 0 || d.IsBranch()
	if shared || !d.Complete() || d.Left() < d.Len() {
		return false
	}
	d.Resolve(by, true, messaging.Accepted)
	return true
}

// sweepEarlyReplies accepts those that were still arriving when they began to wait, and fails those that cannot
// be accepted. Another router would only send a released one again.
func (a *Address) sweepEarlyReplies(now int64) {
	if !a.awaitsConsumer() {
		return
	}
	accepts := a.acceptsEarly()
	for q := range a.queues {
		a.dropIf(q, causeNoConsumer, func(d *links.Delivery) bool {
			kept := d.Settled() && d.Complete() || accepts && acceptEarly(d, nil)
			return !kept && now-d.Arrived >= consumerWait
		})
	}
}

// consumerCame ends the vacancy of a temporary queue, to which s has just been added.
func (a *Address) consumerCame(s *Destination) {
	a.removeVacancy()
	if s.wants == nil {
		return
	}
	for q := range a.queues {
		a.dropIf(q, causeNewFilter, everyDelivery)
	}
}

// closedToReceivers reports whether a is a reply address that ends with its last receiver. Only a temporary destination
// outlasts that, while the link that created it is attached. It is called under the lock of the address.
func (a *Address) closedToReceivers() bool {
	name, _ := address.ParseKey(a.Key)
	return reserved.IsReply(name) && !a.hasCreator()
}

// creatorLeft ends all waiting for the consumer of a temporary destination. It is called under no lock.
func (a *Address) creatorLeft() {
	a.endVacancy(func(*vacancy) bool { return a.closedToReceivers() })
	a.mu.Lock()
	defer a.mu.Unlock()
	a.senders.set(a.Gate(), nil)
}
