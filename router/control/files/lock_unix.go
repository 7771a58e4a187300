//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package files

import (
	"os"
	"syscall"
)

// Lock waits until nobody else has the lock of a directory. The end of the process unlocks
// it, too.
func Lock(dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	for {
		if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != syscall.EINTR {
			break
		}
	}
	if err != nil {
		f.Close()
		return nil, &os.PathError{Op: "lock", Path: dir, Err: err}
	}
	return func() { f.Close() }, nil
}

// writable returns an error if this process may not write to a file, or make files in a directory.
func writable(path string) error {
	const write = 2 // W_OK of access(2)
	return syscall.Access(path, write)
}

// keepOwner gives a new file the owner and group of the one that it replaces, as far as this process
// may, and reports which of them it has.
func keepOwner(f *os.File, was os.FileInfo) (owner, group bool, err error) {
	info, err := f.Stat()
	if err != nil {
		return false, false, err
	}
	old, now := was.Sys().(*syscall.Stat_t), info.Sys().(*syscall.Stat_t)
	owner, group = now.Uid == old.Uid, now.Gid == old.Gid
	if owner && group || !mayCallChown() {
		return owner, group, nil
	}
	if f.Chown(int(old.Uid), int(old.Gid)) == nil {
		return true, true, nil
	}
	return owner, group || f.Chown(-1, int(old.Gid)) == nil, nil
}
