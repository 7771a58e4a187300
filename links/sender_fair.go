package links

import (
	"bytes"
	"hash/maphash"

	"sluice/amqp/transport"
)

// A link to another router may carry many addresses and priorities. While its connection is
// throttled, the queue is ordered by priority and then by start-time fair queueing, so that
// addresses get equal shares of bytes. Messages of one address and priority keep their order, and no
// priority starves.

// A flowKey identifies the messages that must stay in order.
type flowKey struct {
	address  Address
	to       uint64 // hash of the final address, where address only leads to another router
	priority uint8
}

// A fairQueue holds virtual times, which count bytes.
type fairQueue struct {
	now    [10]int64 // by priority: the start time of the last message taken
	finish map[flowKey]int64
	passed int // messages in a row that left while one of lower priority waited
}

const (
	// spareFlows is how many idle flows a fairQueue may remember.
	spareFlows = 256
	// maxPassed is how many messages may pass those of lower priority before the oldest has a turn.
	maxPassed = 15
)

var flowSeed = maphash.MakeSeed()

// creditPrefix ends the prefix of SendTo, but for a marker that varies from message to message.
var creditPrefix = []byte("/$sluice.1/")

func (c *Copy) flow() flowKey {
	d := c.d
	key := flowKey{address: c.home(), priority: d.Priority}
	if c.prefix == "" && c.outlet.subscription == nil && d.from.anonymous && (c.outlet.hop != nil || c.to.hop != nil) {
		key.to = d.hashTo()
	}
	return key
}

// hashTo is a hash of the message's final address.
func (d *Delivery) hashTo() uint64 {
	to := d.to
	if _, rest, _ := bytes.Cut(to, creditPrefix); len(rest) > 0 {
		to = rest[1:]
	}
	return maphash.Bytes(flowSeed, to)
}

// NextPriority implements transport.Prioritized. A message that has begun inherits the priority of
// the next one, which it blocks. The streams of an address share one turn.
func (s *Sender) NextPriority() (priority int, group any) {
	if s.gone || s.journal != nil {
		return defaultPriority, nil
	}
	if s.next > len(s.taken)/2 { // a queue that never runs empty would grow forever
		n := copy(s.taken, s.taken[s.next:])
		clear(s.taken[n:])
		s.taken, s.next = s.taken[:n], 0
	}
	s.take()
	if s.peer.Router && !s.stream { // which has one pipeline
		s.sortQueue()
	}
	c := s.current
	if s.next < len(s.taken) && (c == nil || s.taken[s.next].c.d.Priority > c.d.Priority) {
		c = s.taken[s.next].c
	}
	switch {
	case c == nil, c.d.own, s.owns.Load(): // at most a drain or an abort is due, or credit messages
		return transport.ControlPriority, nil
	case s.stream:
		group = c.outlet
	}
	return int(c.d.Priority), group
}

// sortQueue gives new messages their start times, and moves them to their places.
func (s *Sender) sortQueue() {
	queue := s.taken[s.next:]
	if len(queue) < 2 {
		return
	}
	sorted := len(queue)
	if s.fair == nil || len(s.fair.finish) > 2*len(queue)+spareFlows {
		s.fair, sorted = &fairQueue{finish: make(map[flowKey]int64)}, 0
	}
	for sorted > 0 && queue[sorted-1].start == 0 {
		sorted--
	}
	for i := sorted; i < len(queue); i++ {
		it := queue[i]
		key := it.c.flow()
		it.start = max(s.fair.now[key.priority], s.fair.finish[key], 1)
		s.fair.finish[key] = it.start + int64(it.c.n)*it.c.d.Largest()
		at := i // no binary search: the rest of a batch that had a turn by age may be at the front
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

func (it *item) precedes(other *item) bool {
	p, q := it.c.d.Priority, other.c.d.Priority
	return p > q || p == q && it.start < other.start
}

// advance has the message that leaves next at the front of the queue.
func (q *fairQueue) advance(queue []item) {
	if queue[0].c.d.Priority <= queue[len(queue)-1].c.d.Priority {
		q.passed = 0
	} else if q.passed++; q.passed > maxPassed {
		q.passed = 0
		promoteOldest(queue)
	}
	now := &q.now[queue[0].c.d.Priority]
	*now = max(*now, queue[0].start)
}

// promoteOldest compares the first message of each priority, and moves the oldest to the front.
func promoteOldest(queue []item) {
	oldest, seen := 0, 0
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
