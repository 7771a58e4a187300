//go:build !portable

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
	// banFactor sets the length of a ban: after a long turn, a connection is read only by goroutines of its own for
	// banFactor times the length of that turn.
	banFactor = 20
	// timedFor is how long the CPU time of a connection's turns is measured after a long turn. Long turns that are further
	// apart would not fall within a ban anyway.
	timedFor = banFactor * stuckAfter
)

// A round is the state of one goroutine while it gives a turn to each connection that an event loop has found ready.
type round struct {
	worklist
	executor     *executor
	now          int64 // when the last step ended, by clock.Now
	spreadUntil  int64 // until then large reads go to goroutines if other reads wait behind them
	load         load
	queued       bool    // other reads wait behind the current one
	busiest      *Driver // had the last large read that was not offloaded
	reads, bytes int
	again        []*Driver // connections that have more to read
}

// turn is one pass of readLoop for an event loop. It leaves the writes to other connections to the round, and never waits.
func (d *Driver) turn(w *round) {
	began := w.now
	cpu := time.Duration(0)
	timed := began < d.timedUntil
	if timed {
		cpu = threadTime()
	}
	next := d.readOnce(w)
	w.now = clock.Now()
	if took := time.Duration(w.now - began); took > longTurn {
		// On a busy machine most long turns have only been preempted. CPU time shows the difference, but reading it costs a
		// system call.
		if took > stuckAfter || (timed && (threadTime()-cpu).Abs() > longTurn) { // a change of threads means that the turn has blocked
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

// readOnce reads from the connection once and handles the frames. If the rest of the work needs a goroutine, it returns the
// function for that goroutine to run, and otherwise nil.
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

// keeps reports whether this round handles a large read of d itself. One busy connection stays even while the loop is
// saturated: if all of them left, the loop would only pass work to another core, which costs more and gains nothing.
func (r *round) keeps(d *Driver) bool {
	if r.queued && r.now < r.spreadUntil && d != r.busiest {
		return false
	}
	r.busiest = d
	return true
}

// step reads from d or, if d is nil, kicks o.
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

// finish completes a round that no further batch follows. Connections with more to read get goroutines, and the pending
// kicks are run.
func (r *round) finish() {
	for _, d := range r.again {
		go d.readLoop()
	}
	r.rounds = 0
	r.drain()
}

// stepRounds is the maximum number of writes in one step.
const stepRounds = 4

// threadTime is the CPU time of the current thread.
func threadTime() time.Duration {
	var t unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

// growStack grows the stack of a new goroutine at once to the size that a reader needs. Otherwise the stack is copied three
// times, with all its frames.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}
