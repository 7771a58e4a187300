package driver

import (
	"runtime"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
	"sluice/amqp/internal/lock"
)

// A loop reads all its sockets that are ready, and then writes what that has caused. So the messages of many senders share
// a write, and no read finds nothing.
//
// It does only what is small and needs no waiting. A connection that is busy, slow or has to wait gets a goroutine for as
// long as that lasts, and so does the rest of a long batch; that is how the other cores come into use.
type loop struct {
	executor

	// Only the executor's goroutine waits on epoll and uses moderator.
	epoll     *epoll
	moderator moderator

	mu      lock.Mutex[loop] // guards sockets
	sockets map[int32]*polled
}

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
			l.resume = l.run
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
// that number, which costs only empty reads.
func (l *loop) remove(p *polled) {
	l.epoll.remove(p.fd)
	l.mu.Lock()
	delete(l.sockets, int32(p.fd))
	l.mu.Unlock()
}

// run is the loop, until the watchdog replaces it.
func (l *loop) run(runner uint64) {
	r := round{worklist: worklist{impatient: true}}
	var ready [maxEvents]*polled
	for {
		began := clock.Now()
		r.now, r.reads, r.bytes, r.spreadUntil = began, 0, 0, l.moderator.spreadUntil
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
