package platform

import "os"

// A LockMode selects a kind of file lock, and whether to wait for it.
type LockMode int

// The modes of [Lock]. The last two fail at once if a conflicting lock is held.
const (
	WaitExclusive LockMode = iota
	TryExclusive
	TryShared
)

// Lock locks f until f is closed or the process ends. The lock conflicts with locks on other opened copies of the file, in
// this process too, and does not keep anyone from reading or writing. On a system without file locks, Lock fails.
func Lock(f *os.File, mode LockMode) error {
	if err := lock(f, mode); err != nil {
		return &os.PathError{Op: "lock", Path: f.Name(), Err: err}
	}
	return nil
}

// CloseLocked closes a file that [Lock] has locked, and releases the lock at once. Windows can take some time to release the
// locks of a file that is merely closed.
func CloseLocked(f *os.File) {
	unlock(f)
	_ = f.Close() // nothing is written through a lock
}
