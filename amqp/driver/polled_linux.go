//go:build !portable

package driver

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"sluice/amqp/internal/lock"
)

// Poll moves a TCP socket from the runtime's poller to an event loop, and returns the connection to use in its place.
// A Driver needs no goroutine and no buffer while it waits for such a socket. Poll returns c itself if that is anything
// else, or if the process has run out of file descriptors.
func Poll(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	// A socket leaves the runtime's poller only by being closed.
	p := &polled{fd: -1, local: c.LocalAddr(), remote: c.RemoteAddr()}
	p.changed.L = &p.mu
	if raw.Control(func(fd uintptr) { p.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }) != nil || err != nil {
		return c
	}
	if !eventLoop.add(p) {
		_ = unix.Close(p.fd)
		return c
	}
	_ = c.Close()
	return p
}

// A polled is a non-blocking socket whose readiness an event loop reports. It is a net.Conn like any other. In addition, a
// Driver can park at it: the Driver then has no goroutine, and the loop resumes it when input arrives.
type polled struct {
	fd            int
	local, remote net.Addr

	mu      lock.Mutex[polled] // guards the fields below
	changed sync.Cond
	in, out direction
	parked  *Driver // waits for input without a goroutine
	users   int32   // calls that use fd; the last one closes it
	hungUp  bool    // the end of the stream or an error waits behind the data, and causes no further event
	closed  bool
}

// A polled socket replaces a TCP connection, so it needs the methods that callers find on one by type assertion.
var _ interface {
	syscall.Conn
	CloseWrite() error
} = (*polled)(nil)

// A direction is the state of reading or of writing.
type direction struct {
	deadline *time.Timer
	expired  bool
	ready    bool // an event has come since the last attempt began
	busy     bool // a call is in progress
}

// notify records an event. It returns the Driver that was parked, which the caller has to resume, and whether a goroutine
// has been woken.
func (p *polled) notify(events uint32) (resume *Driver, woken bool) {
	const ended = unix.EPOLLHUP | unix.EPOLLERR
	p.mu.Lock()
	defer p.mu.Unlock()
	if events&(unix.EPOLLIN|unix.EPOLLRDHUP|ended) != 0 {
		woken = p.in.busy && !p.in.ready
		p.in.ready = true
		p.hungUp = p.hungUp || events&(unix.EPOLLRDHUP|ended) != 0
		resume = p.parked
		p.parked = nil
	}
	if events&(unix.EPOLLOUT|ended) != 0 {
		woken = woken || (p.out.busy && !p.out.ready)
		p.out.ready = true
	}
	if woken {
		p.changed.Broadcast()
	}
	return resume, woken
}

// A readResult says whether the last read has left data in a socket.
type readResult uint8

const (
	readFull  readResult = iota // the read filled the buffer, so there may be more
	readShort                   // the read took all data, but the end of the stream may follow
	readEmpty                   // the read found nothing
)

// park registers d to be resumed as soon as a read would return data or an error. It returns false, and does not register
// d, if that may already be the case.
func (p *polled) park(d *Driver, last readResult) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last == readFull || (last == readShort && p.hungUp) || p.in.ready || p.failure(&p.in) != nil {
		return false
	}
	p.parked = d
	return true
}

// failure is the error that ends calls in a direction, if any.
func (p *polled) failure(dir *direction) error {
	switch {
	case p.closed:
		return net.ErrClosed
	case dir.expired:
		return os.ErrDeadlineExceeded
	}
	return nil
}

// interrupt wakes the blocked calls, and resumes the parked Driver if reads now fail, so that they notice a close or an
// expired deadline. The caller holds mu.
func (p *polled) interrupt() {
	p.changed.Broadcast()
	if d := p.parked; d != nil && p.failure(&p.in) != nil {
		p.parked = nil
		go d.readLoop()
	}
}

// attempt calls f until it returns true, and waits for an event after each call that does not.
func (p *polled) attempt(dir *direction, f func(fd uintptr) bool) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for dir.busy {
		p.changed.Wait()
	}
	if err = p.failure(dir); err != nil {
		return err
	}
	dir.busy = true
	p.users++
	for done := false; !done && err == nil; {
		dir.ready = false
		p.mu.Unlock()
		done = f(uintptr(p.fd))
		p.mu.Lock()
		for !done {
			if err = p.failure(dir); err != nil || dir.ready {
				break
			}
			p.changed.Wait()
		}
	}
	dir.busy = false
	p.changed.Broadcast()
	p.release()
	return err
}

