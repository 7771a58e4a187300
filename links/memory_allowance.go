package links

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// Backpressure for memory between sluice routers.
//
// A router reads all that another one sends, since that includes the outcomes that free its memory. So it tells
// the other in flow frames how much may come (memory_offer.go), and the other applies that when it binds messages. The rest
// waits at its address, where it costs the senders their credit. An outlet with nothing under way may always take
// one message, so routers never wait for each other.

// propMemory is the flow property with the memoryLimits, as a list of two ulongs.
const propMemory = "sluice.memory"

// memoryLimits are what a router allows a neighbour, in bytes. Zero is no limit.
type memoryLimits struct {
	queue   int64 // bound to the connection and not begun: that will arrive whatever is said later
	address int64 // without an outcome, for one address; set only while the router is short of memory
}

// An allowance is the memoryLimits that a neighbour has set for this router.
type allowance struct {
	queue, address atomic.Int64
	queued         atomic.Int64 // bytes that count towards queue
	feeders        feeders      // the neighbours whose messages go there in transit
}

const (
	// weightUnit is the granularity of Copy.weight, in bytes.
	weightUnit = 256
	// streamWeight is about what the next router holds of a stream that it cannot pass on.
	streamWeight = 1 << 20
	// queueShare divides what the other outlets leave of the queue limit to give the part of one. There is
	// always some left, so those that have queued the most wait first.
	queueShare = 4
	// maxQueue applies whatever the neighbour has set, since a router behind it may have less memory, and says so only
	// when messages come. A longer queue would carry no more.
	maxQueue = 8 << 20
	// minQueue is what each outlet may have queued, however much the others have.
	minQueue = 64 << 10
	// earnedBytes is what an address may have without an outcome under a limit of minLimit, if half as many messages have had
	// one within earningTime and two round trips. So those that flow keep their rate, and those that queue get no more.
	earnedBytes = 128 << 10
	earningTime = int64(20 * time.Millisecond)
	// runMessageBytes is what the messages that are bound together count as in advance. Large ones are bound one at a time.
	runMessageBytes = 2 << 10
)

// hearLimits takes the limits from a flow, if it has any.
func (s *Sender) hearLimits(f *frames.Flow) {
	value, found := encoding.Lookup(f.Properties, propMemory)
	if !found {
		return
	}
	s.peer.allowance.set(decodeLimits(&value), s.conn)
	if s.way != nil {
		s.way.changed(s.conn)
	} else if h := s.peer.StreamHop; h != nil {
		h.changed(s.conn)
	}
}

func (l memoryLimits) encode(f *frames.Flow) {
	b, mark := encoding.BeginList(nil)
	b = encoding.AppendUlong(encoding.AppendUlong(b, uint64(l.queue)), uint64(l.address))
	addFlowProperty(f, propMemory, encoding.EndList(b, mark, 2))
}

// decodeLimits reads the property. What is malformed or too large is no limit.
func decodeLimits(value *encoding.Decoder) (l memoryLimits) {
	encoded, _ := value.Binary()
	d := encoding.NewDecoder(encoded)
	_, items, err := d.List()
	for _, field := range []*int64{&l.queue, &l.address} {
		var n uint64
		if err == nil {
			n, err = items.Ulong()
		}
		if err == nil && n < noLimitFrom {
			*field = int64(n)
		}
	}
	return l
}

func (a *allowance) set(l memoryLimits, by *transport.Conn) {
	a.queue.Store(l.queue)
	a.address.Store(l.address)
	a.feeders.notify(by)
}

// allowance is that of the router that the outlet leads to; nil if that is no sluice router.
func (o *Outlet) allowance() *allowance {
	if o.link != nil {
		return o.link.peer.allowance
	}
	if w := o.hop.way(o.nth); w != nil && !o.hop.transit {
		return w.peer.allowance
	}
	return nil
}

// Throttled reports whether the next router is short of memory for this one.
func (o *Outlet) Throttled() bool {
	a := o.allowance()
	return a != nil && a.address.Load() != 0
}

