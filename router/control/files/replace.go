package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"sluice/router/base/platform"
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
	return install(path, data, mode, was, true)
}

// Create makes a file atomically, and fails if it exists. When root creates it, it belongs to the
// directory's owner, such as a service's user.
func Create(path string, data []byte, mode fs.FileMode) error {
	var owner fs.FileInfo
	if os.Geteuid() == 0 {
		owner, _ = os.Stat(filepath.Dir(path)) // install reports a missing directory
	}
	return install(path, data, mode, owner, false)
}

// install writes a temporary file with the owner of was, if not nil, and moves it to path.
func install(path string, data []byte, mode fs.FileMode, was fs.FileInfo, replace bool) (err error) {
	f, err := platform.CreateTemp(path, mode, replace && was != nil)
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
	return platform.Rename(f.Name(), path, replace)
}
