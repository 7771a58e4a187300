package forward

import (
	"sluice/amqp/transport"
	"sluice/router/forward/leftover"
)

// When the router runs short of memory, the cause is often a receiver that has stopped, although the waiting messages are
// charged to their senders. This file attributes that memory to the connections of the receivers, so that package live can
// name or close the connection that is responsible. Times are by clock.Now.

// StalledReceivers calls f for each local outgoing link that has stopped taking messages, with its connection and the bytes
// that wait for it. A link has stopped if its socket is full, or if a message that arrived before the given time still waits
// for it. Queues that all destinations share are divided evenly among them. Messages that wait for filters are attributed to
// the connection whose filters take the most steps.
//
// upstream is the number of further bytes that the address's senders have buffered in their sessions. f is called under the
// lock of the address.
func (a *Address) StalledReceivers(before, upstream int64, f func(c *transport.Conn, bytes int64)) {
	la := a.lock()
	defer la.release()
	if c, bytes := la.backlog().stalledBy(before); c != nil {
		f(c, bytes+upstream)
		upstream = 0
	}
	common := upstream
	commonOld := false
	for q := range la.waits.queues {
		bytes, old := q.backlog(before)
		common = common + bytes
		commonOld = commonOld || old
	}
	for _, dest := range la.dests.list {
		link := dest.Link()
		if link == nil {
			continue
		}
		bytes, old := dest.queue.backlog(before)
		if old || commonOld || link.Conn().Blocked.Load() {
			kept, _ := dest.Kept()
			f(link.Conn(), bytes+common/int64(len(la.dests.list))+dest.Outgoing()+kept)
		}
	}
}

// stalledBy returns the connection whose filters delay the backlog, and the memory of the backlog, if it holds a message
// that arrived before the given time. Otherwise, or if no such connection is known, it returns nil. b may be nil. It is
// called under the lock of the address.
func (b *filterBacklog) stalledBy(before int64) (c *transport.Conn, bytes int64) {
	if b.len() == 0 {
		return nil, 0
	}
	bytes, old := b.queue.backlog(before)
	claimedBytes, claimedOld := b.claimed.backlog(before)
	if s := b.measuredCulprit(); s != nil && (old || claimedOld) {
		return s.owner(), bytes + claimedBytes
	}
	return nil, 0
}

// StalledByFilters calls f for each connection whose filters have kept messages from being published since before the given
// time, with the memory of those messages in bytes. It is called under no lock.
func (t *Topics) StalledByFilters(before int64, f func(c *transport.Conn, bytes int64)) {
	for _, b := range t.allBacklogs() {
		if s := b.heaviest.Load(); s != nil && s.owner() != nil && b.since < before {
			f(s.owner(), b.queue.Bytes()+int64(b.queue.Len())*leftover.DeliveryBytes)
		}
	}
}

// backlog returns the memory of the messages in q, in bytes, and reports whether any of them arrived before the given time.
// q may be nil.
func (q *queue) backlog(before int64) (bytes int64, old bool) {
	for e := range q.all {
		bytes += e.d.Content.Held() + int64(e.left)*leftover.DeliveryBytes
		old = old || e.d.Arrived < before
	}
	return bytes, old
}
