package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// The rules for messages that wait at an address: priority, ttl and abort.

// allLanes goes through the lanes whose messages may be dropped: the one in which the latest wait for filters, and
// then those of lanes.
func (a *Address) allLanes(yield func(*lane) bool) {
	if b := a.backlog(); b == nil || b.lane.len() == 0 || yield(&b.lane) {
		a.lanes(yield)
	}
}

// lanes goes through the lanes in which something waits for a destination.
func (a *Address) lanes(yield func(*lane) bool) {
	if a.waits.count == 0 {
		return
	}
	for l := range a.waits.lanes {
		if l.count > 0 && !yield(l) {
			return
		}
	}
	for _, s := range a.dests.withOwnLanes() {
		if s.lane.len() > 0 && !yield(s.lane) {
			return
		}
	}
}

// priorityOf is the priority with which d waits. A published message keeps its own, since its shares
// may be at addresses with different rules.
func (a *Address) priorityOf(d *links.Delivery) uint8 {
	if a.Priority >= 0 && d.Shares() > 0 && a.subscriber() != nil {
		return uint8(a.Priority)
	}
	return d.Priority
}

// wait puts an entry behind the others of its priority.
func (a *Address) wait(l *lane, e entry, by *transport.Conn) {
	if e.d.Aborted() && !l.awaitsFilters() { // on its way from the twin, where Withdraw did not find it
		a.remote.gaveBack(l, 1)
		a.dropLocked(e, causeAborted, by)
		return
	}
	a.waits.push(l, e, a.priorityOf(e.d), a.memory(), a.remote)
	a.watermark(nil)
}

// putBack returns entries of one priority that were bound and not sent, in their order.
func (a *Address) putBack(l *lane, back []entry) {
	for _, e := range back {
		if e.kind == ownedEntry {
			e.d.AssignTo(a, a.came, a.Priority)
			e.d.Compact()
		}
		a.senders.streamed = a.senders.streamed || !e.d.Complete()
	}
	a.activate()
	a.waits.putBack(l, back, a.priorityOf(back[0].d), a.remote)
}

// requeue puts entries back into their lanes, unless they have become useless. Withdraw has not been called
// for one that was aborted while it was bound.
func (a *Address) requeue(back []entry, laneOf func(*links.Delivery) *lane, by *transport.Conn) {
	back = slices.DeleteFunc(back, func(e entry) bool { return a.dropUseless(e, by) })
	for len(back) > 0 { // from the end, in runs of one lane and priority
		i := len(back) - 1
		l, p := laneOf(back[i].d), a.priorityOf(back[i].d)
		for i > 0 && a.priorityOf(back[i-1].d) == p && laneOf(back[i-1].d) == l {
			i--
		}
		if l.router != nil {
			a.useRemote().lend(by) // it may have been forgotten meanwhile
		}
		a.putBack(l, back[i:])
		back = back[:i]
	}
}

// dropUseless drops an entry that is in no queue if it was aborted, or if its time has run out.
func (a *Address) dropUseless(e entry, by *transport.Conn) bool {
	why, is := useless(e.d, by)
	if is {
		a.dropLocked(e, why, by)
	}
	return is
}

// dropIf takes the entries out of l that are meant, and has them dropped when the address is unlocked. It
// returns the number of their messages.
func (a *Address) dropIf(l *lane, why cause, meant func(*links.Delivery) bool) (n int) {
	l.queue.Remove(func(e *entry) bool {
		if !meant(e.d) {
			return false
		}
		if a.waits.left(l, e, a.remote); l.awaitsFilters() {
			a.backlog().drop(*e, why, nil)
		} else {
			a.waits.dropLater(*e, why)
		}
		n += int(e.left)
		return true
	})
	if a.remote.gaveBack(l, n); n > 0 && l.awaitsFilters() {
		a.backlog().afterDrops(nil)
	}
	return n
}

func everyDelivery(*links.Delivery) bool { return true }

// expire drops what has run out of time.
func (a *Address) expire(now int64) {
	a.waits.shrink()
	if a.waits.count > 0 {
		a.multicast.countExpired(a, now)
	}
	for l := range a.allLanes {
		a.dropIf(l, causeExpired, func(d *links.Delivery) bool { return d.Expires(now) })
	}
}

// Grew implements links.Address: what waits counts as far as it has arrived.
func (a *Address) Grew(d *links.Delivery, n int64, by *transport.Conn) {
	a.mu.Lock()
	if to := d.At(); to != links.Address(a) { // it has moved meanwhile
		a.mu.Unlock()
		to.Grew(d, n, by)
		return
	}
	if d.Grow(n) {
		a.waits.bytes += n
	} else if d.Shares() > 0 {
		a.waits.fanOut.streams.bytes.Add(n)
	}
	a.watermark(by)
	a.mu.Unlock()
}

// Withdraw implements links.Address: an aborted delivery does not wait.
func (a *Address) Withdraw(d *links.Delivery, by *transport.Conn) {
	a.mu.Lock()
	if to := d.At(); to != links.Address(a) {
		a.mu.Unlock()
		to.Withdraw(d, by)
		return
	}
	for l := range a.allLanes {
		if l.streams > 0 || d.Waits() && (l.Origin == d.Origin || l.awaitsFilters()) {
			a.dropIf(l, causeAborted, func(other *links.Delivery) bool { return other == d })
		}
	}
	a.watermark(by)
	a.unlock(by)
}
