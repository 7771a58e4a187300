//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package crash

import (
	"io/fs"
	"os"
	"syscall"
)

// owned reports whether a directory belongs to this process's user.
func owned(dir fs.FileInfo) bool {
	s, ok := dir.Sys().(*syscall.Stat_t)
	return ok && int(s.Uid) == os.Geteuid()
}
