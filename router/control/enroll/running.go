package enroll

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"sluice/router/base/platform"
)

// lockShared takes a shared lock on a file. It returns the function that unlocks it, or nil if it has failed. The lock is
// shared because two Members may overlap during a reload.
func lockShared(path string) (unlock func()) {
	f, err := tryLock(path, platform.TryShared)
	if err != nil {
		return nil
	}
	return func() { platform.CloseLocked(f) }
}

// mayBeLocked reports whether a process may hold a lock on the file. It is false only if the file is certainly unlocked or
// missing.
func mayBeLocked(path string) bool {
	f, err := tryLock(path, platform.TryExclusive)
	if err == nil {
		platform.CloseLocked(f)
	}
	return err != nil && !errors.Is(err, fs.ErrNotExist)
}

func tryLock(path string, mode platform.LockMode) (*os.File, error) {
	f, err := platform.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f, mode); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}
