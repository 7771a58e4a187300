package links

import (
	"time"

	"sluice/amqp/messaging"
)

// This file keeps a displaced part from stopping the rest of its ordered stream (stream_order_part.go). A part is displaced
// when it has to go to another worker, for example because the chosen one has left. By then the stream has begun at its other
// addresses, and the remaining workers may have begun later streams, which wait for it there. As long as the part pauses the
// incoming link, as any part without a receiver does, these streams wait for each other.
//
// A part that stays displaced therefore buffers the message, which can then complete at its other addresses. The buffer is
// bounded. If it fills and no worker begins the part soon, the router gives up that part alone.

const (
	// displacedGrace is how long a part is displaced before it buffers, in nanoseconds. Most find a position sooner.
	displacedGrace = int64(500 * time.Millisecond)
	// maxDisplacedBytes bounds the buffer of a displaced part, however much memory its sender may have.
	maxDisplacedBytes = 64 << 20
	// displacedTimeoutDivisor says for which fraction of the stall timeout a full buffer may stop its stream.
	displacedTimeoutDivisor = 4
)

// A displacement is the state of a part since it was last displaced. It is guarded by the lock of the part's delivery.
type displacement struct {
	since  int64 // clock.Now
	buffer bufferState
}

// A bufferState says whether a displaced part takes more of its message. It only moves forward.
type bufferState uint8

const (
	bufferUnused bufferState = iota
	bufferOpen
	bufferFull
)

// buffers reports whether the part is displaced, and takes more of the message instead of pausing the incoming link. A nil p
// is allowed. The caller holds d.mu.
func (p *streamPart) buffers() bool {
	if p == nil || p.status != partDisplaced || p.displaced.buffer != bufferOpen {
		return false
	}
	if p.d.Content.Held() >= maxDisplacedBytes || p.r.holder().Tight() {
		p.displaced.buffer = bufferFull
	}
	return p.displaced.buffer == bufferOpen
}

// overflows reports whether the part is displaced, and its buffer is full. The caller holds d.mu.
func (p *streamPart) overflows() bool {
	return p.status == partDisplaced && !p.buffers() && p.displaced.buffer == bufferFull
}

// mayFillPreviousRouter reports whether the part has buffered more than other parts may, while the previous router keeps the same
// bytes for a return. That router may then have run out of memory for the message. The caller holds d.mu.
func (p *streamPart) mayFillPreviousRouter() bool {
	return p.buffers() && p.d.notes.kept && p.d.Content.Held() > p.r.budgets.gatherBytes()
}

// openBuffer makes a displaced part buffer, and ends the pauses of the incoming link that it has caused. The caller holds d.mu
// and the lock of that link's connection.
func (p *streamPart) openBuffer() {
	by := p.r.Conn()
	p.displaced.buffer = bufferOpen
	for _, c := range p.d.copies {
		c.account.letGo(p.r, by)
	}
	p.r.post(by, postBound)
}

// ReviewDisplaced opens the buffer of the message's part at the given address, if that part is displaced. If a full buffer has
// stopped the stream for too long, it returns the part's delivery, which the address must give up. Otherwise it returns nil. The
// timeout is the stall timeout, or 0 for none. ReviewDisplaced is called about once a second, under the lock of From's connection.
func (u Upload) ReviewDisplaced(at Address, now, timeout int64) (overdue *Delivery) {
	m := &u.From.current
	if !u.Active() || m.ordered == nil || m.ordered.ended.Load() {
		return nil
	}
	for _, p := range m.ordered.parts {
		p.d.mu.Lock()
		stopped := timeout > 0 && now-max(p.displaced.since, m.grewAt) >= timeout/displacedTimeoutDivisor
		switch {
		case p.d.address != at || p.status != partDisplaced:
		case p.displaced.buffer == bufferUnused && now-p.displaced.since >= displacedGrace:
			p.openBuffer()
		case stopped && (p.overflows() || p.mayFillPreviousRouter()):
			overdue = p.d
		}
		p.d.mu.Unlock()
	}
	return overdue
}

// CutRelay ends a part of an ordered stream with the given outcome if it has been relayed to a next router, and reports whether
// that is so. The caller holds the lock of the sender's connection.
func (d *Delivery) CutRelay(outcome messaging.DeliveryState) bool {
	d.mu.Lock()
	relay := d.relayLocked()
	d.mu.Unlock()
	if relay != nil {
		d.part.cut(relay, outcome)
	}
	return relay != nil
}
