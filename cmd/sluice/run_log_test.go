package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

// The options of "sluice run" also override the files after a reload, and the log says how each reload has ended.
func TestLogOfARunWithReloads(t *testing.T) {
	want := listenAsManager(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "router.conf")
	noError(t, os.WriteFile(file, []byte("listener {\nhost: ::1\n}\n"), 0o600))
	f, log, status := runFake(t, "-c", file, "--id", "gateway", "--listen", "127.0.0.1:1,127.0.0.1:2", "--http", "none",
		"--log-format", "json", "--crash-dir", file+"/crashes")
	reload := func(status string) {
		kill(t, syscall.SIGHUP)
		want("RELOADING=1")
		want("READY=1 STATUS=" + status)
	}
	want("READY=1 STATUS=Ready")
	reload("Ready")
	if cfg := <-f.reloads; cfg.Router.ID != "gateway" || len(cfg.Listeners) != 2 {
		t.Errorf("the reloaded router is %q with %d listeners", cfg.Router.ID, len(cfg.Listeners))
	}
	noError(t, os.WriteFile(file, []byte("listener {\nhots: ::1\n}\n"), 0o600))
	reload("Ready, but the last reload failed; the log says why")
	kill(t, syscall.SIGTERM)
	want("STOPPING=1 STATUS=Shutting down; waiting for receivers to settle messages EXTEND_TIMEOUT_USEC=15000000")
	f.end <- nil
	if got := <-status; got != command.ExitOK {
		t.Errorf("exit status %d", got)
	}
	if diff := cmp.Diff([]string{
		"warning: a crash would leave no report; set --crash-dir to a private, writable directory, or to none",
		"error: not reloaded: the smell",
		"warning: restart the router to apply the new the colour",
		"notice: configuration reloaded: the taste",
		`error: FILE:2:1: error: listener has no attribute "hots"; did you mean host?`,
		"error: configuration not reloaded: the old one stays in use",
		"notice: shutting down",
	}, loggedMessages(t, log, file)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// loggedMessages returns the levels and messages of a log in JSON, with "FILE" in place of a file name.
func loggedMessages(t *testing.T, log *syncBuffer, file string) (messages []string) {
	t.Helper()
	for line := range strings.Lines(log.String()) {
		var l struct{ Level, Message, Cause string }
		noError(t, json.Unmarshal([]byte(line), &l))
		messages = append(messages, strings.TrimSpace(l.Level+": "+strings.ReplaceAll(l.Message, file, "FILE")+" "+l.Cause))
	}
	return messages
}

// A router that starts mentions a crash of its predecessor once, and a site that it was not told to run.
func TestLogOfAStart(t *testing.T) {
	dir := t.TempDir()
	crashes, site := filepath.Join(dir, "crashes"), enroll.Dir(dir).Path(enroll.ConfigFile)
	t.Setenv(command.MeshDirVariable, dir)
	run := func(want ...string) (crashOutput string) {
		t.Helper()
		f, log, status := runFake(t, "--log-format", "json", "--crash-dir", crashes)
		running, err := filepath.Glob(filepath.Join(crashes, "*.running"))
		kill(t, syscall.SIGTERM)
		<-f.stopping
		f.end <- nil
		<-status
		if diff := cmp.Diff(append(want, "notice: shutting down"), loggedMessages(t, log, site)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		if err != nil || len(running) != 1 {
			t.Fatalf("the files for crash output are %q, %v", running, err)
		}
		if _, err := os.Stat(running[0]); err == nil {
			t.Error("the file for crash output is left after an orderly end")
		}
		return running[0]
	}
	noError(t, os.WriteFile(run(), []byte("panic: boom\n"), 0o600))
	run("error: the router has crashed; please report the bug with this file panic: boom")
	noError(t, os.WriteFile(site, nil, 0o600))
	run("warning: this router is not part of a mesh; to start the site, use: sluice run -c FILE")
}
