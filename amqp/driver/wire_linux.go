//go:build !portable

package driver

import (
	"io"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// rawWire is a socket of Poll, on which reads and writes are tried without
// blocking, so that the goroutine that handled a batch can write its results,
// and a waiting connection holds no buffer.
type rawWire struct {
	conn net.Conn
	raw  *rawConn

	readFn   func(fd uintptr) bool
	in       *input
	waitRead bool // whether readFn may wait for the socket
	last     readResult
	readErr  error
	streak   int // reads since the socket was last empty; a large one counts as several

	writeFn  func(fd uintptr) bool
	vec      [][]byte
	wait     bool // whether writeFn may wait for the socket
	iov      []syscall.Iovec
	writeErr error
	written  int // bytes that the pacer has not counted
	pacer    pacer
}

func newWire(c net.Conn) wire {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return newStreamWire(c)
	}
	conn, _ := sc.SyscallConn()
	raw, polled := conn.(*rawConn)
	if !polled {
		return newStreamWire(c)
	}
	w := &rawWire{conn: c, raw: raw, pacer: newPacer(kernelQueue(c))}
	w.readFn, w.writeFn = w.tryRead, w.tryWritev
	return w
}

func (w *rawWire) drained() bool { return w.last != readFull }

func (w *rawWire) park(d *Driver) bool {
	streak := w.streak
	if w.streak = 0; (*polled)(w.raw).park(d, w.last) {
		return true
	}
	w.streak = streak
	return false
}

func (w *rawWire) read(in *input, wait bool) error {
	w.in, w.waitRead, w.readErr, w.last = in, wait, nil, readFull
	if err := w.raw.Read(w.readFn); err != nil {
		return err
	}
	return w.readErr
}

// tryRead is called when the socket may be readable. It returns false to wait.
func (w *rawWire) tryRead(fd uintptr) bool {
	in := w.in
	in.room(in.need)
	for {
		n, err := transfer(syscall.SYS_READ, fd, in.free(), w.streak < maxQuickReads)
		switch {
		case n > 0:
			if w.last = readFull; n < len(in.free()) {
				w.last = readShort
			}
			in.filled(n)
			w.streak += 1 + n/smallBatch
			return true
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			in.rest(in.need)
			if w.streak = 0; w.waitRead {
				return false
			}
			w.last, w.readErr = readEmpty, errNoInput
		case err != 0:
			w.readErr = err
		default:
			w.readErr = io.EOF
		}
		return true
	}
}

func (w *rawWire) tryWrite(vec [][]byte) ([][]byte, error) {
	w.vec, w.wait, w.writeErr = vec, false, nil
	err := w.raw.Write(w.writeFn)
	if err == nil {
		err = w.writeErr
	}
	rest := w.vec
	w.vec = nil
	if err == nil && len(rest) == 0 && w.pace(0) {
		return nil, nil
	}
	return rest, err
}

// pace counts a finished write, and reports whether the next one may follow at once.
func (w *rawWire) pace(blocked time.Duration) bool {
	n := w.written
	w.written = 0
	return w.pacer.wrote(n, blocked)
}

func (w *rawWire) limits() (int, bool) { return w.pacer.burst, w.pacer.throttled }
func (w *rawWire) lastRead() int64     { return 0 }
func (w *rawWire) buffered() bool      { return false }

func (w *rawWire) write(vec [][]byte) error {
	w.vec, w.wait, w.writeErr = vec, true, nil
	start := time.Now()
	err := w.raw.Write(w.writeFn)
	if err == nil {
		err = w.writeErr
	}
	w.vec = nil
	if err == nil && !w.pace(time.Since(start)) {
		w.pacer.await()
	}
	return err
}

// tryWritev writes until all is written or the socket is full. It returns false
// to be called again when there is room.
func (w *rawWire) tryWritev(fd uintptr) bool {
	for len(w.vec) > 0 {
		var n int
		var errno syscall.Errno
		if len(w.vec) == 1 {
			n, errno = transfer(syscall.SYS_WRITE, fd, w.vec[0], len(w.vec[0]) <= smallBatch)
		} else {
			iov := w.iov[:0]
			for _, b := range w.vec {
				iov = append(iov, syscall.Iovec{Base: &b[0], Len: uint64(len(b))})
			}
			w.iov = iov
			r, _, e := syscall.Syscall(syscall.SYS_WRITEV, fd, uintptr(unsafe.Pointer(&iov[0])), uintptr(len(iov)))
			clear(iov)
			n, errno = int(r), e
		}
		switch errno {
		case 0:
			w.vec = advance(w.vec, n)
			w.written += n
		case syscall.EINTR:
		case syscall.EAGAIN:
			return !w.wait
		default:
			w.writeErr = errno
			return true
		}
	}
	return true
}

// advance drops the first n bytes of vec.
func advance(vec [][]byte, n int) [][]byte {
	for len(vec) > 0 && n >= len(vec[0]) {
		n -= len(vec[0])
		vec = vec[1:]
	}
	if n > 0 {
		vec[0] = vec[0][n:]
	}
	return vec
}

func (w *rawWire) closeWrite() { _ = closeWrite(w.conn) }

func (w *rawWire) hungUp() bool   { return hungUp(w.conn) }
func (w *rawWire) readable() bool { return readable(w.conn) }

func hungUp(c net.Conn) bool   { return hasEvent(c, unix.POLLRDHUP) }
func readable(c net.Conn) bool { return hasEvent(c, unix.POLLIN) }

// hasEvent asks the system about the socket below c.
func hasEvent(c net.Conn, event int16) (has bool) {
	if sc, ok := layer[syscall.Conn](c); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				p := []unix.PollFd{{Fd: int32(fd), Events: event}}
				n, _ := unix.Poll(p, 0)
				has = n > 0
			})
		}
	}
	return has
}

func (w *rawWire) setReadDeadline(t time.Time) { w.conn.SetReadDeadline(t) }

func (w *rawWire) abort() { _ = w.conn.Close() }
func (w *rawWire) close() { w.abort() }
