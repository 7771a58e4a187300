package files

import (
	"io/fs"
	"os"

	"sluice/router/base/platform"
)

// On Windows, a mode without bits for the group and for others stands for an access control list that admits only the file's
// creator, the administrators, SYSTEM and the account of the service "sluice". The functions of package os ignore such a mode.

// OpenFile is [os.OpenFile], except that a private mode also takes effect on Windows. It does not support O_TRUNC there.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	return platform.OpenFile(path, flag, mode)
}

// MkdirPrivate creates a directory and its missing parents, with mode 0700.
func MkdirPrivate(path string) error { return platform.MkdirPrivate(path) }

// CheckFolder returns an error on Windows if another user owns dir or a folder above it.
func CheckFolder(dir string) error { return platform.CheckFolder(dir) }

// Perm returns the permission bits of the file at path, which info describes. On Windows, they follow its access control list.
func Perm(path string, info fs.FileInfo) fs.FileMode { return platform.Perm(path, info) }
