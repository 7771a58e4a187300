package driver

import (
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
	"sluice/amqp/internal/lock"
	"sluice/amqp/transport"
)

// A loop reads all its sockets that are ready, and then writes what that has caused. So the messages of many senders share
// a write, and no read finds nothing.
//
// It does only what is small and needs no waiting. A connection that is busy, slow or has to wait gets a goroutine for as
// long as that lasts, and so does the rest of a long batch; that is how the other cores come into use. If one step does not
// end nevertheless, a watchdog starts another goroutine in the loop's place.
type loop struct {
	// Only the goroutine that is the loop uses these, and not during a step.
	moderator moderator
	batch     batch
	epoll     *epoll // but anybody may add and remove sockets

	mu       lock.Mutex[loop] // guards the fields below
	sockets  map[int32]*polled
	runner   uint64 // counts the goroutines that have been the loop
	steps    uint64 // that have begun
	stepping bool   // the last of them has not ended
	watchdog *time.Timer
	watching bool   // watchdog is set
	seen     uint64 // steps, when it was set
}

// A batch is the work of one poll.
type batch struct {
	reads      []*Driver
	again      []*Driver // the reads with which the next batch begins
	kicks      []transport.Owner
	read, kick int // how many have been taken
}

const (
	// batchTime is how long a loop works on a batch before it leaves the rest to another goroutine.
	batchTime = time.Millisecond
	// stuckAfter is the watchdog's period.
	stuckAfter = 100 * time.Millisecond
)

// A loopSet has one loop for every two Ps. Like the runtime's poller they start when they are first needed, and never end.
type loopSet struct {
	mu   lock.Mutex[loopSet] // guards the fields below
	all  []*loop
	last int // has got the last socket
}

var loops loopSet

// nextLoop returns the loop for a new socket, or nil if none can be started.
func nextLoop() *loop {
	loops.mu.Lock()
	defer loops.mu.Unlock()
	if len(loops.all) < max(runtime.GOMAXPROCS(0)/2, 1) {
		if e, err := newEpoll(); err == nil {
			l := &loop{epoll: e, sockets: map[int32]*polled{}}
			loops.all = append(loops.all, l)
			go l.run(0)
			return l
		}
	}
	if len(loops.all) == 0 {
		return nil
	}
	loops.last = (loops.last + 1) % len(loops.all)
	return loops.all[loops.last]
}

func (l *loop) add(p *polled) bool {
	l.mu.Lock()
	l.sockets[int32(p.fd)] = p
	l.mu.Unlock()
	if l.epoll.add(p.fd) != nil {
		l.remove(p)
		return false
	}
	return true
}

// remove is called before the descriptor is closed. An event that has been fetched already may reach the next socket with
// that number, which costs one read.
func (l *loop) remove(p *polled) {
	l.epoll.remove(p.fd)
	l.mu.Lock()
	delete(l.sockets, int32(p.fd))
	l.mu.Unlock()
}

// run is the loop, until the watchdog replaces it.
func (l *loop) run(runner uint64) {
	var r round
	var ready [maxEvents]*polled
	for {
		began := clock.Now()
		r.now, r.reads, r.bytes = began, 0, 0
		if !l.work(runner, &r) {
			return
		}
		pause := l.moderator.count(began, r.now, r.reads, r.bytes)
		var events []unix.EpollEvent
		if len(l.batch.reads) > 0 {
			events = l.epoll.check()
		} else {
			events = l.epoll.wait(pause, r.shared)
		}
		r.shared = false
		l.mu.Lock()
		for i, e := range events {
			ready[i] = l.sockets[e.Fd]
		}
		l.mu.Unlock()
		for i, e := range events {
			if p := ready[i]; p != nil {
				ready[i] = nil
				d, woken := p.notify(e.Events)
				if r.shared = r.shared || woken; d != nil {
					l.batch.reads = append(l.batch.reads, d)
				}
			}
		}
	}
}

// work does the batch, and begins the next one with the connections that have more to read. It returns false if the caller has been
// replaced meanwhile.
func (l *loop) work(runner uint64, r *round) bool {
	end := r.now + int64(batchTime)
	l.mu.Lock()
	for !l.batch.done() && r.now < end {
		d, o := l.batch.take()
		r.spread = l.moderator.spreads(r.now) && l.batch.read < len(l.batch.reads)
		l.beginStep()
		l.mu.Unlock()
		r.step(d, o)
		l.mu.Lock()
		if l.runner != runner {
			l.mu.Unlock()
			r.finish()
			return false
		}
		l.stepping = false
		l.batch.add(r)
	}
	if !l.batch.done() {
		l.batch.handOver()
		r.shared = true
	}
	l.batch.next()
	l.mu.Unlock()
	return true
}

func (l *loop) beginStep() {
	l.steps++
	l.stepping = true
	if l.watching {
		return
	}
	l.watching, l.seen = true, l.steps
	if l.watchdog == nil {
		l.watchdog = time.AfterFunc(stuckAfter, l.watch)
	} else {
		l.watchdog.Reset(stuckAfter)
	}
}

// watch replaces a goroutine that has been in one step for a whole period.
func (l *loop) watch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stepping && l.steps == l.seen {
		l.runner++
		l.stepping = false
		go l.run(l.runner)
	}
	if l.watching, l.seen = l.stepping, l.steps; l.watching {
		l.watchdog.Reset(stuckAfter)
	}
}

func (b *batch) done() bool { return b.read == len(b.reads) && b.kick == len(b.kicks) }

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

// handOver leaves the rest to other goroutines: one for the writes, and one for each group of reads.
func (b *batch) handOver() {
	if b.kick < len(b.kicks) {
		rest := worklist{owners: slices.Clone(b.kicks[b.kick:])}
		go rest.drain()
	}
	for group := range slices.Chunk(b.reads[b.read:], readGroup) {
		go readAll(slices.Clone(group))
	}
}

// readGroup is how many reads of a batch are worth a goroutine.
const readGroup = 32

// readAll gives each Driver a turn, and then writes.
func readAll(drivers []*Driver) {
	r := round{now: clock.Now(), spread: true}
	for _, d := range drivers {
		r.step(d, nil)
	}
	r.finish()
}

// next empties the batch, except for the connections that have more to read.
func (b *batch) next() {
	clear(b.reads)
	clear(b.kicks)
	*b = batch{reads: b.again, again: b.reads[:0], kicks: b.kicks[:0]}
}
