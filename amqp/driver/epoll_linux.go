package driver

import (
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
)

// An epoll is a set of sockets and the way in which a loop waits for them.
//
// While events are rare, the loop sleeps in the runtime's poller like any goroutine. That wakes a second thread for each
// event, which costs more than to forward a message. So while they are frequent, it waits in the kernel directly and keeps
// its P, but only briefly, and only as long as no other goroutine seems to need one.
type epoll struct {
	fd      int
	gate    syscall.RawConn // an epoll set that holds only fd, and that the runtime watches
	gateFD  int
	pollFn  func(uintptr) bool
	events  [maxEvents]unix.EpollEvent
	n       int           // of events
	direct  bool          // the gate is shut
	gap     time.Duration // moving average of the waits
	yielded int64         // when other goroutines last had a chance, by clock.Now
}

const (
	// maxEvents is how many events are taken at a time.
	maxEvents = 256
	// directGap is the average wait below which events count as frequent.
	directGap = 700 * time.Microsecond
	// directWait bounds a direct wait. The resolution of epoll_wait is 1 ms.
	directWait = 2 * time.Millisecond
	// slowYield is a time that yielding takes only if other goroutines have work.
	slowYield = 300 * time.Microsecond
	// yieldEvery is how long a loop keeps its P at most, besides one batch.
	yieldEvery = 2 * time.Millisecond
)

func newEpoll() (*epoll, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	e := &epoll{fd: fd, gap: directWait}
	e.pollFn = func(uintptr) bool { return e.poll(0) }
	if e.gateFD, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	_ = unix.SetNonblock(e.gateFD, true) // or else SetReadDeadline fails
	gate := os.NewFile(uintptr(e.gateFD), "epoll")
	if e.gate, err = gate.SyscallConn(); err == nil {
		err = gate.SetReadDeadline(time.Time{}) // works only if the runtime watches the file
	}
	if err == nil {
		err = unix.EpollCtl(e.gateFD, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN})
	}
	if err != nil {
		_, _ = gate.Close(), unix.Close(fd)
		return nil, err
	}
	return e, nil
}

// add watches a socket, edge-triggered.
func (e *epoll) add(fd int) error {
	return unix.EpollCtl(e.fd, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(fd)})
}

func (e *epoll) remove(fd int) { _ = unix.EpollCtl(e.fd, unix.EPOLL_CTL_DEL, fd, nil) }

// check returns the events that are there, which are valid until the next call.
func (e *epoll) check() []unix.EpollEvent {
	e.yield()
	e.poll(0)
	return e.events[:e.n]
}

// yield lets other goroutines run, if that is due, and notices if there were any.
func (e *epoll) yield() {
	now := clock.Now()
	if time.Duration(now-e.yielded) <= yieldEvery {
		return
	}
	runtime.Gosched()
	if e.yielded = clock.Now(); time.Duration(e.yielded-now) > slowYield {
		e.share()
	}
}

// share stops direct waits for the next few events.
func (e *epoll) share() { e.gap = max(e.gap, 2*directGap) }

// wait is check that waits for an event, after a pause. Shared says that the last ones have made other goroutines runnable.
func (e *epoll) wait(pause time.Duration, shared bool) []unix.EpollEvent {
	if shared {
		e.share()
	}
	e.yield()
	direct := quickCalls && e.gap < directGap
	if direct {
		e.setDirect(true)
		if pause > timerSlack {
			t := unix.NsecToTimespec(int64(pause - timerSlack))
			_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&t)), 0, 0)
		}
	}
	now, slept := clock.Now(), false
	if !direct || !e.poll(directWait) {
		e.setDirect(false)
		_ = e.gate.Read(e.pollFn) // it is never closed, and has no deadline
		slept = true
	}
	waited := time.Duration(clock.Now() - now)
	if slept && waited > sleepCost {
		e.yielded = now + int64(waited)
	}
	e.gap += (min(waited, 2*directWait) - e.gap) / 8
	return e.events[:e.n]
}

// sleepCost is a time that a poll takes only if it has slept.
const sleepCost = 20 * time.Microsecond

// timerSlack is how much longer than asked for a thread sleeps, by the kernel's default.
const timerSlack = 50 * time.Microsecond

// setDirect keeps events from waking the runtime's poller, or lets them.
func (e *epoll) setDirect(direct bool) {
	if e.direct == direct {
		return
	}
	e.direct = direct
	var event unix.EpollEvent
	if !direct {
		event.Events = unix.EPOLLIN
	}
	// This allocates nothing, so it cannot fail.
	_, _, _ = unix.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(e.gateFD), unix.EPOLL_CTL_MOD, uintptr(e.fd), uintptr(unsafe.Pointer(&event)), 0, 0)
}

// poll fetches events, and reports whether there are any. The runtime's signals interrupt it.
func (e *epoll) poll(timeout time.Duration) bool {
	n, _, _ := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(e.fd), uintptr(unsafe.Pointer(&e.events)), maxEvents, uintptr(timeout.Milliseconds()), 0, 0)
	e.n = max(int(n), 0)
	return e.n > 0
}
