package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/addressing/reserved"
	"sluice/router/internal/forwarding/absence"
)

// This file holds replies at a temporary queue until its consumer attaches. A JMS requester may create its temporary queue,
// send the request, and only then create the consumer. While the queue has no consumer, a placeholder consumer (a
// destination without a link or credit) stands in, so replies wait at the address. The requester's send returns only after
// the service has replied, so the router accepts such replies at once, before it has delivered them, if they are small and
// it can afford to keep them (acceptEarly).
//
// The queue lasts as long as the link that created it, or a consumer, is attached. The methods of lockedAddress need the
// lock of the address held.

const (
	// earlyReplyCredit is the credit that other routers get for such replies, beyond the replies that are already queued.
	earlyReplyCredit = 16
	// maxEarlyReply is the size in bytes of the largest reply that is accepted early. A larger reply arrives from another
	// router on a link for streamed messages, and would keep that link from other messages.
	maxEarlyReply = 128 << 10
	// consumerWait is how long a reply that was not accepted early waits for the consumer, while its service waits for the
	// outcome.
	consumerWait = int64(5 * time.Second)
)

// hasCreator reports whether the link that created the address, with a dynamic terminus, is still attached.
func (a lockedAddress) hasCreator() bool {
	for r := range a.senders.all.entries {
		if r.Info().Dynamic {
			return true
		}
	}
	return false
}

// awaitsConsumer reports whether the address is a temporary queue without a consumer.
func (a lockedAddress) awaitsConsumer() bool { return a.replies != nil && a.placeholder() != nil }

// acceptEarly accepts d, a reply that has just been queued for a future consumer, if the queue can afford to keep it.
func (a lockedAddress) acceptEarly(d *links.Delivery, by *transport.Conn) {
	switch {
	case a.waits.count > maxReplies, a.waits.bytes > maxReplyBytes, a.memory().Short():
	case a.burdensSender(d) && !d.From().Peer().Router: // a router's connection may be using its quota for other senders
	case !d.Complete(), d.Largest() > maxEarlyReply:
	case d.Shares() > 0, d.IsBranch(), d.Left() < d.Len(): // its outcome also depends on other destinations or messages
	default:
		d.AcceptEarly(by)
	}
}

// burdensSender reports whether keeping d could take memory that is needed for other messages. The message stays charged to
// the connection on which it arrived, so that is the case if the connection holds more than a quarter of a client's
// basic quota (Pool.Share), or if the router is short of memory.
func (a lockedAddress) burdensSender(d *links.Delivery) bool {
	return a.memory().Short() || d.Holder().Held() > a.memory().Share()/4
}

// sweepEarlyReplies drops the replies that have waited too long for a consumer, and reports whether there were any. Their
// outcome is modified with delivery-failed, because another router would only send a released reply again. The limit is
// consumerWait if a service waits for the outcome, and absence.Long otherwise. A complete reply that is already settled is
// dropped only if it also burdens its sender.
func (a lockedAddress) sweepEarlyReplies(now int64) (dropped bool) {
	if !a.awaitsConsumer() {
		return false
	}
	overdue := func(d *links.Delivery) bool {
		waited := now - max(d.Arrived, a.placeholder().since)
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

// handleConsumerAttached removes the placeholder consumer of a temporary queue to which dest has just been added. If dest
// has a filter, the queued replies enter the address again, so that the filter is applied to them.
func (a lockedAddress) handleConsumerAttached(dest *Destination) {
	a.removePlaceholder()
	if dest.wants == nil {
		return
	}
	for q := range a.queues {
		a.dropIf(q, causeNewFilter, everyDelivery)
	}
}

// closedToReceivers reports whether a is a generated reply address that ends with its last receiver. Only a temporary
// destination outlasts that receiver, and only while the link that created it is attached.
func (a lockedAddress) closedToReceivers() bool {
	name, _ := address.ParseKey(a.Key)
	return reserved.Generated(name) && !a.hasCreator()
}

// handleCreatorDetached is called when the link that created a temporary destination has detached. It ends the wait for a
// consumer, and makes the senders ask again whether they get credit. The caller must not hold the lock of the address.
func (a *Address) handleCreatorDetached() {
	a.endPlaceholderIf(func(la lockedAddress, _ *placeholder) bool { return la.closedToReceivers() })
	la := a.lock()
	defer la.release()
	la.senders.tell(nil)
}
