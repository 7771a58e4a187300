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

	maxReports    = 5       // of one router
	maxReportSize = 1 << 20 // some fatal errors list every goroutine
	maxCause      = 200
)

// A Reporter is the crash output of this process.
type Reporter struct {
	// Last is the latest crash of the router that has a report, or nil.
	Last *measure.Crash
	// Fresh says that no earlier start has found it.
	Fresh bool

	dir  *os.Root
	key  string
	name string
	file *os.File
}

// Start collects the reports of a router in dir, which it creates, and directs the crash output there.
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

// openPrivate opens a directory that nobody else can change.
func openPrivate(dir string) (*os.Root, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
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
	case !private(opened):
		err = fmt.Errorf("%s belongs to another user, or others may write to it", dir)
	default:
		return root, nil
	}
	return nil, errors.Join(err, root.Close())
}

func (r *Reporter) start() error {
	unlock, err := r.lock() // another start must not see the new file before it is locked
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
	if err := tryLock(r.file); err != nil {
		return err
	}
	return debug.SetCrashOutput(r.file, debug.CrashOptions{})
}

// lock waits for other starts. It does not lock the directory, which every user who may read that could do for ever.
func (r *Reporter) lock() (unlock func(), err error) {
	f, err := r.dir.OpenFile(lockName, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	_ = f.Close()
	return files.Lock(filepath.Join(r.dir.Name(), lockName))
}

// list returns the names of regular files, sorted.
func (r *Reporter) list(prefix, suffix string) (names []string) {
	entries, _ := fs.ReadDir(r.dir.FS(), ".") // creating the file reports what is wrong
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), prefix) && strings.HasSuffix(e.Name(), suffix) {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names
}

// collect deletes the file of a process that has ended without a crash, and makes a report of this router's others.
func (r *Reporter) collect(name string) {
	f, err := r.dir.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return
	}
	info, err := f.Stat()
	ended := err == nil && tryLock(f) == nil
	if ended && info.Size() > maxReportSize && f.Truncate(maxReportSize) == nil {
		_ = r.dir.Chtimes(name, time.Time{}, info.ModTime()) // which is the time of the crash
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

// read returns nil for a file that is no report.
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

// cause returns the first line of a report as printable text. It may quote what a client has sent.
func cause(report string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(report), "\n")
	if strings.HasPrefix(line, "goroutine ") || line == "runtime stack:" { // the runtime has told only stderr why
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
		_ = r.dir.Remove(r.name) // otherwise the next start does
	}
	_ = r.dir.Close()
}
