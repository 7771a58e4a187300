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

// This file is the sending side of memory backpressure between sluice routers.
//
// A router must read everything that another router sends, because that includes the outcomes that free its memory. It
// therefore announces memory limits in its flow frames (memory_offer.go), and the sending router applies them when it binds
// messages to an egress queue (Outlet). Messages beyond the limits wait at their address, which in turn withholds credit
// from their senders. The limits always let an outlet with no messages in flight take one message, so they cannot make
// routers wait for each other in a cycle.
//
// Messages in transit, which this router only relays between two others, do not wait for these limits. Instead, the limits
// are passed on to the router that they come from.
//
// An allowance holds the limits that one neighbour has announced. It is shared by all outlets that use the connection, and
// is atomic. Outlet.outcomes and Outlet.weight are guarded by the lock of the address.

// propMemory is the flow property that carries the memoryLimits. Its value is a binary that holds an encoded list of two
// ulongs.
const propMemory = "sluice.memory"

// memoryLimits are the limits that a router sets for a neighbouring router, in bytes. Zero means no limit.
type memoryLimits struct {
	// queue limits the messages that are queued for the connection and not yet started. They will arrive even if the limits
	// are lowered later.
	queue int64
	// address limits the messages of one address that have no outcome. It is set only while the router is short of memory.
	address int64
}

// An allowance holds the memoryLimits that a neighbour has set for this router, and how much of the queue limit is in use.
type allowance struct {
	queue, address atomic.Int64 // the limits, as in memoryLimits
	queued         atomic.Int64 // bytes that count towards queue
	feeders        feeders      // the offers (this router's limits) to neighbours whose messages are relayed to this one
}

const (
	// weightUnit is the granularity of Copy.weight, in bytes.
	weightUnit = 256
	// streamWeight is roughly how many bytes the next router buffers of a streamed message that it cannot forward.
	streamWeight = 1 << 20
	// An outlet may queue 1/queueShare of the unused part of the queue limit. That always leaves some for other outlets,
	// and the outlets that have queued the most are the first to wait.
	queueShare = 4
	// maxQueue caps the queue limit, in bytes, whatever the neighbour has set. A router behind the neighbour may have less
	// memory, and its limit is passed on only once messages flow. A longer queue would not raise the throughput.
	maxQueue = 8 << 20
	// minQueue is how many bytes each outlet may queue until the neighbour's limit is used up.
	minQueue = 64 << 10
	// An address whose messages keep getting outcomes may exceed the address limit. It may have twice as many messages
	// outstanding as have had an outcome within earningTime plus two round trips, up to earnedBytes (or less under a limit
	// below minLimit). So addresses that flow keep their rate, while addresses whose messages only queue get nothing extra.
	earnedBytes = 128 << 10
	earningTime = int64(20 * time.Millisecond)
	// runMessageBytes is the size that is assumed for each message when the free bytes are converted to a number of
	// messages that may be bound together. Large messages are bound one at a time.
	runMessageBytes = 2 << 10
)

// hearLimits stores the memory limits of an incoming flow, if it has any, and wakes the addresses that wait for this
// neighbour.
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

// encode adds l to the properties of f.
func (l memoryLimits) encode(f *frames.Flow) {
	b, mark := encoding.BeginList(nil)
	b = encoding.AppendUlong(encoding.AppendUlong(b, uint64(l.queue)), uint64(l.address))
	addFlowProperty(f, propMemory, encoding.EndList(b, mark, 2))
}

// decodeLimits reads the value of propMemory. A value that is malformed, or noLimitFrom or more, means no limit.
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

// set stores new limits, and triggers a revision of the offers that depend on them.
func (a *allowance) set(l memoryLimits, by *transport.Conn) {
	a.queue.Store(l.queue)
	a.address.Store(l.address)
	a.feeders.notify(by)
}

// outletQueueLimit returns how many bytes one outlet may have queued. Once the neighbour's limit is used up, an outlet may only
// queue a single message. Otherwise the minimums of hundreds of outlets would add up to many times that limit.
func (a *allowance) outletQueueLimit() int64 {
	limit, queued := a.queue.Load(), a.queued.Load()
	if limit != 0 && queued >= limit {
		return 1
	}
	free := min(cmp.Or(limit, maxQueue), maxQueue) - queued
	return max(free/queueShare, minQueue)
}

// allowance returns the allowance of the router that the outlet leads to. It returns nil if the peer is not a sluice
// router, or if the outlet's next hop has no connection or is only for messages in transit.
func (o *Outlet) allowance() *allowance {
	if o.link != nil {
		return o.link.peer.allowance
	}
	if w := o.hop.way(o.nth); w != nil && !o.hop.transit {
		return w.peer.allowance
	}
	return nil
}

// Throttled reports whether the next router has set a limit per address, which it does when memory is short.
func (o *Outlet) Throttled() bool {
	a := o.allowance()
	return a != nil && a.address.Load() != 0
}

