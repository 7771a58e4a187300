package links

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// A streamPart is an ordered stream at one address: the message itself or one of its branches.
type streamPart struct {
	*orderedStream
	d *Delivery

	// Guarded by d.mu.
	status partState
	ticket *ticket   // nil unless it has entered a turnstile
	kept   keptPlace // that it has left, and may come back to; nil for none
}

// A partState says whether a part has a place in the agreed order.
type partState uint8

const (
	partUnchanged partState = iota // marks an event that is ignored
	partInOrder                    // has a place, or will get one in the rounds
	partDisplaced                  // has left it, and has neither a new one nor a worker
	partQueued                     // likewise, but is bound to a worker without another stream, which may yet withdraw its credit
	partBegun                      // a worker has begun it, here or at another router, or it needs none
	partReturned                   // has gone back to the previous router
)

type partEvent uint8

const (
	leftPlace partEvent = iota
	foundPlace
	queuedFirst
	unqueued
	foundWorker
	wentBack
	partEvents
)

var partStates = [...][partEvents]partState{
	partInOrder:   {leftPlace: partDisplaced, foundWorker: partBegun, wentBack: partReturned},
	partDisplaced: {foundPlace: partInOrder, queuedFirst: partQueued, foundWorker: partBegun, wentBack: partReturned},
	partQueued:    {unqueued: partDisplaced, foundWorker: partBegun},
	partBegun:     {leftPlace: partDisplaced},
	partReturned:  {},
}

func (s partState) needsWorker() bool { return s != partBegun && s != partReturned }

// step is called under d.mu. A part keeps its old place only until it has a new one or a worker.
func (p *streamPart) step(e partEvent, by *transport.Conn) {
	next := partStates[p.status][e]
	if next == partUnchanged {
		return
	}
	if p.status = next; next == partInOrder || next == partBegun {
		p.releaseKept(by)
	}
}

// note is step under no lock of the delivery.
func (p *streamPart) note(e partEvent, by *transport.Conn) {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	p.step(e, by)
}

func (p *streamPart) currentStatus() partState {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	return p.status
}

func (p *streamPart) currentTicket() *ticket {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	return p.ticket
}

// NeedsPlace reports whether the message has to enter a Turnstile before it goes to a worker: it awaits its order,
// or has left its place.
func (d *Delivery) NeedsPlace() bool { return d.part != nil && d.part.locked((*streamPart).needsPlace) }

// overtaken reports whether later streams may have passed the turnstile before the message. It must not queue
// behind one of them, which may be waiting for it at another address.
func (d *Delivery) overtaken() bool { return d.ordered() && d.part.locked((*streamPart).cameLate) }

func (p *streamPart) locked(is func(*streamPart) bool) bool {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	return is(p)
}

func (p *streamPart) needsPlace() bool {
	return !p.ended.Load() && (p.awaits.Load() || p.status == partDisplaced && p.ticket == nil)
}

func (p *streamPart) cameLate() bool { return p.ticket != nil && p.ticket.late }

// outOfOrder includes a part that has moved to a router which does not take part.
func (p *streamPart) outOfOrder() bool {
	return p.status == partDisplaced || p.ticket != nil && p.ticket.toRouter
}

// commit gives the ticket of the part the number of the stream, unless it has that already.
func (p *streamPart) commit() {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	k, by := p.ticket, p.r.Conn()
	if k == nil || k.numbered {
		return
	}
	if k.numbered, k.late = true, k.at.commit(k, p.Number(), by); !k.late {
		p.step(foundPlace, by)
	}
}

// begin notes that a worker has begun the part, or that it needs none any more. P may be nil.
func (p *streamPart) begin(by *transport.Conn) {
	if p == nil {
		return
	}
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	if p.step(foundWorker, by); p.ticket != nil {
		p.ticket.at.use(p.ticket, by)
	}
}

// dropped is for a part that its address gives up or gives back. P may be nil.
func (p *streamPart) dropped(by *transport.Conn) {
	if p != nil && p.d.parent == nil && p.d.Returnable() {
		p.note(wentBack, by)
	}
	p.begin(by)
}

// Displace gives up the place that a turnstile has given the message, which may then go to any receiver. It
// is called by whoever alone has the delivery.
func (d *Delivery) Displace(by *transport.Conn) { d.leavePlace(false, by) }

// Unpin is Displace, except that later streams stay behind the message at its turnstile until it has a worker or a
// new place.
func (d *Delivery) Unpin(by *transport.Conn) { d.leavePlace(true, by) }

func (d *Delivery) leavePlace(keep bool, by *transport.Conn) {
	d.Ordered = false
	p := d.part
	if p == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch k := p.ticket; {
	case k == nil:
	case keep && p.keep(k):
		k.at.keep(k, by)
	default:
		k.release(by)
	}
	if p.ticket = nil; p.placed.Load() {
		p.step(leftPlace, by)
	}
}

// regainPlace ends a displacement if the bid for c allows it, and c has not come back meanwhile.
func (p *streamPart) regainPlace(c *Copy, bid totalorder.Signal) {
	if p.ended.Load() || !p.Fits(bid) {
		return
	}
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	if slices.Contains(p.d.copies, c) && c.relayed {
		p.step(foundPlace, p.r.Conn())
	}
}

// cameBack is for a part whose only copy has been given back. It still has its turn if no worker here has begun it.
func (p *streamPart) cameBack(by *transport.Conn) {
	p.note(unqueued, by)
	if !p.d.Ordered || p.ended.Load() || p.currentStatus() == partBegun {
		p.d.Displace(by)
	}
	if p.awaits.Load() {
		p.changed(by)
	}
}

// withdraw takes the part of a stream that has ended out of the order.
func (p *streamPart) withdraw(by *transport.Conn) {
	p.d.mu.Lock()
	k, status := p.ticket, p.status
	p.releaseKept(by)
	p.d.mu.Unlock()
	if k == nil {
		return
	}
	if !k.passed {
		k.pass(false)
	} else if status.needsWorker() {
		k.waiter.Recall(by, false)
	}
	k.release(by)
}
