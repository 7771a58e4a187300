package spool

import (
	"cmp"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
)

// A job on the disk needs no memory, so a window takes only memory that the router can do without. Otherwise a thousand windows would
// leave none for the workers that could empty them. The less memory is available, the fewer queues read:
//
//	more than a quarter   every queue fills its window
//	more than an eighth   only the queues that have a worker
//	less                  these too get only a few jobs at a time, and the others give their windows back

const (
	minRead       = 16 << 10
	rationedBytes = 4 << 10
	// overdraftInterval is the least time between two reads for which the router has no memory at all.
	overdraftInterval = int64(time.Second)
)

// allowance returns how many further jobs may be read now.
func (f *feeder) allowance() int {
	pool := f.link.holder.Pool()
	f.isRationed = f.isMemoryScarce()
	switch {
	case pool.Limit() == 0, pool.Available() > pool.Limit()/4:
	case !f.q.address.Control().HasWorker():
		return 0
	case f.isRationed:
		window := max(rationedBytes/cmp.Or(f.typical, rationedBytes), 1)
		return min(max(int(window)-f.out, 0), f.link.awaitCredit())
	}
	return f.link.awaitCredit()
}

// hoards reports whether the window takes scarce memory although no worker could empty it.
func (f *feeder) hoards() bool {
	return f.out > 0 && f.isMemoryScarce() && !f.q.address.Control().HasWorker()
}

func (f *feeder) isMemoryScarce() bool {
	pool := f.link.holder.Pool()
	return pool.Limit() != 0 && pool.Available() <= pool.Limit()/8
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

// fits implements reader. A job is read whole, so a large one waits while memory is short, unless a worker is waiting for it. One that
// fits into a chunk may take half of the router's spare memory, and a small one is always read. So that every job can leave the disk, the
// spool may exceed these limits for one job in each overdraftInterval.
func (f *feeder) fits(size int64) bool {
	pool := f.link.holder.Pool()
	available, limit := pool.Available(), pool.Limit()
	switch {
	case limit == 0, size <= minRead, available >= 2*size:
		return true
	case size <= buffers.MaxChunk && available > -limit/8:
		return true
	}
	if v := f.q.address.View(); v.Destinations == 0 || v.Waiting > 0 || len(f.batch) > 0 {
		return false
	}
	latest := &f.q.spool.overdrawnAt
	then, now := latest.Load(), clock.Now()
	return available >= size || (now-then >= overdraftInterval && latest.CompareAndSwap(then, now))
}
