package logging

import (
	"fmt"
	"io"
	"os"
	"syscall"
)

// isJournal reports whether w is connected to systemd's journal. It compares the file's device and inode with
// JOURNAL_STREAM, because a process with redirected output may still inherit that variable.
func isJournal(w io.Writer) bool {
	f, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	var stat *syscall.Stat_t
	if info, err := f.Stat(); err == nil {
		stat, _ = info.Sys().(*syscall.Stat_t)
	}
	return stat != nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}
