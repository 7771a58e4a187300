//go:build !portable

package driver

import (
	"sync/atomic"
	"syscall"
	"unsafe"
)

// maxQuickReads is how many reads in a row may find data before the reader counts as busy.
const maxQuickReads = 8

// quickCalls is set while there are several Ps, and enables quick calls in transfer. With a single P, only preemption lets
// the poller run beside a long task.
var quickCalls atomic.Bool

// transfer reads or writes a non-blocking socket.
//
// A quick call bypasses the scheduler. An ordinary call wakes the runtime's monitor thread if the process was idle, which
// costs more than forwarding a message. But that thread preempts goroutines and polls the network while all Ps are busy, so
// large or sustained transfers must not be quick.
func transfer(trap, fd uintptr, b []byte, quick bool) (int, syscall.Errno) {
	if quick && quickCalls.Load() {
		n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		return int(n), errno
	}
	n, _, errno := syscall.Syscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	return int(n), errno
}
