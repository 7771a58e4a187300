package links

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// This file ends the waits of an ordered stream (an incomplete message with several destinations; see stream_order.go) that
// the ordering protocol cannot end by itself. In that protocol, the routers agree on a sequence number for each such
// message, and the sequencer of each address admits the messages in that order, so that they cannot deadlock. The waits are:
//
//   - A neighbouring router does not answer. Expire cuts it off, or aborts the message.
//   - A part of the stream (the message at one address) is outside the agreed order, and may be in a deadlock with another
//     stream. Expire aborts the message after the stall timeout, the time for which its address lets it make no progress.
//     A displaced part is normally given up alone before that (stream_order_displaced.go).
//   - A part waits for a worker (a receiver of an address that chooses one receiver) at one router, while a worker elsewhere
//     is free. The address detects that with Stranded, and fetches the part back with Recall.
//
// Except for Recall, everything here runs under the lock of the incoming link's connection. Times are in nanoseconds.

// Expire applies the deadlines of an ordered stream, and reports whether it has aborted the message. A stream that may be
// deadlocked is aborted if its incoming link is paused and it has not grown for timeout plus a jitter. Expire is called
// about once a second, under the lock of From's connection.
func (u Upload) Expire(now, timeout int64) (aborted bool) {
	m := &u.From.current
	if !u.Active() || m.ordered == nil || m.ordered.ended.Load() {
		return false
	}
	o := m.ordered
	o.Expire(now, timeout)
	if !u.Active() {
		return true
	}
	switch {
	case !o.mayDeadlock():
		o.displacedAt = 0
	case o.displacedAt == 0 && !o.Unordered():
		o.displacedAt = now
	case u.From.Held() && now-max(o.displacedAt, m.grewAt) >= timeout+o.jitter(timeout):
		u.From.breakCycle()
		return true
	}
	o.review()
	return false
}

// mayDeadlock reports whether the stream can be in a cycle of waiting streams, because a part of it is outside the agreed
// order.
func (o *orderedStream) mayDeadlock() bool {
	return o.Unordered() || slices.ContainsFunc(o.parts, func(p *streamPart) bool { return p.checkLocked((*streamPart).outOfOrder) })
}

// jitter returns an addition to the timeout that depends on the stream's id. It spreads the deadlines of the streams in a
// cycle, so that the first abort frees the others. The root (the router at which the stream first forked) has the earliest
// deadline, because only it can report to the sender that no receiver has the message.
func (o *orderedStream) jitter(timeout int64) int64 {
	tenth := timeout / 10
	random := int64(o.ID() % uint64(tenth+1))
	if o.Root() {
		return random
	}
	return tenth + random/2
}

// breakCycle aborts the message that is arriving, which may be deadlocked with another one. A client gets the outcome
// released, and a router gets rejected.
func (r *Receiver) breakCycle() {
	if r.peer.Router { // at that router, the outcomes of the message's other copies would override released
		r.reject("the message and another one may have waited for each other's receivers; send it again")
	} else {
		Upload{From: r}.Release()
	}
}

// Stranded reports whether the message has its sequence number, and its part at the given address has passed the local
// sequencer or been relayed to another router, but has not been begun by any worker. It is called under the lock of From's
// connection.
func (u Upload) Stranded(at Address) bool {
	o := u.From.current.ordered
	if !u.Active() || o == nil || o.State() != totalorder.Numbered {
		return false
	}
	return slices.ContainsFunc(o.parts, func(p *streamPart) bool {
		p.d.mu.Lock()
		defer p.d.mu.Unlock()
		placed := (p.ticket != nil && p.ticket.passed) || p.d.relayLocked() != nil
		return p.d.address == at && placed && p.status.needsWorker()
	})
}

// Recall asynchronously brings a stranded part back to its address, unless a worker begins it first. It may be called under
// any lock; by is the connection whose lock the caller holds, or nil.
func (u Upload) Recall(at Address, by *transport.Conn) {
	u.From.Conn().PostFunc(by, func() {
		if u.Stranded(at) {
			u.From.current.ordered.recall(at)
		}
	})
}

// recall recalls the parts at the given address that still need a worker, or all such parts if at is nil. For a relayed part
// it sends the signal Recall to the next router. A part that has passed the local sequencer is recalled from its address's
// queue.
func (o *orderedStream) recall(at Address) {
	by := o.r.Conn()
	for _, p := range o.parts {
		if o.State() != totalorder.Numbered || !p.currentStatus().needsWorker() || (at != nil && p.d.At() != at) {
			continue
		}
		var next *Sender
		p.d.mu.Lock()
		if c := p.d.relayLocked(); c != nil && !c.ofShare {
			next = c.to
		}
		k := p.ticket
		p.d.mu.Unlock()
		if next != nil {
			next.sendSignal(totalorder.Signal{ID: o.ID(), Verb: totalorder.Recall}, by)
		} else if k != nil && k.passed {
			k.waiter.Recall(by, true)
		}
	}
}
