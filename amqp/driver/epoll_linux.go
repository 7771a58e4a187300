//go:build !portable

package driver

import (
	"os"
	"runtime"
	"runtime/metrics"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sluice/amqp/clock"
)

// An epoll is the set of sockets that an event loop watches, together with the state that decides how the loop waits.
//
// While events are rare, the loop sleeps in the runtime's poller like any goroutine. That wakes a second thread for each
// event, which costs more than forwarding a message. So while events are frequent, the loop waits directly in the kernel
// and keeps its P, but only briefly, and only while another P is idle. The idle P serves the runtime's poller and the
// timers.
type epoll struct {
	fd     int
	gate   syscall.RawConn // an epoll set that holds only fd, and that the runtime watches
	gateFD int
	pollFn func(uintptr) bool
	events [maxEvents]unix.EpollEvent
	n      int           // number of valid entries in events
	direct bool          // events do not wake the runtime's poller, because the loop waits directly
	gap    time.Duration // moving average of the time spent waiting for an event

	// The load of the process when yield last sampled it.
	samples  [3]metrics.Sample
	lookedAt int64 // by clock.Now
	procs    int   // number of Ps; a program or its container may change it at any time
	spare    bool  // at least one P was idle
}

const (
	// maxEvents is the maximum number of events that one poll fetches.
	maxEvents = 256
	// directGap is the average wait below which events count as frequent.
	directGap = 700 * time.Microsecond
	// directWait bounds a direct wait. The resolution of epoll_wait is 1 ms.
	directWait = 2 * time.Millisecond
	// yieldEvery is how long a loop keeps its P before it checks whether another P is idle. The check may be late by one
	// batch or wait.
	yieldEvery = time.Millisecond
)

func newEpoll() (*epoll, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	e := &epoll{fd: fd, gap: directWait}
	e.samples = [...]metrics.Sample{
		{Name: "/sched/gomaxprocs:threads"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"},
	}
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

// check returns the pending events without waiting. The result is valid until the next call.
func (e *epoll) check() []unix.EpollEvent {
	e.yield()
	e.poll(0)
	return e.events[:e.n]
}

// yield samples the scheduler's load, at most once per yieldEvery. If no P is idle, it lets other goroutines and timers
// run.
func (e *epoll) yield() {
	now := clock.Now()
	if time.Duration(now-e.lookedAt) <= yieldEvery {
		return
	}
	metrics.Read(e.samples[:]) // other callers hold the metrics lock only to copy counters
	procs := e.samples[0].Value.Uint64()
	running := e.samples[1].Value.Uint64()
	runnable := e.samples[2].Value.Uint64()
	e.lookedAt, e.procs, e.spare = now, int(procs), running+runnable < procs
	quickCalls.Store(procs > 1)
	if !e.spare {
		runtime.Gosched()
	}
}

// wait is like check, but blocks until there is an event. If it waits directly, it first sleeps for pause. The caller sets
// shared if handling the previous events has made other goroutines runnable.
func (e *epoll) wait(pause time.Duration, shared bool) []unix.EpollEvent {
	if shared {
		e.gap = max(e.gap, 2*directGap) // no direct waits for the next few events
	}
	e.yield()
	direct := e.spare && e.gap < directGap
	if direct {
		if !e.direct {
			runtime.Gosched() // this thread may have been the runtime's poller; yielding wakes a successor
		}
		e.setDirect(true)
		if pause > timerSlack {
			t := unix.NsecToTimespec(int64(pause - timerSlack))
			_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&t)), 0, 0)
		}
	}
	now := clock.Now()
	if !direct || !e.poll(directWait) {
		e.setDirect(false)
		_ = e.gate.Read(e.pollFn) // it is never closed, and has no deadline
	}
	waited := time.Duration(clock.Now() - now)
	e.gap += (min(waited, 2*directWait) - e.gap) / 8
	return e.events[:e.n]
}

// timerSlack is the kernel's default timer slack: a thread sleeps this much longer than it has asked for.
const timerSlack = 50 * time.Microsecond

// setDirect stops events from waking the runtime's poller if direct is set, and lets them wake it again otherwise.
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
