package links

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// What ends the waiting of an ordered stream where the protocol alone does not.

// Expire applies the deadlines of an ordered stream, and reports whether it was aborted. It is called about
// once a second, under the lock of From's connection.
func (u Upload) Expire(now, timeout int64) (aborted bool) {
	m := &u.From.current
	if !u.Active() || m.ordered == nil || m.ordered.ended.Load() {
		return false
	}
	o := m.ordered
	if o.Expire(now, timeout); !u.Active() {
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

// mayDeadlock reports whether the stream can be in a cycle, because a part of it is not in the agreed order.
func (o *orderedStream) mayDeadlock() bool {
	return o.Unordered() || slices.ContainsFunc(o.parts, func(p *streamPart) bool { return p.locked((*streamPart).outOfOrder) })
}

// jitter spreads the deadlines of the streams in a cycle, so that one abort frees the others. The root comes
// first, since only it can tell the sender that no receiver has the message.
func (o *orderedStream) jitter(timeout int64) int64 {
	tenth := timeout / 10
	random := int64(o.ID() % uint64(tenth+1))
	if o.Root() {
		return random
	}
	return tenth + random/2
}

// breakCycle gives up the current message, which may be waiting for one that waits for it.
func (r *Receiver) breakCycle() {
	if r.peer.Router { // the outcomes of its other copies would override released
		r.reject("the message and another one may have waited for each other's receivers; send it again")
	} else {
		Upload{From: r}.Release()
	}
}

// Stranded reports whether the message has its number, and its part at the address still waits for a worker at
// the router that it is bound to. It is called under the lock of From's connection.
func (u Upload) Stranded(at Address) bool {
	o := u.From.current.ordered
	if !u.Active() || o == nil || o.State() != totalorder.Numbered {
		return false
	}
	return slices.ContainsFunc(o.parts, func(p *streamPart) bool {
		p.d.mu.Lock()
		defer p.d.mu.Unlock()
		placed := p.ticket != nil && p.ticket.passed || len(p.d.copies) == 1 && p.d.copies[0].relayed
		return p.d.address == at && placed && p.status.needsWorker()
	})
}

// Recall has a stranded part come back to its address, unless a worker begins it first. It may be called under
// any lock.
func (u Upload) Recall(at Address, by *transport.Conn) {
	u.From.Conn().PostFunc(by, func() {
		if u.Stranded(at) {
			u.From.current.ordered.recall(at)
		}
	})
}

// recall is for the parts at an address, or for all if that is nil.
func (o *orderedStream) recall(at Address) {
	by := o.r.Conn()
	for _, p := range o.parts {
		if o.State() != totalorder.Numbered || !p.currentStatus().needsWorker() || at != nil && p.d.At() != at {
			continue
		}
		var next *Sender
		p.d.mu.Lock()
		if len(p.d.copies) == 1 && p.d.copies[0].relayed && !p.d.copies[0].multi {
			next = p.d.copies[0].to
		}
		k := p.ticket
		p.d.mu.Unlock()
		if next != nil {
			next.signal(totalorder.Signal{ID: o.ID(), Verb: totalorder.Recall}, by)
		} else if k != nil && k.passed {
			k.waiter.Recall(by, true)
		}
	}
}
