package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/runcmd"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

func TestFlagsFirst(t *testing.T) {
	app := newApp(&bytes.Buffer{}, &bytes.Buffer{})
	for in, want := range map[string]string{
		"":                            "",
		"send":                        "send",
		"send q hi":                   "send -- q hi",
		"send q hi --count 3":         "send --count 3 -- q hi",
		"send q --count=3 hi":         "send --count=3 -- q hi",
		"send q -n 3 --presettled hi": "send -n 3 --presettled -- q hi",
		"send q -- --count":           "send -- q --count",
		"send q --file -":             "send --file - -- q",
		"send q -":                    "send -- q -",
		"send --count":                "send --count",
		"nonsense a --b":              "nonsense a --b",
		"send q -n3 hi":               "send -n 3 -- q hi",
		"send q -n=3 hi":              "send -n=3 -- q hi",
		"run -cx.conf":                "run -c x.conf",
		"send q -q hi":                "send -q -- q hi",
		"send q --to":                 "send --to",
		"stat links --watch":          "stat --watch -- links",
		"stat --watch 5 links":        "stat --watch=5 -- links",
		"stat --watch links":          "stat --watch -- links",
		"stat -l --watch=1s q":        "stat -l --watch=1s -- q",
		"mesh -h":                     "mesh --help",
		"receive q -no-body":          "receive -no-body -- q",
		"help":                        "--help",
		"help send":                   "send --help",
	} {
		got := flagsFirst(app, append([]string{"sluice"}, strings.Fields(in)...))
		if strings.Join(got[1:], " ") != want {
			t.Errorf("%q: %q, want %q", in, got[1:], want)
		}
	}
}

// Command lines of qdrouterd, qdstat and qdmanage mean what they did, or it is said
// what is not there.
func TestFormerCommandLines(t *testing.T) {
	app := newApp(&bytes.Buffer{}, &bytes.Buffer{})
	for in, want := range map[string]string{
		"-c x.conf":                      "run -c x.conf",
		"--config x.conf":                "run --config x.conf",
		"run -b h":                       "run -b h",
		"stat -l --filter":               "stat -l --filter",
		"stat -b wss://h --ssl-key k":    "stat --url=wss://h --key=k",
		"--config=x.conf":                "run --config=x.conf",
		"stat -b h:1 -l":                 "stat --url=h:1 -l",
		"stat -b=h -t 5 -r A":            "stat --url=h -t 5 -r A",
		"stat -l -- -b":                  "stat -l -- -b",
		"stat --all-routers -v -n":       "stat --all --wide -n",
		"stat --timeout=2.5 -c":          "stat --timeout=2.5 -c",
		"stat --filter -b -l":            "stat --filter -b -l",
		"manage -b h query --type log":   "manage --url=h query --type log",
		"manage --bus h --ssl-key k":     "manage --url=amqps://h --key=k",
		"manage --sasl-mechanisms PLAIN": "manage --sasl=plain",
		"manage --ssl-password-file f --ssl-disable-peer-name-verify query": "manage --key-password=file:f --no-hostname query",
		"manage --sasl-mechanisms=DIGEST-MD5,EXTERNAL --sasl-username u":    "manage --sasl=external --user=u",
		"manage --sasl-mechanisms DIGEST-MD5":                               "manage --sasl=scram",
		"manage --sasl-mechanisms=PLAIN,SCRAM-SHA-1":                        "manage --sasl=scram-sha-1",
		"send q -b": "send q -b",
		"":          "",
	} {
		got, err := modern(app, append([]string{"sluice"}, strings.Fields(in)...))
		if err != nil || strings.Join(got[1:], " ") != want {
			t.Errorf("%q: %q, %v; want %q", in, got, err, want)
		}
	}
	for in, want := range map[string]string{
		"stat --all-entities":  "--all-entities is not supported; use \"sluice stat config\"",
		"run -d -c x.conf":     "is not supported; start the router with systemd",
		"-c x.conf -d":         "is not supported; start the router with systemd",
		"-d -c x.conf":         "is not supported; start the router with systemd",
		"manage query --bus":   "--bus needs a value",
		"run -I /usr/lib/qpid": "-I is not supported; remove it",
	} {
		if _, err := modern(app, append([]string{"sluice"}, strings.Fields(in)...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", in, err, want)
		}
	}
}

// fakeRouter is a process that ends only when told.
type fakeRouter struct {
	started   chan struct{}
	stopping  chan struct{}
	end       chan error
	reloads   chan *config.Config
	readiness func() string
	lostJobs  int
	flawless  atomic.Bool // reloads apply completely
}

func (f *fakeRouter) Run(ctx context.Context) error {
	close(f.started)
	<-ctx.Done()
	close(f.stopping)
	return <-f.end
}

func (f *fakeRouter) Reload(c *config.Config) (router.Reloaded, error) {
	f.reloads <- c
	if f.flawless.Load() {
		return router.Reloaded{}, nil
	}
	return router.Reloaded{Applied: []string{"the taste"}, Failed: []string{"the smell"}, Restart: []string{"the colour"}}, nil
}

func (f *fakeRouter) OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error)) {}

