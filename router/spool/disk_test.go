package spool

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// The other tests use a simulated disk. This one checks that the operating system behaves as they assume. It also runs under Wine.
func TestSystemDisk(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var disk systemDisk
	root, err := os.MkdirTemp("", "spool") // under Wine 8, the cleanup of t.TempDir fails the test
	check(err)
	defer func() { _ = os.RemoveAll(root) }()
	dir := filepath.Join(root, "parent", "a.spool")
	path := func(name string) string { return filepath.Join(dir, name) }
	if _, err := disk.List(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("listing a missing directory: %v", err)
	}
	check(disk.MakeDirectory(dir))
	if free, total, err := disk.Space(dir); err != nil || free <= 0 || free > total {
		t.Errorf("%d of %d bytes are free: %v", free, total, err)
	}

	unlock, err := disk.Lock(path(lockName))
	check(err)
	_, err = disk.Lock(path(lockName))
	if _, isLocked := errors.AsType[*lockedError](err); !isLocked {
		t.Errorf("locking twice: %v", err)
	}
	unlock()
	unlock, err = disk.Lock(path(lockName))
	check(err)
	defer unlock()

	for _, name := range []string{"old", "new"} {
		f, err := disk.Create(path(name))
		check(err)
		_, err = f.WriteAt([]byte(name), firstAt)
		check(errors.Join(err, f.Flush(), f.Close()))
	}
	if _, err := disk.Create(path("old")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("creating a file twice: %v", err)
	}
	check(disk.Rename(path("new"), path("old")))
	check(disk.FlushDirectory(dir))
	f, err := disk.Open(path("old"))
	check(err)
	content := make([]byte, len("new"))
	_, readErr := f.ReadAt(content, firstAt)
	size, err := f.Size()
	check(errors.Join(readErr, err, f.Close()))
	if string(content) != "new" || size != firstAt+int64(len(content)) {
		t.Errorf("the replaced file has %d bytes, and ends with %q", size, content)
	}

	check(disk.Remove(path("old")))
	for _, err := range []error{disk.Remove(path("old")), disk.Rename(path("old"), path("new"))} {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a missing file: %v", err)
		}
	}
	if names, err := disk.List(dir); err != nil || !slices.Equal(names, []string{lockName}) {
		t.Errorf("the directory has %q: %v", names, err)
	}
}
