package forward

import "sluice/amqp/transport"

// StalledReceivers calls f for each receiver's link here that has stopped taking messages, with the bytes that wait for
// it. A link has stopped if its socket is full, or if a message that arrived before the given time still waits for it.
// Upstream is what else the address's senders have in memory, in their sessions. F is called under the lock of the address.
func (a *Address) StalledReceivers(before, upstream int64, f func(c *transport.Conn, bytes int64)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	common, commonOld := upstream, false
	for l := range a.waits.lanes {
		bytes, old := l.backlog(before)
		common, commonOld = common+bytes, commonOld || old
	}
	for _, s := range a.dests.list {
		link := s.Link()
		if link == nil {
			continue
		}
		bytes, old := s.lane.backlog(before)
		if old || commonOld || link.Conn().Blocked.Load() {
			kept, _ := s.Kept()
			f(link.Conn(), bytes+common/int64(len(a.dests.list))+s.Outgoing()+kept)
		}
	}
}

// backlog returns the memory of what waits in l, which may be nil, and whether some of that arrived before the given time.
func (l *lane) backlog(before int64) (bytes int64, old bool) {
	if l.len() == 0 {
		return 0, false
	}
	for entries := range l.queue.Levels() {
		for i := range entries {
			d := entries[i].d
			bytes += d.Content.Held() + int64(entries[i].left)*deliveryBytes
			old = old || d.Arrived < before
		}
	}
	return bytes, old
}
