package spool

import (
	"cmp"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
	"sluice/router/forward"
)

// A job on the disk needs no memory, so a window takes only memory that the router can do without. Otherwise a thousand windows would
// leave none for the workers that could empty them. The windows depend on how much of the router's memory is available:
//
//	more than a quarter   every queue fills its window
//	more than an eighth   only the queues that have a worker do, and the others are rationed
//	less                  all are rationed, and those without a worker give their windows back
//
// A rationed window has rationedBytes, or one job. That job shows the mesh and a polling worker that the queue is not empty. The window
// grows by one job whenever none is left for the workers, so that a failing job or a worker that hangs does not stop the queue.

const (
	minRead       = 16 << 10
	rationedBytes = 4 << 10
	// overdraftInterval is the least time between two reads for which the router has no memory at all.
	overdraftInterval = int64(time.Second)
)

// isAvailable reports whether more than one part in divisor of the router's memory is available.
func (f *feeder) isAvailable(divisor int64) bool {
	pool := f.link.holder.Pool()
	return pool.Limit() == 0 || pool.Available() > pool.Limit()/divisor
}

// allowance returns how many further jobs may be read now.
func (f *feeder) allowance() int {
	credit := f.link.awaitCredit()
	f.isRationed = false
	if credit == 0 || f.isAvailable(4) {
		return credit
	}
	workers := f.q.address.Control().Workers()
	if workers != forward.NoWorker && f.isAvailable(8) {
		return credit
	}
	f.isRationed = true
	window := int(max(rationedBytes/cmp.Or(f.typical, rationedBytes), 1))
	switch {
	case f.out < window:
		return min(window-f.out, credit)
	case workers == forward.WorkersNeedJobs && (f.isAvailable(16) || f.overdraws()):
		return 1
	}
	return 0
}

// hoards reports whether the window takes scarce memory although no worker could empty it.
func (f *feeder) hoards() bool {
	return int64(f.out)*f.typical > minRead && !f.isAvailable(8) && f.q.address.Control().Workers() == forward.NoWorker
}

// overdraws reports whether this queue gets the next overdraft of the spool.
func (f *feeder) overdraws() bool {
	latest := &f.q.spool.overdrawnAt
	then, now := latest.Load(), clock.Now()
	return now-then >= overdraftInterval && latest.CompareAndSwap(then, now)
}

// readBytes returns about how many bytes the credit and the queue's share of the memory are enough for.
func (f *feeder) readBytes() int64 {
	switch {
	case f.isRationed:
		return rationedBytes
	case f.typical >= buffers.MaxChunk/4: // so that a chunk has no room to waste
		return min(f.typical, buffers.MaxChunk)
	}
	want := min(int64(f.credit)*f.typical, f.link.holder.Room()/2)
	return min(max(want, minRead), buffers.MaxChunk)
}

// memory implements reader.
func (f *feeder) memory() *buffers.Holder { return f.link.holder }

// fits implements reader. A job is read whole, so all but a small one wait while memory is scarce, unless a worker is waiting. A job
// that fits into a chunk may then take half of the router's spare memory, and any job may take an overdraft.
func (f *feeder) fits(size int64) bool {
	pool := f.link.holder.Pool()
	available, limit := pool.Available(), pool.Limit()
	switch {
	case limit == 0, size <= minRead, available >= 2*size && !f.isRationed:
		return true
	case len(f.batch) > 0, f.q.address.Control().Workers() != forward.WorkersNeedJobs:
		return false
	}
	return available >= size || (size <= buffers.MaxChunk && available > -limit/8) || f.overdraws()
}
