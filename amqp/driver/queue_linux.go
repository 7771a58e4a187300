//go:build !portable

package driver

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// tcpQueue is the sendQueue of a TCP socket.
type tcpQueue struct{ raw syscall.RawConn }

func kernelQueue(c net.Conn) sendQueue {
	if tcp, ok := layer[syscall.Conn](c); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return tcpQueue{raw}
		}
	}
	return nil
}

func (q tcpQueue) SetLowWater(n int) (ok bool) {
	_ = q.raw.Control(func(fd uintptr) {
		ok = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) == nil
	})
	return ok
}

func (q tcpQueue) Drained() bool {
	drained := true
	_ = q.raw.Control(func(fd uintptr) { drained = writable(fd) })
	return drained
}

func (q tcpQueue) AwaitDrained() { _ = q.raw.Write(writable) } // the next write reports any error

// writable polls the socket. If it is not writable, this also asks the kernel for a wakeup.
func writable(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
	return n > 0 || err != nil
}
