package driver

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/internal/lock"
	"sluice/amqp/transport"
)

// An executor works through batches, one step at a time. If a step does not end, a watchdog leaves it behind and
// goes on in another goroutine.
type executor struct {
	resume func(runner uint64) // what that goroutine does

	batch batch // only the current goroutine uses it, and not during a step

	mu       lock.Mutex[executor] // guards the fields below
	runner   uint64               // numbers the current goroutine
	steps    uint64               // that have begun
	stepping bool                 // the last of them has not ended
	watchdog *time.Timer
	watching atomic.Bool // watchdog is set; also read without the lock
	seen     uint64      // steps, when it was set
}

// A batch is the work of one poll.
type batch struct {
	reads      []*Driver
	again      []*Driver // the reads with which the next batch begins
	kicks      []transport.Owner
	read, kick int // how many have been taken
}

const (
	// batchTime is the longest that an executor works on a batch before it leaves the rest to another goroutine.
	batchTime = time.Millisecond
	// minShare is the least work that is worth waking another thread.
	minShare = 100 * time.Microsecond
	// stuckAfter is the watchdog's period.
	stuckAfter = 100 * time.Millisecond
)

// work does the batch, and begins the next one with the connections that have more to read. It returns false if the caller has been
// replaced meanwhile.
func (x *executor) work(runner uint64, r *round) bool {
	r.executor = x
	began := r.now
	x.mu.Lock()
	for x.batch.left() > 0 {
		if reads, kicks := x.batch.shares(time.Duration(r.now-began), r.load); reads > 0 {
			x.batch.handOver(reads, kicks)
			r.shared = true
			break
		}
		d, o := x.batch.take()
		r.queued = x.batch.read < len(x.batch.reads)
		x.steps++
		x.stepping = true
		x.mu.Unlock()
		r.step(d, o)
		x.mu.Lock()
		if x.runner != runner {
			x.mu.Unlock()
			r.finish()
			return false
		}
		x.stepping = false
		x.batch.add(r)
	}
	x.batch.next()
	x.mu.Unlock()
	return true
}

// guard sets the watchdog before a step does anything that could block. A heartbeat does without: the timer would wake
// an idle process twice more.
func (x *executor) guard() {
	if x.watching.Load() { // and it stays set until the step has ended
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.watching.Store(true)
	x.seen = x.steps
	if x.watchdog == nil {
		x.watchdog = time.AfterFunc(stuckAfter, x.watch)
	} else {
		x.watchdog.Reset(stuckAfter)
	}
}

// watch replaces a goroutine that has been in one step for a whole period.
func (x *executor) watch() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.stepping && x.steps == x.seen {
		x.runner++
		x.stepping = false
		go x.resume(x.runner)
	}
	x.watching.Store(x.stepping)
	if x.seen = x.steps; x.stepping {
		x.watchdog.Reset(stuckAfter)
	}
}

// left is the number of steps that have not been taken.
func (b *batch) left() int { return len(b.reads) - b.read + len(b.kicks) - b.kick }

// A load is what an event loop knows when it begins a batch. Other executors have the zero value.
type load struct {
	helpers   int  // the other Ps
	saturated bool // the loop has had next to no idle time for a while
}

// shares decides whether the rest of a batch that has taken so long is handed over. It returns how many reads and how many
// kicks one goroutine gets then, or else zeros.
func (b *batch) shares(took time.Duration, l load) (reads, kicks int) {
	taken, worth := b.read+b.kick, batchTime/2
	if l.saturated {
		worth = minShare
	}
	switch {
	case l.helpers < 2: // a single one would be no faster than the loop
	case len(b.reads) >= maxEvents: // more events wait, so the loop only polls
		return readGroup, math.MaxInt
	case took >= minShare && b.left() > taken && took*time.Duration(b.left()) >= worth*time.Duration(taken):
		n := max(taken, b.left()/l.helpers)
		return min(n, readGroup), n
	}
	if took >= batchTime {
		return readGroup, math.MaxInt
	}
	return 0, 0
}

// take returns the next Driver to read from or, after the last one, the next connection to kick.
func (b *batch) take() (*Driver, transport.Owner) {
	if b.read < len(b.reads) {
		b.read++
		return b.reads[b.read-1], nil
	}
	b.kick++
	return nil, b.kicks[b.kick-1]
}

// add takes over what a step has left to do.
func (b *batch) add(w *round) {
	b.again = append(b.again, w.again...)
	clear(w.again)
	w.again = w.again[:0]
	for _, o := range w.owners {
		if waiting := b.kicks[b.kick:]; !slices.Contains(waiting[max(len(waiting)-recentKicks, 0):], o) {
			b.kicks = append(b.kicks, o)
		}
	}
	clear(w.owners)
	w.owners = w.owners[:0]
}

// recentKicks is how far add looks for a duplicate. One that it misses finds nothing to do.
const recentKicks = 8

// handOver leaves the rest to other goroutines, in groups of these sizes.
func (b *batch) handOver(reads, kicks int) {
	for group := range slices.Chunk(b.kicks[b.kick:], kicks) {
		rest := worklist{owners: slices.Clone(group)}
		go rest.drain()
	}
	for group := range slices.Chunk(b.reads[b.read:], reads) {
		x := &executor{batch: batch{reads: slices.Clone(group)}}
		x.resume = x.once
		go x.once(0)
	}
}

// readGroup is the most reads that one goroutine gets.
const readGroup = 32

// once does a batch that a loop has handed over.
func (x *executor) once(runner uint64) {
	growStack(0)
	r := round{worklist: worklist{impatient: true}, now: clock.Now(), spreadUntil: math.MaxInt64}
	if x.work(runner, &r) {
		r.again = x.batch.reads
		r.finish()
		if x.watching.Load() {
			x.watchdog.Stop()
		}
	}
}

// next empties the batch, except for the connections that have more to read.
func (b *batch) next() {
	clear(b.reads)
	clear(b.kicks)
	*b = batch{reads: b.again, again: b.reads[:0], kicks: b.kicks[:0]}
}
