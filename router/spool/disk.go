package spool

import (
	"io"
	"os"
	"path/filepath"
	"runtime"

	"sluice/router/base/platform"
)

// A Disk is the file system as the spool uses it. Nothing is durable until it has been flushed: the bytes of a file by File.Flush, and
// the names in a directory by FlushDirectory.
type Disk interface {
	// MakeDirectory creates a private directory and its parents, and flushes their names.
	MakeDirectory(path string) error
	// List returns the sorted names in a directory.
	List(dir string) ([]string, error)
	FlushDirectory(path string) error
	// Lock creates a file if necessary, and locks it. It fails at once if the file is locked.
	Lock(path string) (unlock func(), err error)
	// Create makes a private file that must not exist.
	Create(path string) (File, error)
	Open(path string) (File, error)
	Rename(from, to string) error
	Remove(path string) error
	// Space returns the free and total bytes of the file system that has the directory.
	Space(dir string) (free, total int64, err error)
}

// A File is open for reading and writing. It is an alias, so that package spooltest need not import this one.
type File = interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Flush() error
}

// systemDisk is the Disk of the operating system.
type systemDisk struct{}

func (systemDisk) MakeDirectory(path string) error { return platform.MkdirDurable(path) }

func (systemDisk) List(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (systemDisk) FlushDirectory(path string) error { return platform.FlushDirectory(path) }

func (systemDisk) Lock(path string) (unlock func(), err error) {
	// On Windows, another user may have created the directory, and could then add or delete jobs.
	if err := platform.CheckFolder(filepath.Dir(path)); err != nil {
		return nil, err
	}
	f, err := platform.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f, platform.TryExclusive); err != nil {
		_ = f.Close()
		return nil, &lockedError{err}
	}
	return func() { platform.CloseLocked(f) }, nil
}

// A lockedError says that a lock file could be opened, but not locked.
type lockedError struct{ error }

func (systemDisk) Create(path string) (File, error) {
	return openSystemFile(path, os.O_CREATE|os.O_EXCL)
}

func (systemDisk) Open(path string) (File, error) { return openSystemFile(path, 0) }

func (systemDisk) Rename(from, to string) error {
	if runtime.GOOS == "windows" { // FlushDirectory does nothing there, so the rename itself must be durable
		return platform.Rename(from, to, true)
	}
	return os.Rename(from, to)
}

func (systemDisk) Remove(path string) error { return os.Remove(path) }

func (systemDisk) Space(dir string) (free, total int64, err error) { return platform.Space(dir) }

type systemFile struct{ *os.File }

func openSystemFile(path string, flag int) (File, error) {
	f, err := platform.OpenFile(path, flag|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	return systemFile{f}, nil
}

func (f systemFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f systemFile) Flush() error { return platform.FlushData(f.File) }
