package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// waiting is what waits at an address. Every change of a lane goes through this file, which keeps the
// totals.
type waiting struct {
	plain  lane       // what entered the network here and may go to all destinations
	others []*lane    // by provenance; those of a multicast address are at its destinations
	edges  *edgeLanes // more of them; nil unless several edge connections send, or one has a request
	count  int32      // messages in all lanes but those of the filter backlog

	// What counts towards the marks. A delivery counts once, however many lanes have a share of it.
	messages int32
	bytes    int64

	pinned   *buffers.Chunk // what deliveries that wait may be in without a copy
	dropping *[]dropping    // for unlock; nil if there are none
}

// A sharedWeight is what a delivery counts that has entries in several lanes.
type sharedWeight struct {
	entries int32
	bytes   uint32
}

// fewLanes is how many lanes are kept for the next deliveries.
const fewLanes = 2

// lanes goes through the lanes by provenance.
func (w *waiting) lanes(yield func(*lane) bool) {
	for l := range w.listed {
		if !yield(l) {
			return
		}
	}
	if w.edges == nil {
		return
	}
	for _, lanes := range w.edges.bySide {
		for _, l := range lanes {
			if !yield(l) {
				return
			}
		}
	}
}

// from goes through the lanes of a side, and through all that are listed: the caller picks.
func (w *waiting) from(side *links.Side, yield func(*lane)) {
	for l := range w.listed {
		yield(l)
	}
	for _, l := range w.edges.of(side) {
		yield(l)
	}
}

// listed goes through the lanes that are not among edgeLanes.
func (w *waiting) listed(yield func(*lane) bool) {
	if !yield(&w.plain) {
		return
	}
	for _, l := range w.others {
		if !yield(l) {
			return
		}
	}
}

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
	for s := range a.multicast.destinations {
		if s.lane.len() > 0 && !yield(s.lane) {
			return
		}
	}
}

// sweep forgets lanes in which nothing waits, if there are more than a few.
func (w *waiting) sweep(few int) {
	if len(w.others) > few {
		w.others = slices.DeleteFunc(w.others, func(l *lane) bool { return l.count == 0 })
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
		a.share.gaveBack(l, 1)
		a.dropLocked(e, causeAborted, by)
		return
	}
	priority := a.priorityOf(e.d)
	switch {
	case a.multicast == nil && !l.awaitsFilters():
		a.pin(e.d)
		if l.count == 0 && l.router == nil {
			a.resume(l)
		}
	case e.kind == ownedEntry:
		e.d.Compact()
	}
	if a.multicast != nil && e.growing() && !l.awaitsFilters() {
		// Two streams would wait for each other if two receivers began them in different orders.
		l.queue.Promote(priority, (*entry).growing)
	}
	if r := l.rank; r != nil && !r.unparked {
		r.unparked, a.waits.edges.unparked = true, append(a.waits.edges.unparked, l)
	}
	l.queue.Push(priority, e)
	a.entered(l, &e)
	a.watermark(nil)
}

