package driver

import (
	"runtime"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
)

// A coalescer lets the readers of several connections share one write to a busy peer. The first
// reader leads: it yields to the goroutines that are runnable already, and then writes. Readers
// that come meanwhile leave their work to it. No timer is involved, so nothing waits while a CPU
// has nothing to do.
//
// The runtime does not tell whether others are runnable, and a yield is not free. But it is much
// cheaper than a write, so each saved write pays for several. When those are used up, or a yield
// was slow, the coalescer backs off exponentially.
type coalescer struct {
	members atomic.Int32  // readers that share the next write; 0 if nobody leads
	source  atomic.Uint32 // Driver.id of the last reader
	at      atomic.Int64  // when that had read, by clock.Now
	balance atomic.Int32  // yields that saved writes have paid for
	skip    atomic.Int32  // chances to lead that are to be passed up
	backoff atomic.Int32  // what skip was last set to
}

// A role is a reader's part in a write.
type role uint8

const (
	alone    role = iota // writes at once
	leader               // yields, calls finish, and writes
	follower             // does nothing
)

const (
	// smallBatch is the size in bytes up to which the fixed cost of a system call dominates.
	smallBatch = 16 << 10
	// busyGap is the time between two sources below which a peer counts as busy.
	busyGap = 100 * time.Microsecond
	// idleGap takes its place for as long as yields pay.
	idleGap = 2 * time.Millisecond
	// A yield may take slowYield, plus maxDelay for each write that it saves.
	slowYield = 2 * time.Millisecond
	maxDelay  = 500 * time.Microsecond
	// maxBackoff applies after slow yields, shortBackoff after quick ones that saved nothing.
	maxBackoff   = 63
	shortBackoff = 7
	// yieldsPerWrite is how many yields cost as much as one write.
	yieldsPerWrite = 8
	maxBalance     = 64
)

// join is called by a reader after it has queued work for the peer.
func (c *coalescer) join(source uint32, now int64) role {
	last, at := c.source.Swap(source), c.at.Swap(now)
	for n := c.members.Load(); n > 0; n = c.members.Load() {
		if c.members.CompareAndSwap(n, n+1) {
			return follower
		}
	}
	switch gap := time.Duration(now - at); {
	case last == source, gap > idleGap, gap > busyGap && c.backoff.Load() > 0:
	case c.skip.Load() > 0:
		c.skip.Add(-1)
	case c.members.CompareAndSwap(0, 1):
		return leader
	}
	return alone
}

// finish ends a lead whose yield took delay. The leader's write then covers all followers.
func (c *coalescer) finish(delay time.Duration) {
	var backoff int32
	saved := c.members.Swap(0) - 1
	balance := c.balance.Load() + yieldsPerWrite*saved - 1
	switch {
	case delay > slowYield+time.Duration(saved)*maxDelay:
		backoff, balance = min(2*c.backoff.Load()+1, maxBackoff), 0
	case balance < 0:
		backoff = min(2*c.backoff.Load()+1, shortBackoff)
	}
	c.balance.Store(min(max(balance, 0), maxBalance))
	c.backoff.Store(backoff)
	c.skip.Store(backoff / 2)
}

// drainShared is drain for a reader that has handled a small batch, read at now.
func (w *worklist) drainShared(source uint32, now int64) {
	led, direct := make([]*Driver, 0, 8), w.owners[:0]
	for _, o := range w.owners {
		part := alone
		d, ok := o.(*Driver)
		if ok && d.id != source {
			part = d.coalescer.join(source, now)
		}
		switch part {
		case alone:
			direct = append(direct, o)
		case leader:
			led = append(led, d)
		}
	}
	clear(w.owners[len(direct):])
	w.owners = direct
	w.drain()
	if len(led) == 0 {
		return
	}
	start := clock.Now()
	runtime.Gosched()
	delay := time.Duration(clock.Now() - start)
	for _, d := range led {
		d.coalescer.finish(delay)
		w.owners = append(w.owners, d)
	}
	w.drain()
}