// allowed is how many more messages the next router has memory for. It is called under the lock of the address.
func (o *Outlet) allowed() int32 {
	a := o.allowance()
	if a == nil {
		return math.MaxInt32
	}
	free := min(cmp.Or(a.queue.Load(), maxQueue), maxQueue) - a.queued.Load()
	n := (max(free/queueShare, minQueue) - o.queued.Load() + runMessageBytes - 1) / runMessageBytes
	limit := a.address.Load()
	if limit == 0 {
		o.outcomes = nil
		return int32(n)
	}
	if o.outcomes == nil {
		o.outcomes = &outcomeRate{since: clock.Now(), mark: o.Done()}
	}
	size := max(int64(o.weight)*weightUnit, deliveryBytes)
	earned := min(2*o.outcomes.recent(o.Done(), clock.Now(), earningTime+2*o.nextHop().RTT()), min(earnedBytes, limit*(earnedBytes/minLimit))/size)
	return int32(min(n, max(limit/size, earned, 1)-o.outstanding()))
}

// An outcomeRate counts the outcomes of an outlet in periods, while it is throttled.
type outcomeRate struct {
	since int64  // when the period began
	mark  uint32 // Outlet.Done then
	last  uint32 // outcomes in the period before
}

// recent returns the number of outcomes in about one period.
func (r *outcomeRate) recent(done uint32, now, period int64) int64 {
	if elapsed := now - r.since; elapsed >= period {
		*r = outcomeRate{now, done, uint32(int64(done-r.mark) * period / elapsed)}
	}
	return int64(max(r.last, done-r.mark))
}

// outstanding is the number of messages without an outcome, but for those in transit.
func (o *Outlet) outstanding() int64 {
	if o.hop != nil {
		return int64(o.pending.Load() + o.reserved)
	}
	if o.streamHop != nil {
		return int64(o.edgeLoad.Load())
	}
	return int64(o.Load())
}

// countOutstanding adds n to edgeLoad, unless c is a stream that was relayed before it had its order. Two such
// streams could otherwise each hold the allowance that the other needs for its first round.
func (o *Outlet) countOutstanding(c *Copy, n int32) {
	if o.streamHop != nil && !c.transit {
		o.edgeLoad.Add(n)
	}
}

// awaitAllowance has the address told of whatever may allow more.
func (o *Outlet) awaitAllowance() {
	o.rationed.Store(true)
	o.nextHop().await(o)
}

// tellAllowance follows an outcome, which may allow more.
func (o *Outlet) tellAllowance(by *transport.Conn) {
	if o.rationed.Load() && o.rationed.Swap(false) {
		o.tellRoom(by)
	}
}

// weigh counts a copy that is bound to a sluice router.
func (o *Outlet) weigh(c *Copy) {
	a := c.to.peer.allowance
	if a == nil {
		return
	}
	c.weight = uint16(min((c.d.Largest()+deliveryBytes)/weightUnit, math.MaxUint16))
	queued := a.queued.Add(c.queuedBytes())
	if !c.inTransit() {
		o.queued.Add(c.queuedBytes())
		if o.weight = max(c.weight, o.weight-o.weight/16); !c.d.Complete() {
			o.weight = max(o.weight, streamWeight/weightUnit)
		}
		return
	}
	limit := a.queue.Load()
	if limit == 0 {
		return
	}
	c.d.from.peer.offer.feeds(a, c.d.Arrived)
	if queued > limit && queued-c.queuedBytes() <= limit {
		a.feeders.notify(nil)
	}
}

func (c *Copy) queuedBytes() int64 { return int64(c.n) * int64(c.weight) * weightUnit }

// inTransit reports whether the copy was bound without regard to any window.
func (c *Copy) inTransit() bool { return c.transit || c.outlet.hop != nil && c.outlet.hop.transit }

// unweigh undoes weigh when the copy is begun, or leaves its queue unsent. It reports whether the address waits for that.
func (c *Copy) unweigh() (awaited bool) {
	if c.weight == 0 {
		return false
	}
	n, o, a := c.queuedBytes(), c.outlet, c.to.peer.allowance
	c.weight = 0
	if queued, limit := a.queued.Add(-n), a.queue.Load(); limit != 0 && queued <= limit && queued+n > limit {
		a.feeders.notify(nil)
	}
	return !c.inTransit() && o.queued.Add(-n) <= 0 && o.rationed.Load() && o.rationed.Swap(false)
}
