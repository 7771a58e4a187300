package router

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/listen"
)

func load(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("x.conf", text, config.Options{ID: "R"})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// start runs a router until the test ends.
func start(t *testing.T, text string) *Router {
	t.Helper()
	return startWith(t, load(t, text))
}

func startWith(t *testing.T, c *config.Config) *Router {
	t.Helper()
	r, _ := startFor(t, Options{Config: c, Logs: logging.Discard()})
	return r
}

// startLogged runs a router. End stops it, and returns what it has logged.
func startLogged(t *testing.T, text string) (r *Router, end func() string) {
	t.Helper()
	return startLoggedWith(t, load(t, text))
}

func startLoggedWith(t *testing.T, c *config.Config) (r *Router, end func() string) {
	t.Helper()
	var log bytes.Buffer
	logs := logsFor(t, &log)
	r, stop := startFor(t, Options{Config: c, Logs: logs})
	return r, func() string {
		stop()
		logs.Close() // writes what waits
		return log.String()
	}
}

// logsFor returns logs that are closed when the test ends. Their goroutine reads os.Stdout, which examples replace.
func logsFor(t *testing.T, w io.Writer) *logging.Logs {
	logs := logging.New(logging.Options{Stderr: w})
	t.Cleanup(logs.Close)
	return logs
}

// startFor runs a router until stop is called, or the test ends.
func startFor(t *testing.T, o Options) (r *Router, stop func()) {
	t.Helper()
	r, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	for !r.Ready() {
		runtime.Gosched()
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return r, stop
}

func TestReloadSaysWhatItDoes(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	write := func(text string) {
		if err := os.WriteFile(users, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a:{plain}b\n")
	listener := "listener {\nname: l\nhost: 127.0.0.1\nport: 0\nsaslUsersFile: " + users + "\n"
	base := listener + "}\naddress {\nprefix: a\n}\naddress {\nprefix: b\n}\n"
	r := start(t, base)
	for _, test := range []struct{ text, applied, restart string }{
		{base, "", ""},
		{listener + "}\naddress {\nprefix: a\nredeliver: yes\n}\naddress {\nprefix: c\n}\naddress {\nprefix: d\n}\n", "addresses: 2 added, 1 changed, 1 removed", ""},
		{base + "router {\ndefaultDistribution: closest\nmemoryLimit: 1Gi\nmetadata: x\n}\n", "addresses: 1 added, 1 changed, 2 removed; defaultDistribution is closest; memoryLimit changed", "metadata of the section router"},
		{strings.ReplaceAll(base, "port: 0", "port: 0\nlinkCapacity: 3\nmaxFrameSize: 512"), "listener \"l\" replaced; defaultDistribution is balanced; memoryLimit changed", ""},
		{base + "listener {\nname: n\nhost: 127.0.0.1\nport: 0\n}\nlistener {\nname: h\nhost: 127.0.0.1\nport: 0\nhttp: yes\n}\n", "listener \"l\" replaced; listener \"n\" added; listener \"h\" added", ""},
		{strings.ReplaceAll(base, "name: l\n", "name: m\n"), "listener \"l\" removed; listener \"n\" removed; listener \"h\" removed; listener \"m\" added", ""},
		{base, "listener \"m\" removed; listener \"l\" added", ""},
		{base + "autoLink {\naddress: q\ndirection: in\nconnection: l\n}\nexchange {\nname: x\naddress: x\n}\nbinding {\nexchangeName: x\nnextHopAddress: y\n}\n",
			"autoLinks: 1 added; exchanges: 1 added; bindings: 1 added", ""},
		{base, "autoLinks: 1 removed; exchanges: 1 removed; bindings: 1 removed", ""},
	} {
		o, err := r.Reload(load(t, test.text))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Join(o.Applied, "; ") != test.applied || strings.Join(o.Restart, "; ") != test.restart || o.Failed != nil {
			t.Errorf("%s\n%+q", test.text, o)
		}
	}
	write("a:{plain}c\n")
	if o, err := r.Reload(load(t, base)); strings.Join(o.Applied, "") != "users of "+users || o.Restart != nil || err != nil {
		t.Errorf("%+q, %v", o, err)
	}
}

// Files that cannot be read any more do not need a restart: they have to be put
// right. Those that nobody uses any more do not matter.
func TestReloadTellsWhatCannotBeRead(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("a:{plain}b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	with := load(t, "listener {\nname: l\nhost: 127.0.0.1\nport: 0\nsaslUsersFile: "+users+"\n}\n")
	r := startWith(t, with)
	os.Remove(users)
	o, err := r.Reload(with)
	if err != nil || o.Applied != nil || o.Restart != nil || len(o.Failed) != 1 || !strings.Contains(o.Failed[0], users) {
		t.Errorf("%+q, %v", o, err)
	}
	if o, err := r.Reload(load(t, "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n")); err != nil || o.Failed != nil {
		t.Errorf("%+q, %v", o, err)
	}
}

// A step that fails undoes those before it, and the old configuration stays in
// force.
func TestReloadRollsBack(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	base := "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n"
	r := start(t, base)
	_, err = r.Reload(load(t, "listener {\nname: m\nhost: 127.0.0.1\nport: 0\n}\nlistener {\nname: n\nhost: 127.0.0.1\nport: "+port+"\n}\naddress {\nprefix: a\n}\n"))
	if err == nil || !strings.Contains(err.Error(), "listener \"n\" cannot be added: cannot listen on 127.0.0.1:"+port+": address already in use") {
		t.Errorf("%v", err)
	}
	var names []string
	for _, l := range r.Listeners() {
		names = append(names, l.Name)
	}
	if len(names) != 1 || names[0] != "l" {
		t.Errorf("listeners %v", names)
	}
	if o, err := r.Reload(load(t, base)); o.Applied != nil || o.Restart != nil || err != nil {
		t.Errorf("the old configuration is not in force: %+q %v", o, err)
	}
}

// full is a network that can run out of ports.
type full struct {
	listen.System
	now atomic.Bool
}

func (f *full) Listen(network, address string) (net.Listener, error) {
	if f.now.Load() {
		return nil, syscall.EADDRINUSE
	}
	return f.System.Listen(network, address)
}

// A listener that moves to an overlapping address gives its port up first. If it cannot get that
// back, the reload says so, and the next one repairs it.
func TestReloadThatCannotBeUndone(t *testing.T) {
	ports := new(full)
	old := load(t, "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n")
	r, _ := startFor(t, Options{Config: old, Logs: logging.Discard(), Sockets: ports})
	ports.now.Store(true)
	o, err := r.Reload(load(t, fmt.Sprintf("listener {\nname: m\nhost: localhost\nport: %d\n}\n", r.Addrs()[0].(*net.TCPAddr).Port)))
	if !errors.Is(err, syscall.EADDRINUSE) || !strings.HasPrefix(err.Error(), `listener "m" cannot be added: `) {
		t.Errorf("%v", err)
	}
	if want := `the failed reload has closed the listener "l", which cannot be opened again: cannot listen on 127.0.0.1:0: address already in use`; len(o.Differs) != 1 || !strings.HasPrefix(o.Differs[0], want) {
		t.Errorf("%q, want %s", o.Differs, want)
	}
	ports.now.Store(false)
	if o, err = r.Reload(old); err != nil || !slices.Equal(o.Applied, []string{`listener "l" added`}) {
		t.Errorf("%q, %v", o, err)
	}
	greet(t, r)
}
