//go:build unix

package platform

import (
	"cmp"
	"os"

	"golang.org/x/sys/unix"
)

// FlushDirectory makes the names in a directory durable.
func FlushDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(dir.Sync(), dir.Close())
}

// Space returns how many bytes this user may still write to the file system that has the directory, and the size of that file system.
func Space(dir string) (free, total int64, err error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return 0, 0, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return int64(fs.Bavail) * int64(fs.Bsize), int64(fs.Blocks) * int64(fs.Bsize), nil
}
