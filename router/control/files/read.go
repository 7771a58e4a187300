package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"sluice/router/base/platform"
	"sluice/router/control/internal/meshdir"
)

// Sizes of the longest files that are read, in bytes.
const (
	MaxPEM      = 16 << 20 // certificates and keys: all authorities of a system have 256 KiB
	MaxPassword = 64 << 10
)

// patience is how long a file may keep its reader waiting. Regular files do not,
// but for some of /proc.
const patience = 5 * time.Second

// Read returns the content of a regular file of limit bytes at most. The error is
// an [os.PathError].
func Read(path string, limit int64) ([]byte, error) {
	if err := Regular(path); err != nil {
		return nil, err
	}
	// It may have become another file since.
	f, err := platform.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if err := regular(path, info); err != nil {
		return nil, err
	}
	if err := meshdir.Recheck(filepath.Dir(path), path, info); err != nil {
		return nil, err
	}
	if info.Size() > limit {
		return nil, tooLong(path, limit)
	}
	f.SetReadDeadline(time.Now().Add(patience)) // of no effect where reads do not wait
	data := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
	if _, err := data.ReadFrom(io.LimitReader(f, limit+1)); err != nil {
		return nil, err
	}
	if int64(data.Len()) > limit {
		return nil, tooLong(path, limit)
	}
	return data.Bytes(), nil
}

// Regular returns an error, an [os.PathError], if path does not lead to a regular
// file.
func Regular(path string) error {
	info, err := os.Stat(path)
	if path := new(os.PathError); errors.As(err, &path) {
		path.Op = "open" // which says to everybody what was wanted
	}
	if err != nil {
		return err
	}
	return regular(path, info)
}

func regular(path string, info fs.FileInfo) error {
	switch {
	case info.Mode().IsRegular():
		return nil
	case info.IsDir():
		return &os.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	return &os.PathError{Op: "read", Path: path, Err: errors.New(ownError + "a " + kind(info.Mode()) + ", not a regular file")}
}

// kind says what a file is that is neither a regular one nor a directory.
func kind(mode fs.FileMode) string {
	switch {
	case mode&fs.ModeNamedPipe != 0:
		return "pipe"
	case mode&fs.ModeSocket != 0:
		return "socket"
	}
	return "device"
}

// Reason is the text of an error. That of an [os.PathError] is a sentence, and has the whole path.
func Reason(err error) string {
	path := new(os.PathError)
	if !errors.As(err, &path) {
		return err.Error()
	}
	file, do := Whole(path.Path), path.Op
	if do == "stat" {
		do = "open" // which says to everybody what was wanted
	}
	is, own := strings.CutPrefix(path.Err.Error(), ownError)
	switch {
	case own:
		return file + " is " + is
	case errors.Is(path, fs.ErrNotExist):
		return file + " does not exist" + SandboxHint(path)
	case errors.Is(path, fs.ErrPermission):
		return "sluice has no permission to " + do + " " + file
	case errors.Is(path, syscall.EISDIR):
		return file + " is a directory"
	}
	return "sluice cannot " + do + " " + file + ": " + path.Err.Error()
}

// Whole returns the whole path of a file, which nobody takes for a word, and which is right in all folders.
func Whole(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

// ownError begins the errors that this package makes of files.
const ownError = "it is "

func tooLong(path string, limit int64) error {
	return &os.PathError{Op: "read", Path: path, Err: fmt.Errorf(ownError+"longer than %d bytes", limit)}
}