func (f *fakeRouter) ReloadFailed(error) {}
func (f *fakeRouter) LostJobs() int      { return f.lostJobs }
func (f *fakeRouter) LogsChanged()       {}
func (f *fakeRouter) Readiness() string  { return f.readiness() }

// syncBuffer is a buffer that may be read while it is written.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// runFake runs "sluice run" with a fake router. Not for parallel tests: signals
// are for the whole process.
func runFake(t *testing.T, args ...string) (f *fakeRouter, log *syncBuffer, status chan int) {
	t.Helper()
	return runFakeWith(t, func() string { return "" }, args...)
}

// runFakeWith is runFake for a router that may not be ready at once.
func runFakeWith(t *testing.T, readiness func() string, args ...string) (f *fakeRouter, log *syncBuffer, status chan int) {
	t.Helper()
	needUnix(t, "signals")
	f = &fakeRouter{
		started: make(chan struct{}), stopping: make(chan struct{}), end: make(chan error, 1), reloads: make(chan *config.Config, 1),
		readiness: readiness,
	}
	old := assemble
	t.Cleanup(func() { assemble = old })
	assemble = func(*config.Config, *logging.Logs, *measure.Crash) (runcmd.Process, error) { return f, nil }
	log, status = new(syncBuffer), make(chan int, 1)
	go func() { status <- sluice(append([]string{"sluice", "run"}, args...), log, log) }()
	<-f.started
	return f, log, status
}

func kill(t *testing.T, s syscall.Signal) {
	t.Helper()
	self, err := os.FindProcess(os.Getpid())
	noError(t, err)
	if err := self.Signal(s); err != nil {
		t.Fatal(err)
	}
}

func TestFirstSignalEndsInOrder(t *testing.T) {
	f, _, status := runFake(t)
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.end <- nil
	if got := <-status; got != command.ExitOK {
		t.Errorf("exit status %d", got)
	}
}

func TestLostJobsSetTheExitStatus(t *testing.T) {
	f, _, status := runFake(t)
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.lostJobs = 1
	f.end <- nil
	if got := <-status; got != command.ExitMessages {
		t.Errorf("exit status %d", got)
	}
}

func TestSecondSignalEndsAtOnce(t *testing.T) {
	f, log, status := runFake(t)
	kill(t, syscall.SIGINT)
	kill(t, syscall.SIGINT) // at the same time: it is one
	<-f.stopping
	got := -1
	for got < 0 {
		select {
		case got = <-status:
		case <-time.After(100 * time.Millisecond):
			kill(t, syscall.SIGINT)
		}
	}
	if got != 130 {
		t.Errorf("exit status %d", got)
	}
	if !strings.Contains(log.String(), "exiting immediately") {
		t.Errorf("log:\n%s", log)
	}
	f.end <- nil
}

func TestARouterThatFails(t *testing.T) {
	f, log, status := runFake(t)
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.end <- errors.New("the deadline passed")
	if got := <-status; got != command.ExitFailed || !strings.Contains(log.String(), "sluice: the deadline passed") {
		t.Errorf("exit status %d, log:\n%s", got, log)
	}
}

// A reload keeps what was generated or found at the start, so that it does not
// look like a change.
func TestReloadKeepsTheID(t *testing.T) {
	file := t.TempDir() + "/router.conf"
	os.WriteFile(file, []byte("listener {\nhost: ::1\n}\n"), 0o600)
	f, log, status := runFake(t, "-c", file)
	kill(t, syscall.SIGHUP)
	first := <-f.reloads
	kill(t, syscall.SIGHUP)
	second := <-f.reloads
	if first.Router.ID != second.Router.ID || !strings.HasPrefix(first.Router.ID, "Standalone_") {
		t.Errorf("ids %q and %q", first.Router.ID, second.Router.ID)
	}
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.end <- nil
	<-status
	if !strings.Contains(log.String(), "restart the router to apply the new the colour") || !strings.Contains(log.String(), "not reloaded: the smell") {
		t.Errorf("log:\n%s", log)
	}
}

func TestProfilesAreForThisMachineOnly(t *testing.T) {
	f, log, status := runFake(t, "--pprof", "127.0.0.1:0", "--log-format", "json")
	// A log is written by a goroutine of its own.
	var addr string
	for deadline := time.Now().Add(30 * time.Second); addr == ""; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("log:\n%s", log)
		}
		_, after, _ := strings.Cut(log.String(), `"address":"`)
		addr, _, _ = strings.Cut(after, `"`)
	}
	r, err := http.Get("http://" + addr + "/debug/pprof/goroutine?debug=1")
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(r.Body)
	r.Body.Close()
	if r.StatusCode != http.StatusOK || !strings.Contains(string(body), "goroutine profile") {
		t.Errorf("%s: %.100s", r.Status, body)
	}
	kill(t, syscall.SIGTERM)
	<-f.stopping
	f.end <- nil
	<-status
	for _, addr := range []string{"0.0.0.0:0", ":6060", "192.0.2.1:1", "x"} {
		out := new(syncBuffer)
		if got := sluice([]string{"sluice", "run", "--pprof", addr}, out, out); got != command.ExitUsage {
			t.Errorf("%s: exit status %d, %s", addr, got, out)
		}
	}
}