// release ends a use of the descriptor. It may unlock mu for a while.
func (p *polled) release() {
	p.users--
	if p.users == 0 && p.closed {
		p.mu.Unlock()
		eventLoop.remove(p)
		_ = unix.Close(p.fd)
		p.mu.Lock()
	}
}

// Close implements net.Conn.
func (p *polled) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return p.opError("close", net.ErrClosed)
	}
	p.closed = true
	p.expireAt(&p.in, time.Time{})
	p.expireAt(&p.out, time.Time{})
	p.interrupt()
	p.users++
	p.release()
	return nil
}

func (p *polled) setDeadline(dir *direction, t time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return p.opError("set", net.ErrClosed)
	}
	p.expireAt(dir, t)
	return nil
}

func (p *polled) expireAt(dir *direction, t time.Time) {
	if dir.deadline != nil {
		dir.deadline.Stop()
	}
	dir.deadline = nil
	dir.expired = false
	if t.IsZero() {
		return
	}
	wait := time.Until(t)
	if wait <= 0 {
		dir.expired = true
		p.interrupt()
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(wait, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if dir.deadline == timer {
			dir.expired = true
			p.interrupt()
		}
	})
	dir.deadline = timer
}

// SetReadDeadline implements net.Conn.
func (p *polled) SetReadDeadline(t time.Time) error { return p.setDeadline(&p.in, t) }

// SetWriteDeadline implements net.Conn.
func (p *polled) SetWriteDeadline(t time.Time) error { return p.setDeadline(&p.out, t) }

// SetDeadline implements net.Conn.
func (p *polled) SetDeadline(t time.Time) error {
	if err := p.SetReadDeadline(t); err != nil {
		return err
	}
	return p.SetWriteDeadline(t)
}

// LocalAddr implements net.Conn.
func (p *polled) LocalAddr() net.Addr { return p.local }

// RemoteAddr implements net.Conn.
func (p *polled) RemoteAddr() net.Addr { return p.remote }

// Read implements net.Conn.
func (p *polled) Read(b []byte) (n int, err error) {
	if len(b) == 0 {
		return 0, nil
	}
	var errno syscall.Errno
	err = p.attempt(&p.in, func(fd uintptr) bool {
		n, errno = transfer(syscall.SYS_READ, fd, b, false)
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil:
		return 0, p.opError("read", err)
	case errno != 0:
		return 0, p.opError("read", os.NewSyscallError("read", errno))
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (p *polled) Write(b []byte) (n int, err error) {
	var errno syscall.Errno
	err = p.attempt(&p.out, func(fd uintptr) bool {
		for errno = 0; n < len(b) && errno == 0; {
			var m int
			m, errno = transfer(syscall.SYS_WRITE, fd, b[n:], false)
			n += max(m, 0)
		}
		return errno != syscall.EAGAIN
	})
	if err == nil && errno != 0 {
		err = os.NewSyscallError("write", errno)
	}
	return n, p.opError("write", err)
}

// CloseWrite shuts down the sending side.
func (p *polled) CloseWrite() (err error) {
	if closed := (*rawConn)(p).Control(func(fd uintptr) { err = unix.Shutdown(int(fd), unix.SHUT_WR) }); closed != nil {
		return closed
	}
	return p.opError("close", os.NewSyscallError("shutdown", err))
}

// opError wraps err as package net does.
func (p *polled) opError(op string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: p.local.Network(), Source: p.local, Addr: p.remote, Err: err}
}

// SyscallConn implements syscall.Conn.
func (p *polled) SyscallConn() (syscall.RawConn, error) { return (*rawConn)(p), nil }

// A rawConn is a polled as a syscall.RawConn.
type rawConn polled

func (r *rawConn) Read(f func(fd uintptr) bool) error {
	p := (*polled)(r)
	return p.opError("read", p.attempt(&p.in, f))
}

func (r *rawConn) Write(f func(fd uintptr) bool) error {
	p := (*polled)(r)
	return p.opError("write", p.attempt(&p.out, f))
}

func (r *rawConn) Control(f func(fd uintptr)) error {
	p := (*polled)(r)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return p.opError("control", net.ErrClosed)
	}
	p.users++
	p.mu.Unlock()
	f(uintptr(p.fd))
	p.mu.Lock()
	p.release()
	return nil
}
