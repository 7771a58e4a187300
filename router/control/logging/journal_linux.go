package logging

import (
	"fmt"
	"io"
	"os"
	"syscall"
)

// isJournal compares the file's identity, because a process with redirected output may still inherit JOURNAL_STREAM.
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