// putBack returns entries of one priority that were bound and not sent, in their order.
func (a *Address) putBack(l *lane, back []entry) {
	for i := range back {
		e := &back[i]
		if e.kind == ownedEntry {
			e.d.AssignTo(a, a.came, a.Priority)
			e.d.Compact()
		}
		a.senders.streamed = a.senders.streamed || !e.d.Complete()
		a.entered(l, e)
	}
	a.activate()
	priority := a.priorityOf(back[0].d)
	if a.multicast != nil && l.streams > 0 { // see wait
		priority = max(priority, l.priority())
	}
	l.queue.PutBack(priority, back, func(e, other *entry) bool {
		if a.multicast != nil { // in front, but behind what a rollback has returned earlier
			return other.kind != ownedEntry || !other.d.Redelivered() || e.kind == ownedEntry && e.d.Before(other.d)
		}
		return other.kind == shareEntry || e.d.Before(other.d)
	})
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
			a.shares().lend(by) // it may have been forgotten meanwhile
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

// pop takes the first entry out of l.
func (a *Address) pop(l *lane) entry {
	e := l.queue.Pop()
	a.left(l, &e)
	return e
}

// popOne takes the first message out of l. Its entry is an owned one.
func (a *Address) popOne(l *lane, by *transport.Conn) *links.Delivery {
	d := l.head()
	if d.Len() == 1 {
		return a.pop(l).d
	}
	one := d.Next(by)
	a.gave(l, 1, one.Size())
	return one
}

// gave counts n messages with so many bytes that have been bound from the first entry of l.
func (a *Address) gave(l *lane, n int, bytes int64) {
	e := l.queue.Peek()
	e.left -= uint8(n)
	a.counts(l, -n)
	if e.kind == ownedEntry {
		a.waits.messages -= int32(n)
		a.waits.bytes -= bytes
		e.d.Shrink(bytes)
	}
	if e.left == 0 {
		a.pop(l).finish()
	}
}

// finish gives up the reference of an entry whose messages have all been bound. That of any other than an
// owned run has gone to its last copy.
func (e entry) finish() {
	if e.kind == ownedEntry && e.d.Len() > 1 {
		e.d.Release()
	}
}

// exchangeHead replaces the share at the front of l by d, its branch.
func (a *Address) exchangeHead(l *lane, d *links.Delivery) {
	e := l.queue.Peek()
	a.weigh(e, -1)
	*e = newEntry(d)
	a.weigh(e, 1)
}

// dropIf takes the entries out of l that are meant, and has them dropped when the address is unlocked. It
// returns the number of their messages.
func (a *Address) dropIf(l *lane, why cause, meant func(*links.Delivery) bool) (n int) {
	l.queue.Remove(func(e *entry) bool {
		if !meant(e.d) {
			return false
		}
		if a.left(l, e); l.awaitsFilters() {
			a.backlog().drop(*e, why, nil)
		} else {
			a.dropLater(*e, why)
		}
		n += int(e.left)
		return true
	})
	if a.share.gaveBack(l, n); n > 0 && l.awaitsFilters() {
		a.backlog().afterDrops(nil)
	}
	return n
}

// takeOut takes d out of l, and reports whether it was there.
func (a *Address) takeOut(l *lane, d *links.Delivery) (found bool) {
	l.queue.Remove(func(e *entry) bool {
		if e.d == d {
			a.left(l, e)
			found = true
		}
		return e.d == d
	})
	return found
}

func everyDelivery(*links.Delivery) bool { return true }

// entered counts an entry that begins to wait in l, and left one that has waited there.
func (a *Address) entered(l *lane, e *entry) {
	if a.counts(l, int(e.left)); e.isStream() {
		l.streams++
	}
	a.weigh(e, 1)
}

func (a *Address) left(l *lane, e *entry) {
	if a.counts(l, -int(e.left)); e.isStream() {
		l.streams--
	}
	a.weigh(e, -1)
	if l.count == 0 {
		a.multicast.laneEmptied()
	}
}

// counts counts n messages more, or fewer, in l.
func (a *Address) counts(l *lane, n int) {
	if l.count += int32(n); l.awaitsFilters() {
		return
	}
	a.waits.count += int32(n)
	a.waits.edges.touch(l)
	if l.source != nil {
		l.source.waiting += n
		l.source.recount()
	}
	a.metering.touchSide(l.Side)
	if l.router != nil && a.share.supplies() && n != 0 {
		a.share.supply.Waits(l.router, n)
	}
}

// weigh adds an entry to what counts towards the marks (sign = 1), or takes it off (-1). Streams count
// by themselves (streamLoad).
func (a *Address) weigh(e *entry, sign int) {
	switch w := &a.waits; {
	case e.kind == ownedEntry && sign > 0:
		w.messages, w.bytes = w.messages+int32(e.left), w.bytes+e.d.Wait()
	case e.kind == ownedEntry:
		w.messages, w.bytes = w.messages-int32(e.left), w.bytes-e.d.Resume()
	case e.kind == shareEntry:
		if bytes, counts := a.multicast.weighShare(e, sign); counts {
			w.messages, w.bytes = w.messages+int32(sign)*int32(e.total), w.bytes+int64(sign)*int64(bytes)
		}
	}
}

// weighShare reports whether e is the first share of its delivery to come, or the last to go. M is nil if
// e can have no siblings.
func (m *multicast) weighShare(e *entry, sign int) (bytes uint32, counts bool) {
	if !e.siblings {
		return e.bytes, true
	}
	if m.shared == nil {
		m.shared = make(map[*links.Delivery]sharedWeight)
	}
	weight, known := m.shared[e.d]
	if !known {
		weight.bytes = e.bytes
	}
	if weight.entries += int32(sign); weight.entries == 0 {
		delete(m.shared, e.d)
	} else {
		m.shared[e.d] = weight
	}
	return weight.bytes, !known || weight.entries == 0
}

// pin notes that d is about to wait. Most deliveries wait for a moment only. So they stay in
// the memory that they were read into until one from another read waits, too.
func (a *Address) pin(d *links.Delivery) {
	var pin *buffers.Chunk
	if d.Shares() == 0 { // else it is compact already
		pin = d.Content.Pin()
	}
	if pin != a.waits.pinned || a.memory().Short() {
		a.waits.park()
		a.waits.pinned = pin
	}
}

// park copies what waits out of the memory that it was read into.
func (w *waiting) park() {
	w.pinned = nil
	for l := range w.listed {
		l.park()
	}
	if e := w.edges; e != nil {
		for _, l := range e.unparked {
			l.park()
			l.rank.unparked = false
		}
		e.unparked = emptied(e.unparked)
	}
}

// expire drops what has run out of time.
func (a *Address) expire(now int64) {
	if a.waits.count > 0 {
		a.waits.park()
		a.multicast.countExpired(now)
	} else if a.multicast != nil {
		a.multicast.shared = nil // a map does not shrink
	}
	for l := range a.allLanes {
		a.dropIf(l, causeExpired, func(d *links.Delivery) bool { return d.Expires(now) })
	}
}

// waitsFor reports whether messages wait here that s may get.
func (a *Address) waitsFor(s *Destination) bool {
	if a.multicast != nil {
		return s.lane.len() > 0
	}
	return a.waits.count > 0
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
		a.multicast.streams.bytes.Add(n)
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
