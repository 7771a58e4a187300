package forward

import (
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// senders are the links that send to an address, and the gate that keeps new messages
// from it: while there are no destinations, and from the high mark of what waits to the
// low mark.
type senders struct {
	all    map[*links.Receiver]struct{} // nil before the first
	public int                          // of them, those that are not private
	gate   atomic.Uint32                // a links.Gate; changed under the lock of the address

	discovered bool // the interior router has told of receivers beyond the uplink, for the present link
	streamed   bool // an incomplete message has come since the address was last idle
}

// set moves the gate, and tells those who may send again, or need not wait any more.
func (s *senders) set(g links.Gate, by *transport.Conn) {
	s.gate.Store(uint32(g))
	for r := range s.all {
		r.GateChanged(by)
	}
}

func (s *senders) join(r *links.Receiver) {
	track(&s.all, r, struct{}{})
	if !r.Peer().Private {
		s.public++
	}
}

// leave returns false for a link that was refused.
func (s *senders) leave(r *links.Receiver) (was bool) {
	if _, was = s.all[r]; was {
		delete(s.all, r)
		if !r.Peer().Private {
			s.public--
		}
	}
	return was
}

// Gate is what the address wants of its senders.
func (a *Address) Gate() links.Gate { return links.Gate(a.senders.gate.Load()) }

// watermark opens and closes the gate with hysteresis.
func (a *Address) watermark(by *transport.Conn) {
	bytes, count := a.waits.bytes, a.waits.count
	if m := a.multicast; m != nil {
		bytes, count = bytes+m.bytes.Load(), count+int(m.messages.Load())
	}
	if s := a.subscriber(); s != nil {
		bytes, count = bytes+s.deferred.bytes.Load(), count+int(s.deferred.count.Load())
	}
	low, high := a.byteMarks(bytes)
	switch full := a.Gate() == links.GateFull; {
	case len(a.dests.list) == 0:
	case a.congested(count):
		if !full {
			a.senders.set(links.GateFull, by)
		}
	case full && bytes <= low && count <= a.LowCount:
		a.senders.set(links.GateOpen, by)
		a.subscriber().gateOpened()
	case !full && (bytes >= high || count >= a.HighCount):
		a.Stats.GateClosed.Add(1)
		a.senders.gate.Store(uint32(links.GateFull)) // they see it when they send
	}
}

// littleBytes may always wait at an address.
const littleBytes = 1 << 20

// byteMarks are the configured marks, or lower ones when memory is short. What senders have
// left behind counts at no connection: without this, one that comes, sends and goes again and
// again could fill the memory.
func (a *Address) byteMarks(waiting int64) (low, high int64) {
	low, high = a.LowBytes, a.HighBytes
	if waiting > littleBytes {
		high = min(high, max(buffers.Share(), littleBytes))
		low = min(low, high/2)
	}
	return low, high
}

// Join implements links.Forwarder.
func (a *Address) Join(r *links.Receiver) {
	r.PassProbesTo(a)
	a.mu.Lock()
	had := a.senders.public > 0
	a.senders.join(r)
	a.follow(r, 1)
	a.sides.join(r)
	a.addSource(r)
	a.sendSummary(r, nil)
	if !had && a.senders.public > 0 {
		a.discover()
	}
	a.hooks.tell(a.hooks.Senders, a, had, a.senders.public > 0)
	a.activateIfWaiting()
	a.mu.Unlock()
	if f := a.fallsBack(r); f != nil {
		f.adopt(r)
	}
}

// Leave implements links.Forwarder.
func (a *Address) Leave(r *links.Receiver) {
	a.mu.Lock()
	had := a.senders.public > 0
	if a.senders.leave(r) {
		a.sides.leave(r)
		a.follow(r, -1)
		a.metering.removeSource(r)
		a.hooks.tell(a.hooks.Senders, a, had, a.senders.public > 0)
	}
	a.unlock(nil)
	if f := a.fallsBack(r); f != nil {
		f.abandon(r)
	}
	a.Stats.inherit(r)
	a.hooks.left(a)
}

// Senders is the number of links that send to the address and are not private.
func (a *Address) Senders() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.senders.public
}

// track puts r into a map that is made for the first.
func track[V any](m *map[*links.Receiver]V, r *links.Receiver, v V) {
	if *m == nil {
		*m = make(map[*links.Receiver]V, 1)
	}
	(*m)[r] = v
}
