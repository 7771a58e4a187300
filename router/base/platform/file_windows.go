package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/windows"
)

const (
	// renameTimeout is how long Rename retries while another process, such as a command or a virus scanner, has a file open.
	renameTimeout = 3 * time.Second
	// openTimeout is how long OpenFile retries, because Windows may deny access to a file while it is being replaced.
	openTimeout = 200 * time.Millisecond
)

// isBusy reports whether err may mean that another process is using the file.
func isBusy(err error) bool {
	return errors.Is(err, windows.ERROR_ACCESS_DENIED) || errors.Is(err, windows.ERROR_SHARING_VIOLATION)
}

// retryWhileBusy repeats an operation until its result is not a busy file, or the timeout has passed.
func retryWhileBusy(timeout time.Duration, operation func() error) error {
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		if err := operation(); !isBusy(err) || time.Since(start) > timeout {
			return err
		}
	}
}

// OpenFile is like [os.OpenFile], but other processes may rename or delete the open file, and a new file with a private mode
// is private. It does not support O_TRUNC.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	var security *windows.SECURITY_DESCRIPTOR
	if flag&os.O_CREATE != 0 && mode&0o077 == 0 {
		var err error
		if security, err = privateSecurity(""); err != nil {
			return nil, &os.PathError{Op: "open", Path: path, Err: err}
		}
	}
	return open(path, flag, security)
}

// open opens a file. A new file gets the given security descriptor, or inherits from its directory if that is nil.
func open(path string, flag int, security *windows.SECURITY_DESCRIPTOR) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	access := uint32(windows.GENERIC_READ)
	switch {
	case flag&os.O_APPEND != 0:
		access = windows.FILE_GENERIC_WRITE &^ windows.FILE_WRITE_DATA
	case flag&(os.O_WRONLY|os.O_RDWR) != 0:
		access |= windows.GENERIC_WRITE
	}
	disposition := uint32(windows.OPEN_EXISTING)
	attributes := uint32(windows.FILE_ATTRIBUTE_NORMAL)
	switch {
	case flag&os.O_EXCL != 0:
		disposition = windows.CREATE_NEW
		attributes |= windows.FILE_FLAG_OPEN_REPARSE_POINT // do not follow a symbolic link
	case flag&os.O_CREATE != 0:
		disposition = windows.OPEN_ALWAYS
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	var handle windows.Handle
	err = retryWhileBusy(openTimeout, func() (err error) {
		handle, err = windows.CreateFile(name, access, share, securityAttributes(security), disposition, attributes, 0)
		return err
	})
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// MkdirPrivate creates a directory and its missing parents as private directories. Files that other programs create in
// them inherit the restriction. The folders that exist already must pass [CheckFolder].
func MkdirPrivate(path string) error {
	path = filepath.Clean(path)
	if isDir(path) {
		return CheckFolder(path)
	}
	if parent := filepath.Dir(path); parent != path {
		if err := MkdirPrivate(parent); err != nil {
			return err
		}
	}
	name, nameErr := windows.UTF16PtrFromString(path)
	security, err := privateSecurity("OICI")
	if err = errors.Join(nameErr, err); err == nil {
		err = windows.CreateDirectory(name, securityAttributes(security))
	}
	if err != nil && !isDir(path) { // another process may have created it meanwhile
		return &os.PathError{Op: "mkdir", Path: path, Err: err}
	}
	return CheckFolder(path)
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// CreateTemp creates the file ".NAME.NUMBER" beside path, which is to be renamed to path. If replace is set, the file gets
// the access control list of path, so that an account keeps its access when another account replaces the file. Otherwise
// mode applies as in [OpenFile].
func CreateTemp(path string, mode fs.FileMode, replace bool) (*os.File, error) {
	const flag = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	temp := filepath.Join(filepath.Dir(path), fmt.Sprintf(".%s.%d", filepath.Base(path), rand.Uint64()))
	if !replace {
		return OpenFile(temp, flag, mode)
	}
	security, err := readSecurity(path)
	if err != nil {
		return nil, &os.PathError{Op: "read the permissions of", Path: path, Err: err}
	}
	return open(temp, flag, security)
}

// Rename gives the file temp the name path, in the same directory, and flushes the change to disk. Unless replace is set, it
// fails if path exists. Windows refuses to replace a file that is open, so Rename retries for renameTimeout.
func Rename(temp, path string, replace bool) error {
	from, fromErr := windows.UTF16PtrFromString(temp)
	to, err := windows.UTF16PtrFromString(path)
	if err := errors.Join(fromErr, err); err != nil {
		return &os.LinkError{Op: "rename", Old: temp, New: path, Err: err}
	}
	flags := uint32(windows.MOVEFILE_WRITE_THROUGH)
	if replace {
		flags |= windows.MOVEFILE_REPLACE_EXISTING
	}
	switch err := retryWhileBusy(renameTimeout, func() error { return windows.MoveFileEx(from, to, flags) }); {
	case isBusy(err):
		return fmt.Errorf("cannot write %s (%w); close the program that has it open, or check its permissions", path, err)
	case err != nil:
		return &os.LinkError{Op: "rename", Old: temp, New: path, Err: err}
	}
	return nil
}

// Writable returns nil, because Windows cannot tell without an attempt. The attempt reports the error.
func Writable(string) error { return nil }
