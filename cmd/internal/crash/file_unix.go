//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package crash

import (
	"io/fs"
	"os"
	"syscall"
)

// tryLock fails if another process has the file's lock.
func tryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// private reports whether only this process's user may change a directory.
func private(dir fs.FileInfo) bool {
	s, ok := dir.Sys().(*syscall.Stat_t)
	return ok && int(s.Uid) == os.Geteuid() && dir.Mode().Perm()&0o022 == 0
}
