package crash

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"
	"unicode"

	"sluice/router/control/files"
	"sluice/router/control/measure"
)

const (
	runningSuffix = ".running"
	reportSuffix  = ".crash"
	lockName      = ".lock"
	timeLayout    = "20060102T150405.000000000Z"

	maxReports    = 5       // reports kept for each router
	maxReportSize = 1 << 20 // bytes; some fatal errors list every goroutine
	maxCause      = 200
)

// A Reporter owns the file to which the Go runtime writes if this process crashes.
type Reporter struct {
	// Last is the latest crash of the router that has a report, or nil.
	Last *measure.Crash
	// Fresh is true if this start has found a crash that no earlier start had found.
	Fresh bool

	dir  *os.Root
	key  string
	name string
	file *os.File
}

// Start creates dir if necessary, collects the reports of the router's earlier crashes there, and directs the crash output
// of this process to a new file in it. The argument router identifies the router across restarts (StableName).
func Start(dir, router string) (*Reporter, error) {
	root, err := openPrivate(dir)
	if err != nil {
		return nil, err
	}
	digest := sha256.Sum256([]byte(router))
	r := &Reporter{dir: root, key: fmt.Sprintf("%x.", digest[:6])}
	if err := r.start(); err != nil {
		r.Stop()
		return nil, fmt.Errorf("%s: %w", root.Name(), err)
	}
	return r, nil
}

// openPrivate creates and opens a directory. It fails if dir is a symbolic link, or if other users may change it. On Windows,
// that means its owner or all users: the rights of single accounts are not checked.
func openPrivate(dir string) (*os.Root, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := files.MkdirPrivate(dir); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	opened, openedErr := root.Stat(".")
	named, namedErr := os.Lstat(dir)
	switch err = errors.Join(openedErr, namedErr); {
	case err != nil:
	case !os.SameFile(opened, named):
		err = fmt.Errorf("%s is a symbolic link", dir)
	case !owned(opened) || files.Perm(dir, opened)&0o022 != 0:
		err = fmt.Errorf("%s belongs to another user, or others may write to it", dir)
	default:
		return root, nil
	}
	return nil, errors.Join(err, root.Close())
}

func (r *Reporter) start() error {
	unlock, err := r.lock() // another starting router must not see the new file before it is locked
	if err != nil {
		return err
	}
	defer unlock()
	for _, name := range r.list("", runningSuffix) {
		r.collect(name)
	}
	reports := r.list(r.key, reportSuffix)
	for _, name := range reports[:max(0, len(reports)-maxReports)] {
		_ = r.dir.Remove(name) // the next start tries again
	}
	if len(reports) > 0 {
		r.Last = r.read(reports[len(reports)-1])
	}
	r.name = r.key + rand.Text() + runningSuffix
	if r.file, err = r.dir.OpenFile(r.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return err
	}
	if err := files.TryLock(r.file); err != nil {
		return err
	}
	return debug.SetCrashOutput(r.file, debug.CrashOptions{})
}

// lock serializes the routers that start with the same directory. It locks a private file instead of the directory, because
// any user who may read the directory could keep that locked forever.
func (r *Reporter) lock() (unlock func(), err error) {
	f, err := r.dir.OpenFile(lockName, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	_ = f.Close()
	return files.Lock(filepath.Join(r.dir.Name(), lockName))
}

// list returns the sorted names of the regular files that have the given prefix and suffix.
func (r *Reporter) list(prefix, suffix string) (names []string) {
	entries, _ := fs.ReadDir(r.dir.FS(), ".") // if the directory is unusable, start fails when it creates its file
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), prefix) && strings.HasSuffix(e.Name(), suffix) {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names
}

// collect handles a ".running" file, provided that its process has ended. It deletes an empty file, because that process did
// not crash. It renames any other file to a report, if the file belongs to this router.
func (r *Reporter) collect(name string) {
	f, err := r.dir.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return
	}
	info, err := f.Stat()
	ended := err == nil && files.TryLock(f) == nil
	if ended && info.Size() > maxReportSize && f.Truncate(maxReportSize) == nil {
		_ = r.dir.Chtimes(name, time.Time{}, info.ModTime()) // keep the modification time, which is the time of the crash
	}
	_ = f.Close()
	switch {
	case !ended:
	case info.Size() == 0:
		_ = r.dir.Remove(name) // the next start tries again
	case strings.HasPrefix(name, r.key):
		r.Fresh = r.dir.Rename(name, r.key+time.Now().UTC().Format(timeLayout)+reportSuffix) == nil || r.Fresh
	}
}

// read describes the crash in a report. It returns nil if the file is not a report or cannot be read.
func (r *Reporter) read(name string) *measure.Crash {
	found, err := time.Parse(timeLayout, strings.TrimSuffix(strings.TrimPrefix(name, r.key), reportSuffix))
	if err != nil {
		return nil
	}
	f, err := r.dir.Open(name)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	head, _ := io.ReadAll(io.LimitReader(f, 4<<10))
	return &measure.Crash{Time: info.ModTime(), Found: found, Cause: cause(string(head)), File: filepath.Join(r.dir.Name(), name)}
}

// cause returns the first line of a report, shortened and with unprintable characters replaced, because a panic may quote
// data that a client has sent.
func cause(report string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(report), "\n")
	if strings.HasPrefix(line, "goroutine ") || line == "runtime stack:" { // the runtime wrote the reason only to stderr
		return "fatal error of the Go runtime, whose reason is in the standard error output"
	}
	return measure.Cut(strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) {
			return unicode.ReplacementChar
		}
		return c
	}, line), maxCause)
}

// Stop ends the crash output. It must not be deferred, since a panic runs deferred calls before it is reported.
// It does nothing on nil.
func (r *Reporter) Stop() {
	if r == nil {
		return
	}
	if r.file != nil {
		_ = debug.SetCrashOutput(nil, debug.CrashOptions{})
		_ = r.file.Close()
		_ = r.dir.Remove(r.name) // if this fails, the next start removes the file
	}
	_ = r.dir.Close()
}
