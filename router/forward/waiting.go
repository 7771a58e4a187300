package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// waiting is the part of an address that has its lanes. Every change of one goes through this file, which keeps the totals,
// and tells the remoteCredit.
type waiting struct {
	plain  lane       // what entered the network here and may go to all destinations
	others []*lane    // by provenance; those of a multicast address are at its destinations
	edges  *edgeLanes // more of them; nil unless several edge connections send, or one has a request
	count  int32      // messages in all lanes but those of the filter backlog

	// What counts towards the marks. A delivery counts once, however many lanes have a share of it.
	messages int32
	bytes    int64

	fanOut *fanOutLoad // nil unless the address is a multicast one

	pinned   *buffers.Chunk // what deliveries that wait may be in without a copy
	dropping *[]dropping    // for unlock; nil if there are none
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

// sweep forgets lanes in which nothing waits, if there are more than a few.
func (w *waiting) sweep(few int) {
	if len(w.others) > few {
		w.others = slices.DeleteFunc(w.others, func(l *lane) bool { return l.count == 0 })
	}
}

// push puts an entry behind the others of its priority.
func (w *waiting) push(l *lane, e entry, priority uint8, memory *buffers.Pool, c *remoteCredit) {
	switch {
	case w.fanOut == nil && !l.awaitsFilters():
		w.pin(e.d, memory)
		if l.count == 0 && l.router == nil {
			c.resume(l)
		}
	case e.kind == ownedEntry:
		e.d.Compact()
	}
	if w.fanOut != nil && e.growing() && !l.awaitsFilters() {
		// Two streams would wait for each other if two receivers began them in different orders.
		l.queue.Promote(priority, (*entry).growing)
	}
	if r := l.rank; r != nil && !r.unparked {
		r.unparked = true
		w.edges.unparked = append(w.edges.unparked, l)
	}
	l.queue.Push(priority, e)
	w.entered(l, &e, c)
}

// putBack puts entries of one priority, which are in order, in front of the newer ones.
func (w *waiting) putBack(l *lane, back []entry, priority uint8, c *remoteCredit) {
	for i := range back {
		w.entered(l, &back[i], c)
	}
	if l.streams > 0 { // see push
		priority = max(priority, l.priority())
	}
	l.queue.PutBack(priority, back, func(e, other *entry) bool {
		if w.fanOut == nil {
			return other.kind == shareEntry || e.d.Before(other.d)
		}
		rolledBack := other.kind == ownedEntry && other.d.Redelivered()
		return !rolledBack || e.kind == ownedEntry && e.d.Before(other.d)
	})
}

// pop takes the first entry out of l.
func (w *waiting) pop(l *lane, c *remoteCredit) entry {
	e := l.queue.Pop()
	w.left(l, &e, c)
	return e
}

// popOne takes the first message out of l. Its entry is an owned one.
func (w *waiting) popOne(l *lane, by *transport.Conn, c *remoteCredit) *links.Delivery {
	d := l.head()
	if d.Len() == 1 {
		return w.pop(l, c).d
	}
	one := d.Next(by)
	w.gave(l, 1, one.Size(), c)
	return one
}

// gave counts n messages with so many bytes that have been bound from the first entry of l.
func (w *waiting) gave(l *lane, n int, bytes int64, c *remoteCredit) {
	e := l.queue.Peek()
	e.left -= uint8(n)
	w.add(l, -n, c)
	if e.kind == ownedEntry {
		w.messages -= int32(n)
		w.bytes -= bytes
		e.d.Shrink(bytes)
	}
	if e.left == 0 {
		w.pop(l, c).finish()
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
func (w *waiting) exchangeHead(l *lane, d *links.Delivery) {
	e := l.queue.Peek()
	w.charge(e, -1)
	*e = newEntry(d)
	w.charge(e, 1)
}

// takeOut takes d out of l, and reports whether it was there.
func (w *waiting) takeOut(l *lane, d *links.Delivery, c *remoteCredit) (found bool) {
	l.queue.Remove(func(e *entry) bool {
		if e.d == d {
			w.left(l, e, c)
			found = true
		}
		return e.d == d
	})
	return found
}

// entered counts an entry that begins to wait in l.
func (w *waiting) entered(l *lane, e *entry, c *remoteCredit) {
	w.add(l, int(e.left), c)
	w.charge(e, 1)
	if e.isStream() {
		l.streams++
	}
}

// left counts an entry that has been taken out of l.
func (w *waiting) left(l *lane, e *entry, c *remoteCredit) {
	w.add(l, -int(e.left), c)
	w.charge(e, -1)
	if e.isStream() {
		l.streams--
	}
	if l.count == 0 && w.fanOut != nil {
		w.fanOut.laneEmptied()
	}
}

// add counts n more messages in l, or fewer.
func (w *waiting) add(l *lane, n int, c *remoteCredit) {
	l.count += int32(n)
	if l.awaitsFilters() {
		return
	}
	w.count += int32(n)
	w.edges.touch(l)
	if c != nil {
		c.queued(l, n)
	}
}

// charge adds an entry to the load (sign = 1), or takes it off (-1). Streams count in fanOutLoad instead.
func (w *waiting) charge(e *entry, sign int) {
	switch {
	case e.kind == ownedEntry && sign > 0:
		w.messages += int32(e.left)
		w.bytes += e.d.Wait()
	case e.kind == ownedEntry:
		w.messages -= int32(e.left)
		w.bytes -= e.d.Resume()
	case e.kind == shareEntry:
		if bytes, counts := w.fanOut.weighShare(e, sign); counts {
			w.messages += int32(sign) * int32(e.total)
			w.bytes += int64(sign) * int64(bytes)
		}
	}
}

// load is what counts towards the marks.
func (w *waiting) load() (messages int, bytes int64) {
	messages, bytes = int(w.messages), w.bytes
	if f := w.fanOut; f != nil {
		messages += int(f.streams.messages.Load())
		bytes += f.streams.bytes.Load()
	}
	return messages, bytes
}

// shrink gives up the memory that the waiting messages do not need.
func (w *waiting) shrink() {
	if w.count > 0 {
		w.park()
	} else if w.fanOut != nil {
		w.fanOut.shared = nil // a map does not shrink
	}
}

// pin notes that d is about to wait. Most deliveries wait for a moment only. So they stay in
// the memory that they were read into until one from another read waits, too.
func (w *waiting) pin(d *links.Delivery, memory *buffers.Pool) {
	var pin *buffers.Chunk
	if d.Shares() == 0 { // else it is compact already
		pin = d.Content.Pin()
	}
	if pin != w.pinned || memory.Short() {
		w.park()
		w.pinned = pin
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
