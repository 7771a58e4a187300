package buffers

import "time"

// A Window is a flow-control window that follows the bandwidth-delay product: it is a multiple of the bytes that its owner
// has passed on within one round trip. It grows as they pass, like TCP in slow start, and shrinks by an eighth per round
// trip. Bytes that arrive but are not passed on cause no growth, so a slow receiver keeps the window at its minimum. Growth
// is charged to the window pool.
//
// The zero value is a window at its minimum. It is guarded by its owner. Times are in nanoseconds.
type Window struct {
	size    int64 // 0 at the minimum
	since   int64 // when the current round trip began
	passed  int64 // bytes since then
	expires int64 // when the window counts as idle
	loan    *loan // nil until the window first borrows from the pool
}

// WindowBounds are the limits of a Window in bytes. The owner keeps them, since most are constants.
type WindowBounds struct {
	// Min is the initial size, which costs nothing.
	Min int64
	// Max is the largest size; 0 leaves it to the pool. A window with Max = Min is fixed.
	Max int64
	// Prepaid is the size up to which the pool is not charged, because another window bounds the
	// same bytes and has paid for them.
	Prepaid int64
	// Irrevocable says that a grant cannot be taken back from the peer, however long the peer is idle.
	Irrevocable bool
	// Pool pays for growth.
	Pool *Pool
}

const (
	// LocalRTT is the round-trip time below which windows do not grow.
	LocalRTT = int64(time.Millisecond)
	// LongRTT is the round-trip time from which routers spend memory to save round trips.
	LongRTT = int64(5 * time.Millisecond)
	// A window is idle when nothing has passed for idleTime plus idleTrips round trips.
	idleTime  = int64(2 * time.Second)
	idleTrips = 4
)

// Size is the window in bytes, and at least minimum.
func (w *Window) Size(now, minimum int64) int64 {
	if now >= w.expires {
		return minimum
	}
	return max(w.size, minimum)
}

// Pass counts n bytes that have been passed on. Rtt is the minimum time in which a grant can be
// used and renewed, or 0 if that is unknown. An average would include the queue that the window
// itself causes.
func (w *Window) Pass(now, rtt, n int64, b WindowBounds) {
	if n > 0 && (rtt >= LocalRTT || w.size != 0) {
		w.pass(now, rtt, n, b)
	}
}

func (w *Window) pass(now, rtt, n int64, b WindowBounds) {
	if rtt < LocalRTT {
		w.resize(now, 0, b)
		return
	}
	size := w.Size(now, 0)
	renew := now-w.since >= rtt || now >= w.expires
	if renew {
		trips := (now - w.since) / rtt
		if trips == 1 {
			size = max(size-size/8, b.earned(w.passed)) // a starved window asks again
		}
		for i := int64(1); i < trips && size > max(b.Min, 8); i++ {
			size -= size / 8
		}
		w.since = now
		w.passed = 0
		w.expires = now + idleTime + idleTrips*rtt
	}
	// Growth comes in steps, so that the pool's lock is rarely taken.
	step := max(size, b.Min)/32 + 1
	before := w.passed
	w.passed += n
	want := max(size, b.earned(w.passed))
	if b.Max != 0 {
		want = min(want, b.Max)
	}
	if renew || (want > max(size, b.Min) && before/step != w.passed/step) {
		w.resize(now, want, b)
	}
}

// earned returns the window size for a throughput of passed bytes per round trip. On a lossy path a grant takes up to four
// minimum round trips to come back: TCP's queue adds one, and each retransmission another. Irrevocable grants tie up the
// pool, so they get only enough to about double while the window is the limit.
func (b WindowBounds) earned(passed int64) int64 {
	if b.Irrevocable {
		return passed * 5 / 2
	}
	return passed * 4
}

func (w *Window) resize(now, size int64, b WindowBounds) {
	free := max(b.Min, b.Prepaid)
	if size > free && w.loan == nil {
		w.loan = &loan{pool: b.Pool.orProcess(), irrevocable: b.Irrevocable}
	}
	if w.loan != nil && (size > free || w.size != 0 || w.loan.refused) {
		size = min(size, free+w.loan.pool.windows.lend(w.loan, max(size-free, 0), now, w.expires))
	}
	w.size = size
	if size <= b.Min {
		w.size = 0
	}
}

// Hold says how many bytes wait in memory, or may still arrive, only because the window has grown. The pool stays charged
// for them, even if the window shrinks or nothing passes any more. The pool is never overdrawn, so the owner has to call
// Hold as soon as it makes a grant.
func (w *Window) Hold(n int64) {
	if w.loan != nil {
		w.loan.pool.windows.hold(w.loan, n)
	}
}

// Starved reports whether the window would be larger if the window pool had more free memory.
func (w *Window) Starved(now int64) bool { return w.loan != nil && w.loan.refused && now < w.expires }

// Close returns everything to the pool and resets the window.
func (w *Window) Close() {
	if w.loan != nil {
		w.loan.pool.windows.repay(w.loan)
	}
	*w = Window{}
}
