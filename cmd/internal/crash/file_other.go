//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package crash

import (
	"io/fs"
	"os"
)

// tryLock does nothing here. Windows keeps an open file from being deleted or renamed.
func tryLock(*os.File) error { return nil }

func private(fs.FileInfo) bool { return true }
