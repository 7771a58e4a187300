package credit

import (
	"sync/atomic"
	"time"

	"sluice/buffers"
	"sluice/router/base/lock"
)

// A Router is another router that speaks this protocol, as all addresses of this
// one see it. One that has restarted is another Router.
type Router struct {
	ID string
	// Number is what the data plane knows it by.
	Number uint32

	trip   atomic.Int64 // nanoseconds, smoothed; 0 while it is not known
	minRTT atomic.Int64 // the least of the recent samples
	slow   atomic.Int32 // samples in a row that show a long path, up to distantSamples
	burst  atomic.Int64 // bytes sent without credit (burst.go)

	mu    lock.Mutex[Router] // guards the fields below, which are about the last letter of the router
	sent  uint64             // by the clock there
	came  uint64             // by the clock here
	minAt uint64             // when minRTT was last reset, likewise
}

// Stamp puts the times into a letter to the router that leaves now, in microseconds.
func (r *Router) Stamp(l *Letter, now uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l.Sent, l.Echo = now, r.sent
	if l.Echo != 0 {
		l.Held = now - r.came
	}
}

// Heard learns from the times of a letter of the router that has come now.
func (r *Router) Heard(l *Letter, now uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent, r.came = l.Sent, now
	if l.Echo != 0 && l.Echo+l.Held < now {
		if now-r.minAt >= minRTTLife {
			r.minAt = now
			r.minRTT.Store(r.trip.Load())
		}
		r.Measured(int64(now-l.Echo-l.Held) * int64(time.Microsecond))
	}
}

const (
	// minRTTLife is for how many microseconds the minimum holds, since the path may become longer.
	minRTTLife = uint64(10 * time.Second / time.Microsecond)
	// distantSamples tell a long path from a router that was busy for a moment.
	distantSamples = 16
	// firstTrip is what a trip counts as until one has been measured.
	firstTrip = int64(2 * time.Millisecond)
	// leastPatience is the shortest time after which silence means something: a
	// busy machine may take that long.
	leastPatience = int64(50 * time.Millisecond)
)

// Trip is the time that a record and its answer take, in nanoseconds.
func (r *Router) Trip() int64 {
	if t := r.trip.Load(); t != 0 {
		return t
	}
	return firstTrip
}

// MinRTT is the round-trip time without queueing, in nanoseconds; 0 while it is unknown.
func (r *Router) MinRTT() int64 { return r.minRTT.Load() }

// Distant reports whether the path has proved long. One slow sample must not allow bursts: they need no letters, so no
// other sample would follow.
func (r *Router) Distant() bool { return r.slow.Load() == distantSamples }

// Measured adds a round trip that has been measured.
func (r *Router) Measured(trip int64) {
	if least := r.MinRTT(); least == 0 || trip < least {
		r.minRTT.Store(trip)
	}
	if trip < buffers.LongRTT {
		r.slow.Store(0)
	} else {
		r.slow.Store(min(r.slow.Load()+1, distantSamples))
	}
	old := r.trip.Load()
	if old != 0 {
		trip = min(trip, 4*max(old, leastPatience)) // a stall says nothing about the path
		trip = old + (trip-old)/8
	}
	r.trip.Store(max(trip, 1))
}

// patience is how long the router may say nothing before something must be wrong.
func (r *Router) patience() int64 { return max(3*r.Trip(), leastPatience) }
