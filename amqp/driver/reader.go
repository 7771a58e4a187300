package driver

import (
	"context"
	"errors"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/sasl"
)

// A connection's reader is the goroutine that currently reads from it: either its own goroutine in readLoop, or an event
// loop in turn. A Driver that is parked at its wire (idle, waiting for input without a goroutine) has no reader.

// errNoInput is the result of a read that would have to wait, from a wire at which a Driver can park.
var errNoInput = errors.New("no input")

// smallBatch is the size in bytes up to which the fixed cost of a system call dominates.
const smallBatch = 16 << 10

// readLoop reads and handles frames until the Driver is parked or has ended.
func (d *Driver) readLoop() {
	var w worklist
	for large := false; ; { // after a large batch, more has usually come
		if !d.in.fresh || d.in.start == d.in.end {
			if !large && d.park() {
				return
			}
			if err := d.read(false); errors.Is(err, errNoInput) {
				large = false
				continue
			} else if err != nil {
				d.readFailed(err)
				return
			}
		}
		large = d.in.end-d.in.start > smallBatch
		d.mu.Lock()
		w.rounds = 0
		pending, quiet := d.consume(&w)
		w.drain()
		if !quiet && !d.await(pending, &w) {
			return
		}
	}
}

// park leaves the Driver without a reader if there is nothing to read, and reports whether it has done so. After a true
// result, the caller must not touch the reader's fields.
func (d *Driver) park() bool {
	if d.readsAhead || !d.wire.drained() {
		return false
	}
	d.in.rest(d.in.need)
	return d.wire.park(d)
}

// consume handles the frames that have been read, and writes the answers. It is called with mu held and releases it. It
// returns the function that computes the next SASL step, if one is pending, and whether the next read may follow without a
// call of await.
func (d *Driver) consume(w *worklist) (pending func(context.Context) sasl.Step, quiet bool) {
	now := time.Now()
	d.in.fresh = false
	d.lastRead.Store(int64(now.Sub(d.started)))
	d.conn.Now = clock.At(now)
	from, unguarded := d.in.start, w.impatient && d.in.isHeartbeat()
	d.in.start = d.conn.Consume(d.in.chunk, d.in.start, d.in.end)
	d.BytesIn.Add(uint64(d.in.start - from))
	d.in.need = d.conn.Need(d.in.chunk.Bytes()[d.in.start:d.in.end])
	if p := d.currentPhase(); p != d.phase {
		d.phase = p
		d.arm(time.Now())
	}
	pending, d.opened = d.conn.Pending(), d.conn.Opened()
	if unguarded { // an event loop has not set its watchdog, so it leaves any other work to a goroutine
		defer (*waitLock)(d).Unlock()
		return pending, pending == nil && d.mayReadOn()
	}
	rest, locked := d.pump(w)
	if !locked {
		return pending, false
	}
	quiet = pending == nil && d.mayReadOn()
	d.release(rest, w)
	d.run(w)
	return pending, quiet
}

func (d *Driver) mayReadOn() bool {
	return d.opened && !d.conn.Ended() && !d.conn.Congested() && !d.mayPause()
}

// isHeartbeat reports whether the unhandled input is exactly one empty frame.
func (in *input) isHeartbeat() bool {
	return string(in.chunk.Bytes()[in.start:in.end]) == "\x00\x00\x00\x08\x02\x00\x00\x00"
}

// await does the blocking work between two reads: it computes a pending SASL step, and waits for congested output to be
// written and for memory. If the connection has ended, await finishes it and returns false.
func (d *Driver) await(pending func(context.Context) sasl.Step, w *worklist) bool {
	if pending != nil {
		d.find(pending)
		d.in.fresh = true
	}
	d.mu.Lock()
	for d.writing && (d.conn.Congested() || d.conn.Ended()) {
		// The peer has to read the pending output before more is read from it.
		d.written.Wait()
	}
	d.awaitMemory()
	ended := d.conn.Ended() || (d.failed && d.conn.Congested())
	if ended {
		d.lose(errEnded)
	}
	d.mu.Unlock()
	// A goroutine that has kicked the Driver meanwhile did not get the lock and did not wait for it, so its work is done
	// here.
	w.rounds = 0
	d.run(w)
	w.drain()
	if ended {
		if !d.conn.PeerClosed() || d.in.start < d.in.end {
			d.lingeringClose()
		}
		d.finish()
	}
	return !ended
}

// readFailed ends a connection from which nothing more will come.
func (d *Driver) readFailed(err error) {
	d.mu.Lock()
	d.lose(err)
	last := d.conn.Ended() && !d.failed
	d.leave()
	if last {
		d.lingeringClose()
	}
	d.finish()
}
