package platform

import (
	"os"

	"golang.org/x/sys/unix"
)

// FlushData makes the content and size of a file durable, but not necessarily its times.
func FlushData(f *os.File) error {
	for {
		switch err := unix.Fdatasync(int(f.Fd())); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &os.PathError{Op: "flush", Path: f.Name(), Err: err}
		}
	}
}
