package main

import (
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// listenAsManager makes this test the service manager. What it returns waits for news.
func listenAsManager(t *testing.T) (want func(news string)) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for the notification socket of systemd")
	}
	name := t.TempDir() + "/notify"
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	socket.SetReadDeadline(time.Now().Add(time.Minute))
	t.Setenv("NOTIFY_SOCKET", name)
	return func(news string) {
		t.Helper()
		b := make([]byte, 4096)
		n, err := socket.Read(b)
		if got := strings.ReplaceAll(string(b[:n]), "\n", " "); err != nil || got != news {
			t.Errorf("%v, systemd hears %q, want %q", err, got, news)
		}
	}
}

// A router that looks for others says so once, and is ready when it has found them.
func TestServiceManagerHearsWhatARouterWaitsFor(t *testing.T) {
	want := listenAsManager(t)
	states := []string{"no other router has answered", "no other router has answered", ""}
	f, _, status := runFakeWith(t, func() (why string) {
		why, states = states[0], states[1:]
		return why
	})
	want("STATUS=Not ready: no other router has answered")
	want("READY=1 STATUS=Ready")
	kill(t, syscall.SIGTERM)
	f.end <- nil
	<-status
}

// systemd hears when the router serves, how a reload has ended, and how long the end may take.
func TestServiceManagerHearsOfStates(t *testing.T) {
	want := listenAsManager(t)
	file := t.TempDir() + "/router.conf"
	os.WriteFile(file, []byte("listener {\nhost: ::1\n}\n"), 0o600)
	f, _, status := runFake(t, "-c", file)
	want("READY=1 STATUS=Ready")

	kill(t, syscall.SIGHUP)
	<-f.reloads
	want("RELOADING=1")
	want("READY=1 STATUS=Ready")

	os.WriteFile(file, []byte("listener {\nhots: ::1\n}\n"), 0o600)
	kill(t, syscall.SIGHUP)
	want("RELOADING=1")
	want("READY=1 STATUS=Ready, but the last reload failed; the log says why")

	kill(t, syscall.SIGTERM)
	want("STOPPING=1 STATUS=Shutting down; waiting for receivers to settle messages EXTEND_TIMEOUT_USEC=15000000")
	<-f.stopping
	f.end <- nil
	<-status
}

// The unit's command for "systemctl reload" succeeds only if the router has applied the whole file.
func TestUnitReportsTheResultOfAReload(t *testing.T) {
	want := listenAsManager(t)
	unit, err := os.ReadFile("../../deploy/sluice.service")
	noError(t, err)
	line := regexp.MustCompile(`(?m)^ExecReload=/bin/sh (-\w+) '(.*)'$`).FindStringSubmatch(strings.ReplaceAll(string(unit), "$$", "$"))
	if line == nil {
		t.Fatal("the unit does not reload with a shell command")
	}
	file := t.TempDir() + "/router.conf"
	t.Setenv("SLUICE_RELOAD_RESULT", t.TempDir()+"/reload-result")
	t.Setenv("MAINPID", strconv.Itoa(os.Getpid()))
	const valid = "listener {\nhost: ::1\n}\n"
	noError(t, os.WriteFile(file, []byte(valid), 0o600))
	f, _, status := runFake(t, "-c", file)
	want("READY=1 STATUS=Ready")
	for _, c := range []struct {
		text              string
		applies, succeeds bool
	}{{valid, true, true}, {valid, false, false}, {valid, true, true}, {"listener {\nhots: ::1\n}\n", true, false}} {
		noError(t, os.WriteFile(file, []byte(c.text), 0o600))
		f.flawless.Store(c.applies)
		reload := exec.CommandContext(t.Context(), "/bin/sh", line[1], line[2])
		noError(t, reload.Start())
		if c.text == valid {
			<-f.reloads
		}
		if err := reload.Wait(); (err == nil) != c.succeeds {
			t.Errorf("%+v: %v", c, err)
		}
	}
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.end <- nil
	<-status
}
