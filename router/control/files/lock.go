package files

import (
	"os"

	"sluice/router/base/platform"
)

// Lock waits for an exclusive lock on a directory or file. The end of the process unlocks it, too. On Windows, the lock of a
// directory leaves an empty file ".lock" in it. On a system without file locks, Lock fails.
func Lock(dir string) (unlock func(), err error) {
	f, err := platform.OpenForLock(dir)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f, platform.WaitExclusive); err != nil {
		_ = f.Close()
		return nil, err
	}
	return func() { platform.CloseLocked(f) }, nil
}

// TryLock takes an exclusive lock on f until f is closed, and fails at once if the file is locked.
func TryLock(f *os.File) error { return platform.Lock(f, platform.TryExclusive) }
