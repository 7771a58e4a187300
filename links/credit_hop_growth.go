package links

import (
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// batchBytes is what may be without an outcome at a next hop before growth, for a multicast address and for
// unsettled messages up an uplink. It leaves room for receivers that settle in batches.
const batchBytes = 8 << 20

// hopGrowth widens the limits of an outlet whose next hop grants no credit per address: multicast,
// receivers at Qpid Dispatch, and the anonymous link of an uplink. It follows the bytes that get an outcome
// per round trip.
type hopGrowth struct {
	// extra is the growth in bytes. It is credited to the outlet's account, which raises both marks.
	extra atomic.Int64
	// batches says that the window is at least batchBytes. It changes under the lock of the address.
	batches atomic.Bool

	mu     mutex[hopGrowth] // guards the fields below, and changes of extra
	window buffers.Window

	// See farthest.
	doneAt     int64 // when the last outcome came
	newestSent int64 // when the newest message with an outcome was sent
	paused     pausedDelay
}

// RTT is the minimum round-trip time to the next router in nanoseconds; 0 if it is unknown.
func (h *Hop) RTT() (rtt int64) {
	for _, w := range h.Ways() {
		rtt = max(rtt, w.Conn.RTT())
	}
	return rtt
}

// tuned tells whether the outlet leads to a hop without a fixed window.
func (o *Outlet) tuned() bool { return o.hop != nil && o.hop.budgets.Capacity == 0 }

// toInterior tells whether the outlet leads up the anonymous link of an edge router.
func (o *Outlet) toInterior() bool { return o.tuned() && o.hop.side != nil }

// InTransit tells whether a multicast copy of d is exempt from the window: it neither waits for it nor
// counts in it. The message counts in the window of the first sluice interior router until its outcome.
// If it waited for a second one, the routers of a ring would fill their windows and wait for each other.
func (o *Outlet) InTransit(d *Delivery) bool {
	return o.tuned() && d.from.peer.Sluice && !d.reentered && d.Origin != 0
}

func (o *Outlet) extra() int64 {
	if g := o.growth.Load(); g != nil {
		return g.extra.Load()
	}
	return 0
}

func (o *Outlet) growthState() *hopGrowth {
	if o.growth.Load() == nil {
		o.growth.CompareAndSwap(nil, new(hopGrowth))
	}
	return o.growth.Load()
}

// allowBatches widens the window for an unsettled message that goes to the interior router. That router
// does not say whether the message waits there, or has reached a receiver that settles in batches. It is
// called under the lock of the address, which looks for room by itself.
func (o *Outlet) allowBatches(c *Copy) {
	if c.multi || c.d.Presettled() || !o.toInterior() {
		return
	}
	if g := o.growthState(); !g.batches.Load() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.batches.Store(true)
		o.account.budget.Credit(g.update(o, c.d.Arrived))
	}
}

// maxWindow is the most messages that may be without an outcome.
func (o *Outlet) maxWindow() int32 { return hopWindow + int32(o.extra()/deliveryBytes) }

// grow counts a copy that the receiver has settled. The round trip is the shortest time to an outcome
// since the outlet was last empty, so a queue at a slow receiver does not lengthen it.
func (o *Outlet) grow(c *Copy, by *transport.Conn) {
	rtt, took := o.minRTT.Load(), max(by.Now-c.sentAt, 1)
	if rtt == 0 || took < rtt {
		rtt = took
		o.minRTT.Store(rtt)
	}
	if o.pending.Load() <= c.n {
		o.minRTT.Store(0)
	}
	if o.toInterior() && !c.multi {
		rtt = max(rtt, o.growthState().farthest(by.Now, c.sentAt))
	}
	if rtt < buffers.LongRTT {
		return
	}
	g, base := o.growthState(), o.account.budget.High
	n := int64(c.n) * deliveryBytes
	g.mu.Lock()
	// A message counts as at least its share of the initial window, so the count grows too.
	g.window.Pass(by.Now, rtt, max(c.encoded+n, int64(c.n)*base/hopWindow), buffers.WindowBounds{Min: base, Pool: o.memory})
	more := g.update(o, by.Now)
	g.mu.Unlock()
	o.account.uncharge(more, by)
}

// farthest returns the round trip of the most distant receivers, for an outlet that carries many addresses.
// Only a message that others have overtaken counts, since a receiver that stalls causes a pause too. Once
// the window has grown there are no pauses, so the measurement stands while outcomes take that long.
func (g *hopGrowth) farthest(now, sentAt int64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	took := now - sentAt
	if sentAt < g.newestSent && took < quietTime {
		g.paused.add(now, took, now-g.doneAt)
	}
	g.doneAt, g.newestSent = now, max(g.newestSent, sentAt)
	rtt := g.paused.at(now)
	if rtt != 0 && took > rtt-rtt/8 && took < 2*rtt {
		g.paused.until = now + quietTime
	}
	return rtt
}

// update follows the window, and returns by how much it has grown. It is called under g.mu.
func (g *hopGrowth) update(o *Outlet, now int64) (more int64) {
	base := o.account.budget.High
	extra := g.window.Size(now, base) - base
	if g.batches.Load() {
		extra = max(extra, batchBytes-base)
	}
	if more = extra - g.extra.Swap(extra); more < 0 {
		o.account.budget.Charge(-more)
	}
	if o.adaptive == nil {
		o.fitWindow()
	}
	return max(more, 0)
}

// fitWindow sets the window in messages. It bounds the bytes of multicast copies too, which ignore the
// marks of the account.
func (o *Outlet) fitWindow() {
	fit := (batchBytes + o.extra()) / int64(max(o.copySize.Load(), 1))
	o.window.Store(int32(min(int64(o.maxWindow()), fit)))
}

// sizeCopy adds a multicast copy on a shared link to their average size.
func (o *Outlet) sizeCopy(d *Delivery) {
	old := o.copySize.Load()
	if step := (int32(min(d.Largest(), streamAbove)) - old) / 16; step != 0 {
		o.copySize.Store(old + step)
		o.fitWindow()
	}
}

// ExpireGrowth shrinks an idle window, and keeps the pool charged for a stalled one. It is called every
// second, under the lock of the address.
func (o *Outlet) ExpireGrowth(now int64) {
	g := o.growth.Load()
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if o.Load() == 0 {
		g.batches.Store(false)
	}
	if g.window.Size(now, 0) == 0 {
		g.update(o, now)
	}
	if g.window.Starved(now) {
		o.NoteBottleneck(now, transport.BottleneckMemoryPool)
	}
	free := o.account.budget.High
	if o.copySize.Load() > 0 || g.batches.Load() {
		free = batchBytes
	}
	g.window.Hold(o.Outgoing() - free)
}

// Idle tells whether the outlet has no messages, and no grown window that has to expire. It is called
// under the lock of the address.
func (o *Outlet) Idle() bool {
	unsettled := o.Load() > 0 || o.concluded.Load() > 0
	return !unsettled && o.Outgoing() <= 0 && o.extra() == 0
}

func (o *Outlet) closeGrowth() {
	if g := o.growth.Load(); g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.window.Close()
	}
}
