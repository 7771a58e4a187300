package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Replace gives a file a new content, all at once: whoever reads it gets the old one or the
// new one. Mode and owner stay; a file that was not there gets the mode. A process that cannot keep
// the owner replaces the file as itself.
func Replace(path string, data []byte, mode fs.FileMode) (err error) {
	was, err := os.Stat(path)
	switch {
	case err == nil:
		mode = was.Mode().Perm()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return install(path, data, mode, was, os.Rename)
}

// Create makes a file atomically, and fails if it exists. When root creates it, it belongs to the
// directory's owner, such as a service's user.
func Create(path string, data []byte, mode fs.FileMode) error {
	var owner fs.FileInfo
	if os.Geteuid() == 0 {
		owner, _ = os.Stat(filepath.Dir(path)) // install reports a missing directory
	}
	return install(path, data, mode, owner, func(temp, path string) error {
		if err := os.Link(temp, path); err != nil {
			if _, missing := os.Lstat(path); errors.Is(missing, fs.ErrNotExist) { // a file system without hard links
				return os.Rename(temp, path)
			}
			return err
		}
		return os.Remove(temp)
	})
}

// install writes a temporary file with the owner of was, if not nil, and moves it to path.
func install(path string, data []byte, mode fs.FileMode, was fs.FileInfo, move func(temp, path string) error) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			f.Close()
			os.Remove(f.Name())
		}
	}()
	if was != nil {
		owner, group, err := keepOwner(f, was)
		if err != nil {
			return err
		}
		if !owner {
			mode |= 0o400 // this process may have read it as a member of the group
		}
		if !group {
			mode &^= 0o070 &^ (mode << 3) // the new group gets no more than everybody
		}
	}
	if err := f.Chmod(mode); err != nil {
		return err
	}
	if _, err := f.Write(data); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	if err := move(f.Name(), path); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		_, _ = dir.Sync(), dir.Close() // not every system can sync a directory
	}
	return nil
}
