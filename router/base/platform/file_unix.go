//go:build unix

package platform

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// OpenFile is [os.OpenFile].
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, flag, mode)
}

// OpenForLock opens a file or directory for [Lock].
func OpenForLock(path string) (*os.File, error) { return os.Open(path) }

// MkdirPrivate creates a directory and its missing parents, with mode 0700.
func MkdirPrivate(path string) error { return os.MkdirAll(path, 0o700) }

// CheckFolder returns nil. On Unix, only root can create directories in the places where a router keeps its files.
func CheckFolder(string) error { return nil }

// CreateTemp creates the file ".NAME.NUMBER" beside path, which is to be renamed to path. The file has mode 0600 until the
// caller sets its mode and owner.
func CreateTemp(path string, _ fs.FileMode, _ bool) (*os.File, error) {
	return os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
}

// Rename atomically gives the file temp the name path, in the same directory, and flushes the change to disk. Unless
// replace is set, it fails if path exists.
func Rename(temp, path string, replace bool) error {
	rename := renameNew
	if replace {
		rename = os.Rename
	}
	if err := rename(temp, path); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		_ = dir.Sync() // not every file system can sync a directory
		_ = dir.Close()
	}
	return nil
}

func renameNew(temp, path string) error {
	if err := os.Link(temp, path); err != nil {
		if _, missing := os.Lstat(path); errors.Is(missing, fs.ErrNotExist) { // a file system without hard links
			return os.Rename(temp, path)
		}
		return err
	}
	return os.Remove(temp)
}

// Perm returns the permission bits of the file at path, which info describes.
func Perm(_ string, info fs.FileInfo) fs.FileMode { return info.Mode().Perm() }

// Writable returns an error if this process may not write to a file, or create files in a directory.
func Writable(path string) error { return unix.Access(path, unix.W_OK) }
