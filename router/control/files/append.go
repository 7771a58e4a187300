package files

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"sluice/router/base/platform"
	"sluice/router/control/internal/meshdir"
)

// Append opens a log file, which is made if it is not there. Opening does not wait,
// and a write that must wait ends at the deadline of the file. It may be a device of
// characters, such as /dev/stderr, /dev/null or a terminal, and a pipe that somebody
// reads. The error is an [os.PathError].
func Append(path string) (*os.File, error) {
	if err := Appendable(path); err != nil {
		return nil, err
	}
	if err := meshdir.Recheck(path, path, nil); err != nil { // before the file is created
		return nil, err
	}
	// A terminal does not become that of the process.
	f, err := platform.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0o644)
	if errors.Is(err, syscall.ENXIO) {
		return nil, &os.PathError{Op: "open", Path: path, Err: errors.New("no program reads this pipe")}
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil {
		err = cmp.Or(appendable(path, info), meshdir.Recheck(path, path, info))
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Appendable returns an error, an [os.PathError], if path leads to what can be no
// log, or if this process may not write there. It opens nothing, so that it cannot
// tell whether somebody reads a pipe.
func Appendable(path string) error {
	info, err := os.Stat(path)
	switch link, _ := os.Readlink(path); {
	case errors.Is(err, fs.ErrNotExist) && link != "": // the file may be made elsewhere
		return nil
	case errors.Is(err, fs.ErrNotExist):
		err = platform.Writable(filepath.Dir(path))
	case err == nil:
		if err = appendable(path, info); err == nil {
			err = platform.Writable(path)
		}
	}
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		return &os.PathError{Op: "open", Path: path, Err: errno}
	}
	return err
}

func appendable(path string, info fs.FileInfo) error {
	switch mode := info.Mode(); {
	case mode.IsRegular(), mode&fs.ModeCharDevice != 0, mode&fs.ModeNamedPipe != 0:
		return nil
	case mode.IsDir():
		return &os.PathError{Op: "open", Path: path, Err: syscall.EISDIR}
	default:
		return &os.PathError{Op: "open", Path: path, Err: errors.New("lines cannot be appended to a " + kind(mode))}
	}
}
