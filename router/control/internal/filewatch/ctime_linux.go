package filewatch

import (
	"io/fs"
	"syscall"
)

// ctime returns the inode's change time, which reveals a copy that preserves size and mtime.
func ctime(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Ctim.Nano()
	}
	return 0
}
