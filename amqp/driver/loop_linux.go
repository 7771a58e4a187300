//go:build !portable

package driver

import (
	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
	"sluice/amqp/internal/lock"
)

// A loop is an event loop. It first reads all its sockets that are ready, and then writes the output that those reads have
// caused. So the messages of many senders share a write, and no system call is spent on an empty socket.
//
// The loop does only small amounts of work that need no waiting. A connection that is busy, slow or has to wait gets a
// goroutine for as long as that lasts, and so does the rest of a long batch; that is how the other cores come into use. So
// one loop serves the whole process, and light load wakes no further thread.
type loop struct {
	executor

	// Only the executor's goroutine waits on epoll and uses moderator.
	epoll     *epoll
	moderator moderator

	mu      lock.Mutex[loop] // guards sockets, and starting the loop
	sockets map[int32]*polled
}

// eventLoop starts when it is first needed and never ends, like the runtime's poller.
var eventLoop loop

// add makes the loop watch p, and starts the loop if necessary. It returns false if the loop cannot be started, or cannot
// watch p.
func (l *loop) add(p *polled) bool {
	l.mu.Lock()
	if l.epoll == nil {
		e, err := newEpoll()
		if err != nil {
			l.mu.Unlock()
			return false
		}
		l.epoll, l.sockets, l.resume = e, map[int32]*polled{}, l.run
		go l.run(0)
	}
	l.sockets[int32(p.fd)] = p
	l.mu.Unlock()
	if l.epoll.add(p.fd) != nil {
		l.remove(p)
		return false
	}
	return true
}

// remove stops watching p. It must be called before the descriptor is closed. An event that has already been fetched may
// reach the next socket with the same descriptor number, which costs only empty reads.
func (l *loop) remove(p *polled) {
	l.epoll.remove(p.fd)
	l.mu.Lock()
	delete(l.sockets, int32(p.fd))
	l.mu.Unlock()
}

// run polls and handles events until the watchdog replaces its goroutine.
func (l *loop) run(runner uint64) {
	r := round{worklist: worklist{impatient: true}}
	var ready [maxEvents]*polled
	for {
		began := clock.Now()
		r.now = began
		r.reads = 0
		r.bytes = 0
		r.spreadUntil = l.moderator.spreadUntil
		r.load = load{helpers: l.epoll.procs - 1, saturated: began < l.moderator.saturatedUntil}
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
				r.shared = r.shared || woken
				if d != nil {
					l.batch.reads = append(l.batch.reads, d)
				}
			}
		}
	}
}
