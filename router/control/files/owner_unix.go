//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package files

import (
	"os"
	"syscall"
)

// keepOwner gives a new file the owner and group of the one that it replaces, as far as this process
// may, and reports which of them it has.
func keepOwner(f *os.File, was os.FileInfo) (owner, group bool, err error) {
	info, err := f.Stat()
	if err != nil {
		return false, false, err
	}
	old, now := was.Sys().(*syscall.Stat_t), info.Sys().(*syscall.Stat_t)
	owner = now.Uid == old.Uid
	group = now.Gid == old.Gid
	if (owner && group) || !mayCallChown() {
		return owner, group, nil
	}
	if f.Chown(int(old.Uid), int(old.Gid)) == nil {
		return true, true, nil
	}
	return owner, group || f.Chown(-1, int(old.Gid)) == nil, nil
}
