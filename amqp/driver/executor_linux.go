//go:build !portable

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

// An executor works through batches, one step (a read or a kick) at a time. If a step gets stuck, a watchdog abandons its
// goroutine and continues the batch in a new goroutine.
type executor struct {
	resume func(runner uint64) // run by the goroutine that replaces a stuck one

	batch batch // only the current goroutine uses it, and not during a step

	mu       lock.Mutex[executor] // guards the fields below
	runner   uint64               // identifies the current goroutine; incremented when it is replaced
	steps    uint64               // number of steps that have begun
	stepping bool                 // the latest step has not ended
	watchdog *time.Timer
	watching atomic.Bool // the watchdog is armed; also read without the lock
	seen     uint64      // value of steps when the watchdog was armed
}

// A batch is the work that results from one poll: connections to read from, and connections to kick, which makes them
// handle their inbox and write their output.
type batch struct {
	reads      []*Driver
	again      []*Driver // the reads with which the next batch begins
	kicks      []transport.Owner
	read, kick int // how many entries of reads and of kicks have been taken
}

const (
	// batchTime is the longest that an executor works on a batch before it leaves the rest to another goroutine.
	batchTime = time.Millisecond
	// minShare is the least work that is worth waking another thread.
	minShare = 100 * time.Microsecond
	// stuckAfter is the watchdog's period.
	stuckAfter = 100 * time.Millisecond
)

// work runs the steps of the current batch, and starts the next batch with the connections that have more to read. It
// returns false if the watchdog has replaced the calling goroutine meanwhile.
func (x *executor) work(runner uint64, r *round) bool {
	r.executor = x
	began := r.now
	x.mu.Lock()
	for x.batch.left() > 0 {
		if reads, kicks := x.batch.shares(time.Duration(r.now-began), r.load); reads > 0 {
			x.batch.offload(reads, kicks)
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

// guard arms the watchdog before a step does anything that could block. A step that only handles a heartbeat does not call
// it, because the timer would wake an idle process twice more.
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
	x.seen = x.steps
	if x.stepping {
		x.watchdog.Reset(stuckAfter)
	}
}

// left is the number of steps that have not been taken.
func (b *batch) left() int { return len(b.reads) - b.read + len(b.kicks) - b.kick }

// A load describes the state of an event loop at the start of a batch. Other executors have the zero value.
type load struct {
	helpers   int  // number of Ps besides the loop's own
	saturated bool // the loop has had next to no idle time for a while
}

// shares decides whether the rest of a batch, which has run for took so far, is offloaded to other goroutines. If so, it
// returns how many reads and how many kicks each goroutine gets. Otherwise it returns zeros.
func (b *batch) shares(took time.Duration, l load) (reads, kicks int) {
	taken := b.read + b.kick
	worth := batchTime / 2
	if l.saturated {
		worth = minShare
	}
	switch {
	case l.helpers < 2: // a single helper would be no faster than the loop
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

// add moves the follow-up work of a step from w to the batch: connections to read again, and connections to kick.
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

// recentKicks is how many of the latest pending kicks add searches for a duplicate. A missed duplicate is harmless, because
// the second kick finds nothing to do.
const recentKicks = 8

// offload starts goroutines for the rest of the batch. Each gets at most the given number of reads or of kicks.
func (b *batch) offload(reads, kicks int) {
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

// readGroup is the maximum number of reads that are offloaded to one goroutine.
const readGroup = 32

// once runs a single batch that a loop has offloaded.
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
