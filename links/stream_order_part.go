package links

import (
	"slices"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// This file tracks the position of an ordered stream (an incomplete message with several destinations; see stream_order.go)
// at one address. Routers agree on a sequence number for the stream, and each address has a Turnstile (a sequencer) that
// admits streams in that order, so that they cannot deadlock. The stream's entry there, a ticket, is its position, which
// exported names call its "place".
//
// At an address that chooses one receiver (a worker), the position ties the stream to the workers behind that sequencer. If
// the stream has to go elsewhere, it is displaced: it is outside the agreed order until it gets a new position or a
// worker begins it (stream_order_displaced.go). Meanwhile a placeholder may keep its old position (stream_order_placeholder.go).
//
// In this file, by is the connection whose lock the caller holds; it may be nil.

// A streamPart is an ordered stream at one address. Its delivery d is the message itself or one of its branches (its
// deliveries at other addresses).
type streamPart struct {
	*orderedStream
	d *Delivery

	// Guarded by d.mu.
	status      partState
	displaced   displacement     // meaningful only while the status is partDisplaced
	ticket      *ticket          // its entry in a local sequencer; nil if it has none
	placeholder orderPlaceholder // keeps a position that the part has left and may come back to; nil for none
}

// A partState says whether a part has a position in the agreed order.
type partState uint8

const (
	partUnchanged partState = iota // in partStates, marks an event that is ignored
	partInOrder                    // has a position, or will get one when the routers agree on the number
	partDisplaced                  // has left its position, and has neither a new one nor a worker
	partQueued                     // displaced, but bound to a worker that has no other stream and may yet withdraw its credit
	partBegun                      // a worker has begun it, here or at another router, or it needs no worker
	partReturned                   // has gone back to the previous router
)

type partEvent uint8

const (
	leftPosition  partEvent = iota // the part has given up its position
	foundPosition                  // it has a position that agrees with the stream's number
	queuedFirst                    // it has been bound to a worker that has no other incomplete message
	unqueued                       // its only outgoing delivery has been given back
	foundWorker                    // a worker has begun it, or it no longer needs one
	wentBack                       // it has been returned to the previous router
	partEvents
)

// partStates is the transition table, indexed by state and event.
var partStates = [...][partEvents]partState{
	partInOrder:   {leftPosition: partDisplaced, foundWorker: partBegun, wentBack: partReturned},
	partDisplaced: {foundPosition: partInOrder, queuedFirst: partQueued, foundWorker: partBegun, wentBack: partReturned},
	partQueued:    {unqueued: partDisplaced, foundWorker: partBegun},
	partBegun:     {leftPosition: partDisplaced},
	partReturned:  {},
}

func (s partState) needsWorker() bool { return s != partBegun && s != partReturned }

// step applies an event. It releases the placeholder as soon as the part has a new position or a worker. The caller holds
// d.mu.
func (p *streamPart) step(e partEvent, by *transport.Conn) {
	next := partStates[p.status][e]
	if next == partUnchanged {
		return
	}
	p.status = next
	switch next {
	case partInOrder, partBegun:
		p.releasePlaceholder(by)
	case partDisplaced:
		p.displaced = displacement{since: clock.Now()}
	}
}

// lockAndStep calls step for a caller that does not hold d.mu.
func (p *streamPart) lockAndStep(e partEvent, by *transport.Conn) {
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

// NeedsPlace reports whether the message has to enter a Turnstile before it is bound to a worker, because it has no sequence
// number yet or has left its position.
func (d *Delivery) NeedsPlace() bool {
	return d.part != nil && d.part.checkLocked((*streamPart).needsPlace)
}

// overtaken reports whether streams with higher numbers may have passed the sequencer before this message. It must then not
// be queued behind another incomplete message, which might be waiting for it at another address.
func (d *Delivery) overtaken() bool { return d.ordered() && d.part.checkLocked((*streamPart).cameLate) }

// checkLocked evaluates a predicate under d.mu. The predicates needsPlace, cameLate and outOfOrder require that lock.
func (p *streamPart) checkLocked(is func(*streamPart) bool) bool {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	return is(p)
}

func (p *streamPart) needsPlace() bool {
	if p.ended.Load() {
		return false
	}
	return p.awaits.Load() || (p.status == partDisplaced && p.ticket == nil)
}

func (p *streamPart) cameLate() bool { return p.ticket != nil && p.ticket.late }

// outOfOrder reports whether the part is displaced and can buffer no more, or goes to a router that does not take part in the ordering.
func (p *streamPart) outOfOrder() bool {
	return p.overflows() || (p.ticket != nil && p.ticket.toRouter)
}

// commit gives the part's ticket the final number of the stream, unless there is no ticket or it has the number already. A
// displaced part is in order again if the ticket is not late.
func (p *streamPart) commit() {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	k, by := p.ticket, p.r.Conn()
	if k == nil || k.numbered {
		return
	}
	k.numbered, k.late = true, k.at.commit(k, p.Number(), by)
	if !k.late {
		p.step(foundPosition, by)
	}
}

// begin records that a worker has begun the part, or that it no longer needs one, and lets the next stream pass the
// sequencer. A nil p is allowed.
func (p *streamPart) begin(by *transport.Conn) {
	if p == nil {
		return
	}
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	p.step(foundWorker, by)
	if p.ticket != nil {
		p.ticket.at.use(p.ticket, by)
	}
}

// dropped records that the address has dropped the part or returned it to the previous router, and lets the next stream pass
// the sequencer. A nil p is allowed.
func (p *streamPart) dropped(by *transport.Conn) {
	if p != nil && p.d.parent == nil && p.d.Returnable() {
		p.lockAndStep(wentBack, by)
	}
	p.begin(by)
}

// Displace gives up the message's position at its sequencer, after which the message may go to any receiver. The caller must
// have exclusive ownership of the delivery.
func (d *Delivery) Displace(by *transport.Conn) { d.leavePosition(false, by) }

// Unpin is like Displace, but leaves a placeholder if the message was in order: later streams wait at the old sequencer
// until the message has a worker or a new position.
func (d *Delivery) Unpin(by *transport.Conn) { d.leavePosition(true, by) }

func (d *Delivery) leavePosition(keep bool, by *transport.Conn) {
	d.Ordered = false
	p := d.part
	if p == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch k := p.ticket; {
	case k == nil:
	case keep && p.keepPlaceholder(k):
		k.at.keep(k, by)
	default:
		k.release(by)
	}
	p.ticket = nil
	if p.placed.Load() {
		p.step(leftPosition, by)
	}
}

// regainPosition handles a late bid from the next router to which c relays the part. A displaced part is in order again if
// the bid is no higher than the stream's number, and c has not been given back in the meantime.
func (p *streamPart) regainPosition(c *Copy, bid totalorder.Signal) {
	if p.ended.Load() || !p.Fits(bid) {
		return
	}
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	if slices.Contains(p.d.copies, c) && c.relayed {
		p.step(foundPosition, p.r.Conn())
	}
}

// cameBack is called when the only outgoing delivery of the part has been given back. The part keeps its position if it has
// passed the local sequencer and no worker has begun it. Otherwise it is displaced.
func (p *streamPart) cameBack(by *transport.Conn) {
	p.lockAndStep(unqueued, by)
	if !p.d.Ordered || p.ended.Load() || p.currentStatus() == partBegun {
		p.d.Displace(by)
	}
	if p.awaits.Load() {
		p.scheduleReview(by)
	}
}

// withdraw removes the part from its sequencer, and releases its placeholder, because the ordering of the stream has ended.
// A part that is still waiting is handed back to its address, and may then go to any receiver.
func (p *streamPart) withdraw(by *transport.Conn) {
	p.d.mu.Lock()
	k := p.ticket
	status := p.status
	p.releasePlaceholder(by)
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
