package links

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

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
	// offerTurnBytes is about how many bytes of jobs that are handed over (job_handover.go) a queue sends in one turn.
	offerTurnBytes = 4 << 10
)

var flowSeed = maphash.MakeSeed()

// creditPrefix is the fixed end of the prefix that SendTo puts before the address of a message for a named router. A marker
// byte follows it, which varies from message to message.
var creditPrefix = []byte("/$sluice.1/")

// flow returns the flow that the messages of c belong to.
func (c *Copy) flow() flowKey {
	d := c.d
	key := flowKey{address: c.boundAddress(), priority: d.Priority}
	addressedByTo := c.routerPrefix == "" && c.outlet.subscription == nil && d.from.anonymous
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
	case c == nil, c.d.isControl, s.own.Load() != nil: // only a drain or an abort can be due, or credit control messages are waiting
		return transport.ControlPriority, nil
	case s.stream:
		group = c.outlet
	}
	return int(c.d.Priority), group
}

// sortQueue assigns virtual start times to the newly queued messages, and merges them into the sorted queue.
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
		it := &queue[i]
		key := it.c.flow()
		it.priority = key.priority
		it.start = max(s.fair.now[key.priority], s.fair.finish[key], 1)
		s.fair.finish[key] = it.start + int64(it.c.n)*it.c.d.Largest()
		if i > sorted && it.sharesTurnWith(&queue[i-1]) {
			it.start = queue[i-1].start
		}
	}
	if slices.IsSortedFunc(queue[max(sorted-1, 0):], compareItems) {
		return
	}
	for i := sorted; i < len(queue); i++ {
		if it := &queue[i]; !it.compact && !it.c.ofShare {
			it.compactContent() // Sender.compact only looks at the end of the queue
		}
	}
	mergeTail(queue, sorted)
}

// sharesTurnWith reports whether the item is sent right after previous, because both are small jobs of one offer. Alternating
// between the offers of many queues job by job would cost both routers a visit to another address for each job.
func (it *queuedCopy) sharesTurnWith(previous *queuedCopy) bool {
	sameOffer := it.c.heir() != nil && it.c.outlet == previous.c.outlet && it.priority == previous.priority
	return sameOffer && it.start-previous.start < offerTurnBytes
}

// mergeTail sorts the items from the index sorted on, and merges them into the items before. It works from the back, so that it
// moves each item once. A binary search would be wrong: the rest of a batch that promoteOldest has moved may be at the front, out of
// order.
func mergeTail(queue []queuedCopy, sorted int) {
	added := slices.Clone(queue[sorted:])
	for i := range added {
		added[i].order = uint32(i)
	}
	slices.SortFunc(added, func(a, b queuedCopy) int { // several times as fast as a stable sort
		return cmp.Or(compareItems(a, b), cmp.Compare(a.order, b.order))
	})
	for i, it := range slices.Backward(added) {
		for sorted > 0 && compareItems(it, queue[sorted-1]) < 0 {
			queue[sorted+i] = queue[sorted-1]
			sorted--
		}
		queue[sorted+i] = it
	}
}

// compareItems orders items by descending priority, and then by start time.
func compareItems(a, b queuedCopy) int {
	if a.priority != b.priority {
		return cmp.Compare(b.priority, a.priority)
	}
	return cmp.Compare(a.start, b.start)
}

// advance is called before the first message of queue is taken. It moves the oldest message to the front if that is due for
// a turn, and advances the virtual time to the start time of the message at the front.
func (q *fairQueue) advance(queue []queuedCopy) {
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
func promoteOldest(queue []queuedCopy) {
	oldest := 0
	seen := 0
	for i := range queue {
		it := &queue[i]
		if it.start == 0 { // not sorted yet
			it.priority = it.c.d.Priority
		}
		if seen&(1<<it.priority) == 0 && it.c.d.Arrived < queue[oldest].c.d.Arrived {
			oldest = i
		}
		seen |= 1 << it.priority
	}
	it := queue[oldest]
	copy(queue[1:], queue[:oldest])
	queue[0] = it
}

// NextPriority implements transport.Prioritized.
func (s *ControlSender) NextPriority() (priority int, group any) {
	return transport.ControlPriority, nil
}
