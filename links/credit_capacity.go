package links

import (
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// Two windows size a sender's credit. One counts bytes until they have left the router, and starts
// at LinkBytes. The other counts deliveries until their outcome, and starts at Capacity. A client's
// credit is never taken back, so a sender that does not need more gets none.

const (
	// batchTime is the least round trip that capacity is sized for: even a local sender gains from
	// larger batches, up to MostCapacity.
	batchTime = int64(40 * time.Millisecond)
	// Capacity passes MostCapacity only if credit takes at least longPath to come back.
	longPath = int64(10 * time.Millisecond)
	// maxCapacity is its limit then.
	maxCapacity = 1 << 15
	// After quietTime without an outcome, a link's measurements start again.
	quietTime = int64(2 * time.Second)
	// pauseShare divides the delay of an outcome to give the pause before it that shows an empty path.
	pauseShare = 8
)

// tuning is the state of both windows. A link has none until a message arrives.
type tuning struct {
	bytes  buffers.Window
	taken  int64 // deliveries that bytes has seen
	weight int64 // their estimated bytes, less what has been reported as passed on
	fanOut bool  // the size estimate includes multicast copies

	copyBytes int64 // memory for the copies of a recent message, until their outcomes

	deliveries buffers.Window // each counts as deliveryBytes
	done       int64          // deliveries that it has seen
	doneAt     int64          // when the last of them was
	streak     int64          // how many since the link was quiet

	gathering *gathering // nil until a message has forked

	starvedUntil int64 // see NoteStarved
	followers    int64 // deliveries that have taken the link's credit, and come on stream links (stream_pipeline.go)

	// The time from arrival to outcome.
	minDelay int64
	paused   pausedDelay
}

// A pausedDelay is that of the latest outcome after a pause. Unlike the minimum, it shows distant
// receivers on a link that has near ones too.
type pausedDelay struct{ delay, until int64 }

// add takes the delay of an outcome, and the time since the one before.
func (p *pausedDelay) add(now, delay, pause int64) {
	if pause*pauseShare >= delay && delay > p.at(now) {
		p.delay, p.until = delay, now+quietTime
	}
}

// at returns the delay; 0 if it is out of date.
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

// arrivals is the number of deliveries that the windows are tuned by.
func (r *Receiver) arrivals() int64 {
	if r.tuning == nil {
		return int64(r.Counters.Deliveries)
	}
	return int64(r.Counters.Deliveries) + r.tuning.followers
}

// timeOutcome measures the outcome of a delivery that arrived at that time.
func (r *Receiver) timeOutcome(arrived int64) {
	t, now := r.tuningState(), r.Conn().Now
	delay, pause := min(max(now-arrived, 1), quietTime), now-t.doneAt
	if t.minDelay == 0 || delay < t.minDelay || pause >= quietTime {
		t.minDelay = delay
	}
	t.paused.add(now, delay, pause)
}

// tune tells the windows what has been passed on since the last call.
func (r *Receiver) tune() {
	if r.arrivals() == 0 || r.gone {
		return
	}
	t, c := r.tuningState(), r.Conn()
	if t.gathering != nil {
		if r.gatheredExcess() > 0 {
			r.wants.Store(true) // to hear when they leave
		}
		t.gathering.window.Hold(r.gatheredExcess())
	}
	if r.budgets.MostCapacity != 0 {
		r.tuneCapacity(t, c)
	}
	if r.budgets.TuneBytes && !r.transit && (r.growth > 0 || c.Distant()) {
		r.tuneBytes(t, c)
	} else {
		t.taken = r.arrivals()
	}
}

func (r *Receiver) tuneCapacity(t *tuning, c *transport.Conn) {
	base, prepaid := int64(r.budgets.Capacity), int64(max(r.budgets.Capacity, r.budgets.MostCapacity))
	open := r.open.Load() + r.newOpen
	if r.transit { // its credit returns on arrival, and each address has a window of its own
		open, prepaid = 0, maxCapacity
	}
	if t.deliveries.Hold(r.pooled(open)); open > prepaid {
		r.wants.Store(true) // to hear when they leave
	}
	if n := r.arrivals() - open - t.done; n > 0 {
		if c.Now-t.doneAt >= quietTime {
			t.streak = 0
		}
		t.done, t.doneAt, t.streak = t.done+n, c.Now, t.streak+n
		rtt, limit := c.RTT(), int64(maxCapacity)
		if !r.transit {
			rtt, limit = t.cycle(c, base, prepaid, r.budgets.LinkBytes)
		}
		if r.transit || 4*r.bytes.Load() < 3*r.most*r.size.bytes { // the receivers keep up
			t.deliveries.Pass(c.Now, rtt, n*deliveryBytes,
				buffers.WindowBounds{Min: base * deliveryBytes, Max: limit * deliveryBytes, Prepaid: prepaid * deliveryBytes, Pool: c.Holder().Pool()})
		}
	}
	r.most = t.deliveries.Size(c.Now, base*deliveryBytes) / deliveryBytes
}

// cycle returns how long a credit takes to come back, and how far the capacity may grow for that.
func (t *tuning) cycle(c *transport.Conn, base, local, linkBytes int64) (rtt, limit int64) {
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
	if t.fanOut && near && rtt < batchTime { // the copies make the batches large, and more messages would only wait
		local = max(base, min(local, linkBytes/t.copyBytes))
	}
	return max(rtt, batchTime), local
}

func (r *Receiver) tuneBytes(t *tuning, c *transport.Conn) {
	taken, waiting, bounds := r.arrivals(), r.bytes.Load()+r.newBytes, r.Session().LinkBounds(r.budgets.LinkBytes)
	if t.fanOut { // copies last until the outcome, and no session window bounds them
		taken, waiting, bounds = taken-r.open.Load()-r.newOpen, 0, buffers.WindowBounds{Min: bounds.Min, Pool: bounds.Pool}
	}
	t.weight += (taken - t.taken) * r.size.bytes
	t.taken = taken
	if t.weight > waiting {
		t.bytes.Pass(c.Now, c.RTT(), t.weight-waiting, bounds)
		t.weight = waiting
	}
	r.growth = t.bytes.Size(c.Now, bounds.Min) - bounds.Min
}

// endTuning returns the link's growth to the pool.
func (r *Receiver) endTuning() {
	if t := r.tuning; t != nil {
		t.bytes.Close()
		t.deliveries.Close()
		if t.gathering != nil {
			t.gathering.window.Close()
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
