package router_test

import (
	"context"
	"net"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/control/config"
)

// labelled returns the stacks of the goroutines that have inherited a label.
func labelled(t *testing.T, label string) (stacks []string) {
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		t.Fatal(err)
	}
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(stack, label) {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

// The documentation of Close names the only goroutine that stays.
func TestOnlyTheEventLoopOutlivesARouter(t *testing.T) {
	const label = "embedded-router"
	text := `
router: {id: A, mode: interior, shutdownTimeoutSeconds: 0}
listener: [{name: a, host: 127.0.0.1, port: 0}, {name: b, host: 127.0.0.1, port: 0, http: yes}]
log: {module: DEFAULT, outputFile: '` + t.TempDir() + "/log'}"
	c, problems := config.LoadText("router.yaml", text, config.Options{})
	c = must(c, problems.Err())

	var r *router.Router
	pprof.Do(t.Context(), pprof.Labels("owner", label), func(context.Context) {
		r = must(router.Start(router.Options{Config: c}))
		if _, err := router.Start(router.Options{Config: withPortOf(r, c)}); err == nil {
			t.Error("a second router has opened the same port")
		}
	})
	conn := must(net.Dial("tcp", r.Addrs()[0].String()))
	defer conn.Close() //nolint:errcheck
	must(conn.Write([]byte("AMQP\x03\x01\x00\x00")))
	must(conn.Read(make([]byte, 1))) // the router now serves the connection
	if len(labelled(t, label)) == 0 {
		t.Fatal("the router's goroutines lack the label")
	}
	must(0, conn.(*net.TCPConn).CloseWrite())
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}

	var left []string
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		left = nil
		for _, stack := range labelled(t, label) {
			if !strings.Contains(stack, "sluice/amqp/driver.(*loop).run") {
				left = append(left, stack)
			}
		}
		if left == nil {
			return
		}
	}
	t.Errorf("goroutines are left:\n%s", strings.Join(left, "\n\n"))
}

// withPortOf returns a copy of c whose only listener has the port of r, so that a router with it fails to start.
func withPortOf(r *router.Router, c *config.Config) *config.Config {
	taken := *c
	taken.Listeners = []config.Listener{c.Listeners[0]}
	_, taken.Listeners[0].Port, _ = strings.Cut(r.Addrs()[0].String(), ":")
	return &taken
}
