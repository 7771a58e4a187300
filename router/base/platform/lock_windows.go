package platform

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

var lockFlags = [...]uint32{
	WaitExclusive: windows.LOCKFILE_EXCLUSIVE_LOCK,
	TryExclusive:  windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY,
	TryShared:     windows.LOCKFILE_FAIL_IMMEDIATELY,
}

// lock locks one byte far beyond the end of the file. Windows refuses reads and writes of locked bytes, so a lock on the
// content would stop a backup program.
func lock(f *os.File, mode LockMode) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), lockFlags[mode], 0, 1, 0, lockedByte())
}

func unlock(f *os.File) {
	_ = windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, lockedByte()) // closing the file releases the lock anyway
}

func lockedByte() *windows.Overlapped { return &windows.Overlapped{OffsetHigh: 1 << 30} }

// OpenForLock opens a file or directory for [Lock]. Windows cannot lock a directory, so an empty file ".lock" in it stands
// for the directory. That file is never removed, because two processes could then lock different files. It
// inherits the permissions of the directory, so every account that may work there can take the lock.
func OpenForLock(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return OpenFile(filepath.Join(path, ".lock"), os.O_RDONLY|os.O_CREATE, 0o666)
	}
	return OpenFile(path, os.O_RDONLY, 0)
}