// allowed returns how many more messages the outlet may take within the next router's limits. The result may be negative.
// It is called under the lock of the address.
func (o *Outlet) allowed() int32 {
	a := o.allowance()
	if a == nil {
		return math.MaxInt32
	}
	n := (a.outletQueueLimit() - o.queued.Load() + runMessageBytes - 1) / runMessageBytes
	limit := a.address.Load()
	if limit == 0 {
		o.outcomes = nil
		return int32(n)
	}
	if o.outcomes == nil {
		o.outcomes = &outcomeRate{since: clock.Now(), doneAtStart: o.Done()}
	}
	size := max(int64(o.weight)*weightUnit, deliveryBytes)
	earned := min(2*o.outcomes.recent(o.Done(), clock.Now(), earningTime+2*o.nextHop().RTT()), min(earnedBytes, limit*(earnedBytes/minLimit))/size)
	return int32(min(n, max(limit/size, earned, 1)-o.outstanding()))
}

// An outcomeRate counts the outcomes of a throttled outlet per period. It is guarded by the lock of the address.
type outcomeRate struct {
	since       int64  // when the current period began, by clock.Now
	doneAtStart uint32 // the value of Outlet.Done at that time
	last        uint32 // outcomes in the previous period, scaled to the nominal length of a period
}

// recent returns the number of outcomes in the current or the previous period, whichever is greater. It begins a new period
// if one is due. The argument done is the current value of Outlet.Done.
func (r *outcomeRate) recent(done uint32, now, period int64) int64 {
	if elapsed := now - r.since; elapsed >= period {
		*r = outcomeRate{now, done, uint32(int64(done-r.doneAtStart) * period / elapsed)}
	}
	return int64(max(r.last, done-r.doneAtStart))
}

// outstanding returns the number of the outlet's messages that have no outcome, excluding messages in transit.
func (o *Outlet) outstanding() int64 {
	if o.hop != nil {
		return int64(o.pending.Load() + o.reserved)
	}
	if o.streamHop != nil {
		return int64(o.edgeLoad.Load())
	}
	return int64(o.Load())
}

// countOutstanding adds n to edgeLoad, the count of outstanding messages of an outlet on an edge connection. It leaves out
// a streamed message that was relayed before the routers had agreed on its order (stream_order.go). Two such messages could
// otherwise each hold the allowance that the other needs for the first round of that agreement.
func (o *Outlet) countOutstanding(c *Copy, n int32) {
	if o.streamHop != nil && !c.transit {
		o.edgeLoad.Add(n)
	}
}

// awaitAllowance arranges for the address to be notified of any event that may raise the result of allowed: an outcome, an
// empty queue, or new limits.
func (o *Outlet) awaitAllowance() {
	o.flags.set(outletRationed, true)
	o.nextHop().await(o)
}

// tellAllowance is called after an outcome. It notifies the address if that is waiting for the allowance.
func (o *Outlet) tellAllowance(by *transport.Conn) {
	if o.flags.take(outletRationed) {
		o.tellRoom(by)
	}
}

// weigh charges a newly bound outgoing delivery to the allowance of the next router, if that is a sluice router. An
// ordinary message also counts at the outlet, and updates its estimate of the message size. A message in transit does not,
// but has the limits passed on to the neighbour that sent it. weigh is called under the lock of the address.
func (o *Outlet) weigh(c *Copy) {
	a := c.to.peer.allowance
	if a == nil {
		return
	}
	c.weight = uint16(min((c.d.Largest()+deliveryBytes)/weightUnit, math.MaxUint16))
	queued := a.queued.Add(c.queuedBytes())
	if !c.inTransit() {
		o.queued.Add(c.queuedBytes())
		o.weight = max(c.weight, o.weight-o.weight/16)
		if !c.d.Complete() {
			o.weight = max(o.weight, streamWeight/weightUnit)
		}
		return
	}
	limit := a.queue.Load()
	if limit == 0 {
		return
	}
	c.d.from.peer.offer.recordFeed(a, c.d.Arrived)
	if queued > limit && queued-c.queuedBytes() <= limit {
		a.feeders.notify(nil)
	}
}

// queuedBytes returns the bytes that c counts towards the queue limit.
func (c *Copy) queuedBytes() int64 { return int64(c.n) * int64(c.weight) * weightUnit }

// inTransit reports whether the copy is only relayed by this router, and was therefore bound without regard to any window.
func (c *Copy) inTransit() bool { return c.transit || (c.outlet.hop != nil && c.outlet.hop.transit) }

// unweigh undoes weigh when the transfer of the copy starts, or when the copy leaves its queue unsent. It reports whether
// this has emptied the outlet's queue while the address waits for the allowance, so that the address has to be notified.
func (c *Copy) unweigh() (awaited bool) {
	if c.weight == 0 {
		return false
	}
	n := c.queuedBytes()
	o := c.outlet
	a := c.to.peer.allowance
	c.weight = 0
	if queued, limit := a.queued.Add(-n), a.queue.Load(); limit != 0 && queued <= limit && queued+n > limit {
		a.feeders.notify(nil)
	}
	return !c.inTransit() && o.queued.Add(-n) <= 0 && o.flags.take(outletRationed)
}
