package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/addressing/reserved"
	"sluice/router/internal/forwarding/absence"
)

// A JMS requester may create its temporary queue, send the request, and only then create the consumer. While the queue
// has no consumer, a vacancy stands in for one, so replies wait at the address. They are accepted at once, within the
// bounds of replies.go, because the requester's send returns only after the service has replied.

const (
	// earlyReplyCredit is what other routers get for such replies, beyond those that wait.
	earlyReplyCredit = 16
	// maxEarlyReply is the largest that is accepted. A larger one comes on a stream link, and would keep it from others.
	maxEarlyReply = 128 << 10
	// consumerWait is how long a service waits for the outcome of a reply that exceeds the bounds.
	consumerWait = int64(5 * time.Second)
)

// hasCreator reports whether the link that created the address is attached.
func (a lockedAddress) hasCreator() bool {
	for r := range a.senders.all {
		if r.Info().Dynamic {
			return true
		}
	}
	return false
}

// awaitsConsumer reports whether the address is a temporary queue without a consumer.
func (a lockedAddress) awaitsConsumer() bool { return a.replies != nil && a.vacancy() != nil }

// acceptEarly accepts a reply that has begun to wait for a consumer, if the queue can keep it.
func (a lockedAddress) acceptEarly(d *links.Delivery, by *transport.Conn) {
	switch {
	case a.waits.count > maxReplies, a.waits.bytes > maxReplyBytes, a.memory().Short():
	case a.burdensSender(d) && !d.From().Peer().Router: // whose connection may be busy for others
	case !d.Complete(), d.Largest() > maxEarlyReply:
	case d.Shares() > 0, d.IsBranch(), d.Left() < d.Len(): // others have a say in its outcome
	default:
		d.AcceptEarly(by)
	}
}

// burdensSender reports whether the connection of d, to which it stays charged, needs its quota for other messages.
func (a lockedAddress) burdensSender(d *links.Delivery) bool {
	return a.memory().Short() || d.Holder().Held() > a.memory().Share()/4
}

// sweepEarlyReplies fails the replies that have waited too long for a consumer, and reports whether there were any.
// Another router would only send a released one again.
func (a lockedAddress) sweepEarlyReplies(now int64) (dropped bool) {
	if !a.awaitsConsumer() {
		return false
	}
	overdue := func(d *links.Delivery) bool {
		waited := now - max(d.Arrived, a.vacancy().since)
		switch {
		case !d.Complete():
		case d.Settled():
			return waited >= int64(absence.Long) && a.burdensSender(d)
		case d.Unchecked(), d.Presettled(): // no service waits for its outcome
			return waited >= int64(absence.Long)
		}
		return waited >= consumerWait
	}
	for q := range a.queues {
		dropped = a.dropIf(q, causeNoConsumer, overdue) > 0 || dropped
	}
	return dropped
}

// consumerCame ends the vacancy of a temporary queue, to which s has just been added.
func (a lockedAddress) consumerCame(s *Destination) {
	a.removeVacancy()
	if s.wants == nil {
		return
	}
	for q := range a.queues {
		a.dropIf(q, causeNewFilter, everyDelivery)
	}
}

// closedToReceivers reports whether a is a reply address that ends with its last receiver. Only a temporary destination
// outlasts that, while the link that created it is attached.
func (a lockedAddress) closedToReceivers() bool {
	name, _ := address.ParseKey(a.Key)
	return reserved.Generated(name) && !a.hasCreator()
}

// creatorLeft ends all waiting for the consumer of a temporary destination. It is called under no lock.
func (a *Address) creatorLeft() {
	a.endVacancy(func(la lockedAddress, _ *vacancy) bool { return la.closedToReceivers() })
	la := a.lock()
	defer la.mu.Unlock()
	la.senders.tell(nil)
}
