package links

import (
	"bytes"
	"hash/maphash"

	"sluice/amqp/transport"
)

// This file orders the send queue of an outgoing link (Sender). A link to another router may carry messages of many
// addresses and priorities. While its connection is throttled, because the network is the bottleneck, the transport calls
// NextPriority before each write, which sorts the queue by priority and then by start-time fair queueing, so that addresses
// get equal shares of the bytes.
//
// Messages of one address and priority keep their order. No priority starves, because the oldest message gets a turn after
// maxPassed messages have overtaken lower priorities. The sorted queue, Sender.taken, and the fairQueue are guarded by the
// lock of the link's connection.

// A flowKey identifies a flow in the sense of fair queueing: a sequence of messages that must stay in order.
type flowKey struct {
	address  Address
	to       uint64 // hash of the final address, if address only leads to another router; otherwise 0
	priority uint8
}

// A fairQueue holds the virtual times of start-time fair queueing. Virtual time is measured in bytes.
type fairQueue struct {
	now    [10]int64         // for each priority, the latest start time of a message that has left the queue
	finish map[flowKey]int64 // for each flow, the finish time of its last sorted message
	passed int               // consecutive messages that have left while a message of lower priority waited
}

const (
	// spareFlows is how many flows a fairQueue may remember beyond twice the length of the queue, before it is rebuilt.
	spareFlows = 256
	// maxPassed is how many messages in a row may overtake messages of lower priority before the oldest message gets a
	// turn.
	maxPassed = 15
)

var flowSeed = maphash.MakeSeed()

// creditPrefix is the fixed end of the prefix that SendTo puts before the address of a message for a named router. A marker
// byte follows it, which varies from message to message.
var creditPrefix = []byte("/$sluice.1/")

// flow returns the flow that the messages of c belong to.
func (c *Copy) flow() flowKey {
	d := c.d
	key := flowKey{address: c.home(), priority: d.Priority}
	addressedByTo := c.prefix == "" && c.outlet.subscription == nil && d.from.anonymous
	if addressedByTo && (c.outlet.hop != nil || c.to.hop != nil) {
		key.to = d.hashTo()
	}
	return key
}

// hashTo returns a hash of the message's final address, without any routing prefix and marker byte.
func (d *Delivery) hashTo() uint64 {
	to := d.to
	if _, rest, _ := bytes.Cut(to, creditPrefix); len(rest) > 0 {
		to = rest[1:]
	}
	return maphash.Bytes(flowSeed, to)
}

// NextPriority implements transport.Prioritized. On a link to a router, it also sorts the queue. A partly written message
// inherits the priority of the next message if that is higher, because it blocks that message. The stream links (links for
// streamed messages) of one egress queue (Outlet) form a group, which shares one turn.
func (s *Sender) NextPriority() (priority int, group any) {
	if s.gone || s.journal != nil {
		return defaultPriority, nil
	}
	if s.next > len(s.taken)/2 { // otherwise a queue that never runs empty would grow forever
		n := copy(s.taken, s.taken[s.next:])
		clear(s.taken[n:])
		s.taken = s.taken[:n]
		s.next = 0
	}
	s.take()
	if s.peer.Router && !s.stream { // a stream link carries only one flow
		s.sortQueue()
	}
	c := s.current
	if s.next < len(s.taken) && (c == nil || s.taken[s.next].c.d.Priority > c.d.Priority) {
		c = s.taken[s.next].c
	}
	switch {
	case c == nil, c.d.own, s.own.Load() != nil: // only a drain or an abort can be due, or credit control messages are waiting
		return transport.ControlPriority, nil
	case s.stream:
		group = c.outlet
	}
	return int(c.d.Priority), group
}

// sortQueue assigns virtual start times to the newly queued messages, and inserts each at its position in the sorted queue.
func (s *Sender) sortQueue() {
	queue := s.taken[s.next:]
	if len(queue) < 2 {
		return
	}
	sorted := len(queue)
	if s.fair == nil || len(s.fair.finish) > 2*len(queue)+spareFlows {
		s.fair = &fairQueue{finish: make(map[flowKey]int64)}
		sorted = 0
	}
	for sorted > 0 && queue[sorted-1].start == 0 {
		sorted--
	}
	for i := sorted; i < len(queue); i++ {
		it := queue[i]
		key := it.c.flow()
		it.start = max(s.fair.now[key.priority], s.fair.finish[key], 1)
		s.fair.finish[key] = it.start + int64(it.c.n)*it.c.d.Largest()
		// A binary search would be wrong: the rest of a batch that promoteOldest has moved may be at the front, out of
		// order.
		at := i
		for at > 0 && it.precedes(&queue[at-1]) {
			at--
		}
		if at < i && !it.compact && !it.c.multi {
			it.compactContent() // Sender.compact only looks at the end of the queue
		}
		copy(queue[at+1:i+1], queue[at:i])
		queue[at] = it
	}
}

// precedes reports whether it is to be sent before other.
func (it *item) precedes(other *item) bool {
	p := it.c.d.Priority
	q := other.c.d.Priority
	return p > q || (p == q && it.start < other.start)
}

// advance is called before the first message of queue is taken. It moves the oldest message to the front if that is due for
// a turn, and advances the virtual time to the start time of the message at the front.
func (q *fairQueue) advance(queue []item) {
	if queue[0].c.d.Priority <= queue[len(queue)-1].c.d.Priority {
		q.passed = 0
	} else {
		q.passed++
	}
	if q.passed > maxPassed {
		q.passed = 0
		promoteOldest(queue)
	}
	now := &q.now[queue[0].c.d.Priority]
	*now = max(*now, queue[0].start)
}

// promoteOldest compares the first message of each priority, and moves the oldest to the front.
func promoteOldest(queue []item) {
	oldest := 0
	seen := 0
	for i := range queue {
		d := queue[i].c.d
		if seen&(1<<d.Priority) == 0 && d.Arrived < queue[oldest].c.d.Arrived {
			oldest = i
		}
		seen |= 1 << d.Priority
	}
	it := queue[oldest]
	copy(queue[1:], queue[:oldest])
	queue[0] = it
}

// NextPriority implements transport.Prioritized.
func (s *ControlSender) NextPriority() (priority int, group any) {
	return transport.ControlPriority, nil
}
