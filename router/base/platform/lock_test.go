package platform

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLockConflicts(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second LockMode
		granted       bool
	}{
		{"exclusive after waiting", WaitExclusive, TryExclusive, false},
		{"shared after exclusive", TryExclusive, TryShared, false},
		{"exclusive after shared", TryShared, TryExclusive, false},
		{"shared after shared", TryShared, TryShared, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, err := os.MkdirTemp("", "lock") // the cleanup of t.TempDir fails under Wine 8
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				_ = os.Remove(filepath.Join(dir, ".lock"))
				_ = os.Remove(dir)
			})
			open := func() *os.File {
				f, err := OpenForLock(dir)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = f.Close() })
				return f
			}
			first, second := open(), open()
			if err := Lock(first, c.first); err != nil {
				t.Fatal(err)
			}
			if err := Lock(second, c.second); (err == nil) != c.granted {
				t.Fatalf("the second lock: %v", err)
			}
			CloseLocked(first)
			if err := Lock(open(), TryShared); err != nil {
				t.Errorf("after the first file was closed: %v", err)
			}
		})
	}
}
