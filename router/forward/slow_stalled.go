package forward

import (
	"sluice/amqp/transport"
	"sluice/router/internal/forwarding/leftover"
)

// StalledReceivers calls f for each receiver's link here that has stopped taking messages, with the bytes that wait for
// it. A link has stopped if its socket is full, or if a message that arrived before the given time still waits for it.
// What waits for filters counts for the connection whose filters take the most steps. Upstream is what else the
// address's senders have in memory, in their sessions. F is called under the lock of the address.
func (a *Address) StalledReceivers(before, upstream int64, f func(c *transport.Conn, bytes int64)) {
	la := a.lock()
	defer la.mu.Unlock()
	if c, bytes := la.backlog().stalledBy(before); c != nil {
		f(c, bytes+upstream)
		upstream = 0
	}
	common, commonOld := upstream, false
	for q := range la.waits.queues {
		bytes, old := q.backlog(before)
		common, commonOld = common+bytes, commonOld || old
	}
	for _, s := range la.dests.list {
		link := s.Link()
		if link == nil {
			continue
		}
		bytes, old := s.queue.backlog(before)
		if old || commonOld || link.Conn().Blocked.Load() {
			kept, _ := s.Kept()
			f(link.Conn(), bytes+common/int64(len(la.dests.list))+s.Outgoing()+kept)
		}
	}
}

// stalledBy returns the connection for whose filters messages wait that arrived before the given time, and the memory
// of the backlog; nil if there is none. B may be nil.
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

// StalledByFilters calls f for each connection whose filters keep messages from being published since before the given
// time, with the bytes of those. It is called under no lock.
func (t *Topics) StalledByFilters(before int64, f func(c *transport.Conn, bytes int64)) {
	for _, b := range t.allBacklogs() {
		if s := b.heaviest.Load(); s != nil && s.owner() != nil && b.since < before {
			f(s.owner(), b.queue.Bytes()+int64(b.queue.Len())*leftover.DeliveryBytes)
		}
	}
}

// backlog returns the memory of what waits in q, which may be nil, and whether some of that arrived before the given time.
func (q *queue) backlog(before int64) (bytes int64, old bool) {
	if q.len() == 0 {
		return 0, false
	}
	for entries := range q.entries.Levels() {
		for i := range entries {
			d := entries[i].d
			bytes += d.Content.Held() + int64(entries[i].left)*leftover.DeliveryBytes
			old = old || d.Arrived < before
		}
	}
	return bytes, old
}
