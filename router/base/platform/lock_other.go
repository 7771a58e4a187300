//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd || windows)

package platform

import (
	"errors"
	"os"
)

func lock(*os.File, LockMode) error {
	return errors.New("sluice has no file locks on this system; use Linux, macOS, a BSD or Windows")
}

// unlock has nothing to do: lock always fails.
func unlock(*os.File) {}
