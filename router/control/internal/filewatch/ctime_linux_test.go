package filewatch

import (
	"syscall"
	"testing"
)

// A copy that preserves size and mtime changes only the ctime. The test edits the recorded time, because the clock of a
// file system may not advance between two writes.
func TestChangeTimeAloneIsAChange(t *testing.T) {
	dir := t.TempDir()
	s := NewStamp(dir)
	for _, info := range s.files {
		info.Sys().(*syscall.Stat_t).Ctim.Sec--
	}
	if s.Current() {
		t.Error("the change is not noticed")
	}
}
