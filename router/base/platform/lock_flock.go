//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package platform

import (
	"os"
	"syscall"
)

var flockModes = [...]int{
	WaitExclusive: syscall.LOCK_EX,
	TryExclusive:  syscall.LOCK_EX | syscall.LOCK_NB,
	TryShared:     syscall.LOCK_SH | syscall.LOCK_NB,
}

func lock(f *os.File, mode LockMode) error {
	for {
		if err := syscall.Flock(int(f.Fd()), flockModes[mode]); err != syscall.EINTR {
			return err
		}
	}
}

// unlock has nothing to do: closing the file releases its lock at once.
func unlock(*os.File) {}
