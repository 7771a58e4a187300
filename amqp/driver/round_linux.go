package driver

import (
	"errors"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
)

const (
	// longTurn is the CPU time beyond which a turn delays an event loop's other connections noticeably.
	longTurn = 500 * time.Microsecond
	// banFactor says for how many times the length of such a turn a connection is read only by goroutines of its own.
	banFactor = 20
	// timedFor is how long the turns of a connection are timed after a long one. Rarer ones would get around a ban anyway.
	timedFor = banFactor * stuckAfter
)

// A round is the turns that one goroutine gives to the connections that an event loop has found ready.
type round struct {
	worklist
	executor     *executor
	now          int64 // when the last step ended, by clock.Now
	spreadUntil  int64 // until then large reads go to goroutines if other reads wait behind them
	load         load
	queued       bool    // other reads do wait
	busiest      *Driver // had the last large read that was not handed over
	reads, bytes int
	again        []*Driver // have more to read
}

// turn is one pass of readLoop for an event loop. It leaves the writes to other connections to the round, and never waits.
func (d *Driver) turn(w *round) {
	began, cpu := w.now, time.Duration(0)
	timed := began < d.timedUntil
	if timed {
		cpu = threadTime()
	}
	next := d.readOnce(w)
	w.now = clock.Now()
	if took := time.Duration(w.now - began); took > longTurn {
		// On a busy machine most long turns have only been preempted. CPU time tells, but costs a system call.
		if took > stuckAfter || timed && (threadTime()-cpu).Abs() > longTurn { // after a change of threads, it has waited
			d.bannedUntil = w.now + int64(banFactor*took)
		}
		d.timedUntil = max(w.now, d.bannedUntil) + int64(timedFor)
	}
	switch {
	case next != nil:
		w.shared = true
		go func() {
			growStack(0)
			next(d)
		}()
	case !d.park():
		w.again = append(w.again, d)
	}
}

// readOnce reads and handles one batch. It returns what is left for a goroutine, if anything.
func (d *Driver) readOnce(w *round) func(*Driver) {
	if w.now < d.bannedUntil || !d.opened {
		return (*Driver).readLoop
	}
	had := d.in.end - d.in.start
	switch err := d.read(false); {
	case errors.Is(err, errNoInput):
		return nil
	case err != nil:
		return func(d *Driver) { d.readFailed(err) }
	case d.in.end-d.in.start > smallBatch && !w.keeps(d), !d.mu.TryLock():
		d.in.fresh = true
		return (*Driver).readLoop
	}
	if !d.in.isHeartbeat() {
		w.executor.guard()
	}
	w.reads++
	w.bytes += d.in.end - d.in.start - had
	pending, quiet := d.consume(&w.worklist)
	if quiet {
		return nil
	}
	return func(d *Driver) {
		if d.await(pending, new(worklist)) {
			d.readLoop()
		}
	}
}

// keeps decides whether a large read is handled here. One busy connection stays even while the loop is saturated: if all left,
// the loop would only pass work to another core, which costs more and gains nothing.
func (r *round) keeps(d *Driver) bool {
	if r.queued && r.now < r.spreadUntil && d != r.busiest {
		return false
	}
	r.busiest = d
	return true
}

// step reads from d or else kicks o.
func (r *round) step(d *Driver, o transport.Owner) {
	r.rounds = maxRounds - stepRounds
	if d != nil {
		d.turn(r)
		return
	}
	r.executor.guard()
	r.kick(o)
	r.now = clock.Now()
}

// finish does what is left of a round outside a loop.
func (r *round) finish() {
	for _, d := range r.again {
		go d.readLoop()
	}
	r.rounds = 0
	r.drain()
}

// stepRounds is how many times one step writes.
const stepRounds = 4

// threadTime is the CPU time of the current thread.
func threadTime() time.Duration {
	var t unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

// growStack gives a new goroutine the stack of a reader in one step. Otherwise it is copied three times, with all its frames.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}
