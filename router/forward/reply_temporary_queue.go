package forward

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/forward/rules"
)

// This file holds replies at a temporary queue until their consumer attaches. A JMS requester may create its temporary queue,
// send the request, and only then create the consumer, which may select its own reply among those of other threads. While the
// queue has no consumer without a filter, a placeholder consumer (a destination without a link, credit or filter) stands in
// for the future ones. So a reply that no consumer selects waits at the address, in a queue where it blocks no other reply.
// The requester's send returns only after the service has replied, so the router accepts such replies at once, before it has
// delivered them, if they are small and it can afford to keep them (acceptEarly).
//
// When a consumer with a filter attaches, the waiting replies pass through the filters again, in the filter backlog. That
// keeps them in order, and charges the work to the consumer's connection.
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

// awaitsConsumer reports whether the address is a temporary queue that has no consumer, or only consumers with filters.
func (a lockedAddress) awaitsConsumer() bool { return a.replies != nil && a.placeholder() != nil }

// unclaimed reports whether the replies in q wait for a future consumer, because no attached consumer may take them.
func (a lockedAddress) unclaimed(q *queue) bool {
	claims := func(dest *Destination) bool { return !dest.vacant() && q.may(dest) }
	return a.awaitsConsumer() && !q.awaitsFilters() && !slices.ContainsFunc(a.dests.list, claims)
}

// countPassedOver returns the number of replies that wait although the temporary queue has consumers, because these do not
// select them.
func (a lockedAddress) countPassedOver() (n int) {
	if !a.awaitsConsumer() || len(a.dests.list) == 1 {
		return 0
	}
	for q := range a.queues {
		if a.unclaimed(q) {
			n += q.len()
		}
	}
	return n
}

// acceptEarly accepts d, a reply that has just been queued for a future consumer, if the queue can afford to keep it.
func (a lockedAddress) acceptEarly(d *links.Delivery, by *transport.Conn) {
	switch {
	case a.memory().Short():
	case a.burdensSender(d) && !d.From().Peer().Router: // a router's connection may be using its quota for other senders
	case !d.Complete(), d.Largest() > maxEarlyReply:
	case d.Shares() > 0, d.IsBranch(), d.Remaining() < d.Len(): // its outcome also depends on other destinations or messages
	default:
		if !d.AcceptedEarly() {
			a.displaceAbandoned(now(by))
		}
		if !a.hasTooManyReplies() {
			d.KeepReply(by)
		}
	}
}

// hasTooManyReplies reports whether more replies wait than a temporary queue keeps.
func (a lockedAddress) hasTooManyReplies() bool {
	return a.waits.count > maxReplies || a.waits.bytes > maxReplyBytes
}

// displaceAbandoned drops old replies until the queue is within its limits. If consumers select their replies, nobody ever
// collects the reply to a request that has timed out, and such replies would fill a long-lived queue for good.
func (a lockedAddress) displaceAbandoned(now int64) {
	if a.replies.filtersAdded == 0 || !a.hasTooManyReplies() {
		return
	}
	displaced := func(d *links.Delivery) bool {
		return a.hasTooManyReplies() && d.AcceptedEarly() && now-d.Arrived >= int64(rules.LongWait)
	}
	for q := range a.queues {
		if a.unclaimed(q) {
			a.dropIf(q, causeNoConsumer, displaced)
		}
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
// consumerWait if a service waits for the outcome, and rules.LongWait otherwise. A complete reply that is already settled is
// dropped only if it also burdens its sender. While there are consumers, a reply beyond the limits of acceptEarly must not
// keep the credit that its service needs for their replies, so it is dropped even if it is settled.
func (a lockedAddress) sweepEarlyReplies(now int64) (dropped bool) {
	if !a.awaitsConsumer() {
		return false
	}
	hasConsumers := len(a.dests.list) > 1
	overdue := func(d *links.Delivery) bool {
		waited := now - max(d.Arrived, a.placeholder().since)
		switch {
		case !d.Complete():
		case hasConsumers && d.BlocksService() && !d.AcceptedEarly():
			return waited >= unreadPatience
		case hasConsumers && d.Presettled() && !d.AcceptedEarly():
			return waited >= int64(rules.LongWait)
		case d.Settled():
			return waited >= int64(rules.LongWait) && a.burdensSender(d)
		case d.Unchecked(), d.Presettled(): // no service waits for its outcome
			return waited >= int64(rules.LongWait)
		}
		return waited >= consumerWait
	}
	for q := range a.queues {
		if a.unclaimed(q) {
			dropped = a.dropIf(q, causeNoConsumer, overdue) > 0 || dropped
		}
	}
	return dropped
}

// handleConsumerAttached is called when dest has been added to a reply address. A consumer without a filter takes every
// reply, and so replaces the placeholder.
func (a lockedAddress) handleConsumerAttached(dest *Destination, by *transport.Conn) {
	switch {
	case dest.wants != nil:
		a.replies.filtersAdded++
		a.filterAgain(by)
	case a.awaitsConsumer():
		a.removePlaceholder()
	}
}

// handleConsumerLeaving is called before dest is removed from a reply address. At a temporary queue, it makes the replies
// that dest has not taken wait for the next consumer.
func (a lockedAddress) handleConsumerLeaving(dest *Destination, by *transport.Conn) {
	takesAll := func(other *Destination) bool { return other != dest && other.wants == nil }
	if v := a.placeholder(); v != nil {
		for q := range a.queues {
			if q.may(dest) {
				v.since = now(by) // these replies begin to wait for a consumer only now
			}
		}
	} else if !slices.ContainsFunc(a.dests.list, takesAll) && a.hasCreator() {
		a.addPlaceholder(by)
	}
}

// filterAgain moves the queued replies of a temporary queue to the filter backlog, ahead of the newer replies there.
func (a lockedAddress) filterAgain(by *transport.Conn) {
	if a.replies == nil || a.waits.count == 0 || a.dests.selection == nil || a.evaluator() == nil || !a.hasCreator() {
		return
	}
	b := a.ensureBacklog(a.evaluator())
	for _, q := range slices.Collect(a.queues) {
		a.remote.noteReturned(q, q.len()) // they count as arrivals again when they leave the backlog
		b.takeBack(q, by)
	}
	if !b.scheduled {
		b.schedule()
	}
}

// missesConsumer reports whether a consumer with a filter has attached to a reply address since the snapshot of e was taken.
// The results must not be used then, because that consumer may be waiting for one of the replies.
func (e *evaluation) missesConsumer(a lockedAddress) bool {
	return a.replies != nil && e.hasFilters() && e.filtersAdded != a.replies.filtersAdded
}

// closedToReceivers reports whether a is a generated reply address that ends with its last receiver. Only a temporary
// destination outlasts that receiver, and only while the link that created it is attached.
func (a lockedAddress) closedToReceivers() bool {
	name, _ := address.ParseKey(a.Key)
	return reserved.Generated(name) && !a.hasCreator()
}

// isTemporaryTopic reports whether a is a temporary topic whose creator is still attached.
func (a lockedAddress) isTemporaryTopic() bool {
	name, _ := address.ParseKey(a.Key)
	return a.multicasts() && reserved.Generated(name) && a.hasCreator()
}

// handleCreatorDetached is called when the link that created a temporary destination has detached. It ends the wait for a
// consumer, and makes the senders ask again whether they get credit. The caller must not hold the lock of the address.
func (a *Address) handleCreatorDetached() {
	a.endPlaceholderIf(func(la lockedAddress, _ *placeholder) bool { return la.closedToReceivers() })
	la := a.lock()
	defer la.release()
	la.senders.tell(nil)
}
