//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package enroll

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// lockShared returns nil if it has failed. The lock is shared because a reload may overlap two members.
func lockShared(path string) (unlock func()) {
	f, err := tryLock(path, syscall.LOCK_SH)
	if err != nil {
		return nil
	}
	return func() { _ = f.Close() }
}

// mayBeLocked is false only if it is certain that nobody holds the lock.
func mayBeLocked(path string) bool {
	f, err := tryLock(path, syscall.LOCK_EX)
	if err == nil {
		_ = f.Close()
	}
	return err != nil && !errors.Is(err, fs.ErrNotExist)
}

func tryLock(path string, how int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}
