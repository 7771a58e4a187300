//go:build linux

package crash

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/router/control/files"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, dir, router string) *Reporter {
	t.Helper()
	r, err := Start(dir, router)
	check(t, err)
	return r
}

func restart(t *testing.T, dir, router string) *Reporter {
	t.Helper()
	r := start(t, dir, router)
	r.Stop()
	return r
}

func count(dir, suffix string) int {
	names, _ := filepath.Glob(filepath.Join(dir, "*"+suffix))
	return len(names)
}

func TestNextStartFindsACrash(t *testing.T) {
	if dir := os.Getenv("CRASH_TEST_DIR"); dir != "" {
		start(t, dir, "A")
		go func() { panic("boom \x1b[2J") }()
		select {}
	}
	dir := filepath.Join(t.TempDir(), "crashes")
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNextStartFindsACrash$", "-test.timeout=1m")
	cmd.Env = append(os.Environ(), "CRASH_TEST_DIR="+dir)
	if cmd.Run() == nil {
		t.Fatal("no crash")
	}
	if r := restart(t, dir, "B"); r.Last != nil {
		t.Errorf("another router has crashed too: %+v", r.Last)
	}
	first := restart(t, dir, "A")
	if !first.Fresh || first.Last == nil || first.Last.Cause != "panic: boom \ufffd[2J" {
		t.Fatalf("%v, %+v", first.Fresh, first.Last)
	}
	info, err := os.Stat(first.Last.File)
	if check(t, err); info.Mode() != 0o600 {
		t.Errorf("mode %v", info.Mode())
	}
	if r := restart(t, dir, "A"); r.Fresh || *r.Last != *first.Last {
		t.Errorf("the second start: %v, %+v", r.Fresh, r.Last)
	}
	check(t, os.Remove(first.Last.File))
	if r := restart(t, dir, "A"); r.Last != nil || count(dir, "") != count(dir, lockName) {
		t.Errorf("%+v, and %d files", r.Last, count(dir, ""))
	}
}

func TestFilesAreBounded(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "crashes")
	running := start(t, dir, "A")
	defer running.Stop()
	for range maxReports + 2 {
		check(t, os.WriteFile(filepath.Join(dir, "killed"+runningSuffix), nil, 0o600))
		check(t, os.WriteFile(filepath.Join(dir, running.key+"x"+runningSuffix), make([]byte, maxReportSize+1), 0o600))
		last := restart(t, dir, "A").Last
		info, err := os.Stat(last.File)
		if check(t, err); info.Size() != maxReportSize || len(last.Cause) > 2*maxCause {
			t.Errorf("%d bytes, and %d of the cause", info.Size(), len(last.Cause))
		}
	}
	if _, err := running.dir.Stat(running.name); err != nil || count(dir, runningSuffix) != 1 || count(dir, reportSuffix) != maxReports {
		t.Errorf("%v; %d running, %d reports", err, count(dir, runningSuffix), count(dir, reportSuffix))
	}
}

func TestOthersCannotRedirectReports(t *testing.T) {
	top := t.TempDir()
	own, shared, link, secret := filepath.Join(top, "own"), filepath.Join(top, "shared"), filepath.Join(top, "link"), filepath.Join(top, "secret")
	key := restart(t, own, "A").key
	check(t, os.Mkdir(shared, 0o700))
	check(t, os.Chmod(shared, 0o777))
	check(t, os.Symlink(own, link))
	check(t, os.WriteFile(secret, []byte("secret"), 0o600))
	for dir, want := range map[string]string{shared: "others may write", link: "symbolic link", secret + "/x": "not a directory"} {
		if _, err := Start(dir, "A"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", dir, err)
		}
	}
	check(t, os.Symlink(secret, filepath.Join(own, key+"x"+runningSuffix)))
	if r := restart(t, own, "A"); r.Last != nil {
		t.Errorf("a link was followed: %+v", r.Last)
	}
	restart(t, filepath.Join(link, "crashes"), "A") // as with systemd's DynamicUser
}

// Whoever may read a directory may lock it.
func TestOthersCannotDelayAStart(t *testing.T) {
	dir := t.TempDir()
	check(t, os.Chmod(dir, 0o755))
	unlock, err := files.Lock(dir)
	check(t, err)
	defer unlock()
	started := make(chan error, 1)
	go func() {
		r, err := Start(dir, "A")
		r.Stop()
		started <- err
	}()
	select {
	case err := <-started:
		check(t, err)
	case <-time.After(time.Minute):
		t.Fatal("the start waits for the lock of the directory")
	}
	info, err := os.Stat(filepath.Join(dir, lockName))
	if check(t, err); info.Mode() != 0o600 {
		t.Errorf("the lock has mode %v", info.Mode())
	}
}
