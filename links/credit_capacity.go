package links

import (
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// This file sizes the credit of an incoming link (Receiver) to the bandwidth-delay product of its path. receiver_credit.go
// grants the credit, within two windows that are tuned here:
//
//	byte window      counts bytes until they have left the router; starts at Budgets.LinkBytes
//	delivery window  counts deliveries until their outcome; starts at Budgets.Capacity, and is the link's "capacity"
//
// Each is a buffers.Window, which grows with the amount that is passed on per round trip. Growth beyond a prepaid size is
// charged to the window pool, a shared memory budget. A window grows only when the sender uses it, because the router does
// not reduce credit that it has granted to a client, and can only ask the client to drain it. The state of both windows is
// guarded by the lock of the link's connection, and all times are in nanoseconds.

const (
	// batchTime is the shortest round trip for which the capacity is sized. Even a local sender gains from larger batches,
	// up to MostCapacity.
	batchTime = int64(40 * time.Millisecond)
	// longPath is how long credit must take to come back before the capacity may exceed MostCapacity.
	longPath = int64(10 * time.Millisecond)
	// maxCapacity is the limit of the capacity on such a long path, in deliveries.
	maxCapacity = 1 << 15
	// quietTime is the time without an outcome after which a link's measurements start again.
	quietTime = int64(2 * time.Second)
	// An outcome that follows a pause of at least 1/pauseShare of its own delay shows that the path was empty, so that the
	// delay includes no queueing.
	pauseShare = 8
)

// tuning is the state of both windows. It is allocated on first use, so a link without traffic has none.
type tuning struct {
	bytes           buffers.Window // the byte window
	countedArrivals int64          // deliveries that have been added to pendingBytes
	pendingBytes    int64          // their estimated bytes, minus the bytes already reported to the byte window as passed on
	fanOut          bool           // multicast copies need more memory than the message itself, and the size estimate includes them

	copyBytes int64 // bytes that the multicast copies of a recent message need until their outcomes

	deliveries buffers.Window // the delivery window, in which each delivery counts as deliveryBytes
	done       int64          // completed deliveries that tuneCapacity has counted
	doneAt     int64          // when done last increased
	streak     int64          // deliveries completed since the link was last idle for quietTime

	gathering *gathering // the window for collecting large messages with several destinations; nil until needed

	starvedUntil int64 // when the last report of NoteStarved expires
	followers    int64 // deliveries that used this link's credit but arrived on stream links (stream_pipeline.go)

	// Two measurements of the delay from the arrival of a delivery to its outcome.
	minDelay int64 // the minimum since the link was last idle; 0 if unknown
	paused   pausedDelay

	stall stallTimer
}

// A pausedDelay is the longest recent delay of an outcome that followed a pause, and the time until which it is valid.
// Unlike the minimum delay, it reveals distant receivers on a link that also has nearby receivers.
type pausedDelay struct{ delay, until int64 }

// add records the delay of an outcome, where pause is the time since the previous outcome. It ignores the sample if the
// pause was too short, or if a longer delay is still valid.
func (p *pausedDelay) add(now, delay, pause int64) {
	if pause*pauseShare >= delay && delay > p.at(now) {
		p.delay = delay
		p.until = now + quietTime
	}
}

// at returns the delay, or 0 if it has expired at the time now.
func (p *pausedDelay) at(now int64) int64 {
	if now >= p.until {
		return 0
	}
	return p.delay
}

func (r *Receiver) tuningState() *tuning {
	if r.tuning == nil {
		r.tuning = new(tuning)
	}
	return r.tuning
}

// arrivals returns the number of deliveries that have used the link's credit, including any that arrived on stream links.
func (r *Receiver) arrivals() int64 {
	if r.tuning == nil {
		return int64(r.Counters.Deliveries)
	}
	return int64(r.Counters.Deliveries) + r.tuning.followers
}

// timeOutcome records the delay of a delivery that is being settled now, and that arrived at the given time.
func (r *Receiver) timeOutcome(arrived int64) {
	t := r.tuningState()
	now := r.Conn().Now
	delay := min(max(now-arrived, 1), quietTime)
	pause := now - t.doneAt
	if t.minDelay == 0 || delay < t.minDelay || pause >= quietTime {
		t.minDelay = delay
	}
	t.paused.add(now, delay, pause)
}

// tune reports to the windows how many deliveries and bytes have been passed on since the last call, and updates the link's
// capacity (r.most) and the growth of its byte window (r.growth).
func (r *Receiver) tune() {
	if r.arrivals() == 0 || r.gone {
		return
	}
	t := r.tuningState()
	c := r.Conn()
	if t.gathering != nil {
		if r.gatheredExcess() > 0 {
			r.wants.Store(true) // be notified when the collected bytes leave, to release them in the pool
		}
		t.gathering.window.Hold(r.gatheredExcess())
	}
	if r.budgets.MostCapacity != 0 {
		r.tuneCapacity(t, c)
	}
	if r.budgets.TuneBytes && !r.transit && (r.growth > 0 || c.Distant()) {
		r.tuneBytes(t, c)
	} else {
		t.countedArrivals = r.arrivals()
	}
}

// tuneCapacity updates the delivery window, and sets the link's capacity from it. Completed deliveries do not count towards
// growth while the link's undelivered bytes show that the receivers are falling behind.
func (r *Receiver) tuneCapacity(t *tuning, c *transport.Conn) {
	base := int64(r.budgets.Capacity)
	prepaid := int64(max(r.budgets.Capacity, r.budgets.MostCapacity))
	open := r.usedSlots() + int64(r.newOpen)
	// On a link that carries many addresses from another router, credit is renewed when a message arrives, and each address
	// has a window of its own.
	if r.transit {
		open = 0
		prepaid = maxCapacity
	}
	t.deliveries.Hold(r.pooled(open))
	if open > prepaid {
		r.wants.Store(true) // be notified when the deliveries complete, to release them in the pool
	}
	if n := r.arrivals() - open - t.done; n > 0 {
		if c.Now-t.doneAt >= quietTime {
			t.streak = 0
		}
		t.done = t.done + n
		t.doneAt = c.Now
		t.streak = t.streak + n
		rtt := c.RTT()
		limit := int64(maxCapacity)
		if !r.transit {
			rtt, limit = t.creditCycle(c, base, prepaid, r.budgets.LinkBytes)
		}
		if r.transit || 4*r.bytes.Load() < 3*r.most*r.size.bytes { // the receivers keep up
			t.deliveries.Pass(c.Now, rtt, n*deliveryBytes,
				buffers.WindowBounds{Min: base * deliveryBytes, Max: limit * deliveryBytes, Prepaid: prepaid * deliveryBytes, Pool: c.Holder().Pool()})
		}
	}
	r.most = t.deliveries.Size(c.Now, base*deliveryBytes) / deliveryBytes
}

// creditCycle returns how long a credit takes to come back, and the limit in deliveries up to which the capacity may grow.
// An rtt of 0 keeps the window at its minimum. The argument base is the initial capacity, local is the limit for short
// paths, and linkBytes is the link's byte budget.
func (t *tuning) creditCycle(c *transport.Conn, base, local, linkBytes int64) (rtt, limit int64) {
	rtt = c.RTT() + t.minDelay
	near := rtt < buffers.LongRTT
	switch {
	case rtt < longPath && t.streak < base:
		return 0, base
	case rtt >= longPath && t.deliveries.Size(c.Now, 0) >= local*deliveryBytes:
		return max(rtt, batchTime), maxCapacity
	case t.paused.at(c.Now) != 0:
		rtt = c.RTT() + t.paused.delay
	}
	// Multicast copies already make the batches large, so more messages would only wait.
	if t.fanOut && near && rtt < batchTime {
		local = max(base, min(local, linkBytes/t.copyBytes))
	}
	return max(rtt, batchTime), local
}

// tuneBytes updates the byte window, and sets r.growth from it. It estimates the bytes that have been passed on as the
// number of arrivals times the typical message size, minus the bytes that are still in the router.
func (r *Receiver) tuneBytes(t *tuning, c *transport.Conn) {
	taken, waiting, bounds := r.arrivals(), r.bytes.Load()+r.newBytes, r.Session().LinkBounds(r.budgets.LinkBytes)
	if t.fanOut { // multicast copies use memory until the outcome, and no session window bounds them
		taken, waiting, bounds = taken-r.open.Load()-int64(r.newOpen), 0, buffers.WindowBounds{Min: bounds.Min, Pool: bounds.Pool}
	}
	t.pendingBytes += (taken - t.countedArrivals) * r.size.bytes
	t.countedArrivals = taken
	if t.pendingBytes > waiting {
		t.bytes.Pass(c.Now, c.RTT(), t.pendingBytes-waiting, bounds)
		t.pendingBytes = waiting
	}
	r.growth = t.bytes.Size(c.Now, bounds.Min) - bounds.Min
}

// endTuning closes the windows of a link that has ended, which returns their memory to the window pool.
func (r *Receiver) endTuning() {
	if t := r.tuning; t != nil {
		t.bytes.Close()
		t.deliveries.Close()
		if t.gathering != nil {
			t.gathering.window.Close()
			t.gathering.timer.Stop()
		}
	}
}

// Bottleneck implements transport.Limited.
func (r *Receiver) Bottleneck(now int64) transport.Bottleneck {
	if t := r.tuning; t != nil && (now < t.starvedUntil || t.bytes.Starved(now) || t.deliveries.Starved(now)) {
		return transport.BottleneckMemoryPool
	}
	return transport.BottleneckNone
}
