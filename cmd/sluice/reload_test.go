package main

import (
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"sluice/cmd/internal/client"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/logging"
)

const loopback = "host: 127.0.0.1, port: 0"

func TestProfileChangeFollowsManagement(t *testing.T) {
	const text = "sslProfile: {name: p, certFile: %s}\nlistener: {name: %s, sslProfile: p, " + loopback + "}"
	old, renewed := writeSelfSigned(t, t.TempDir()), writeSelfSigned(t, t.TempDir())
	r := serveRouter(t, yamlConfig(t, text, old, "deleted"))
	noError(t, r.DeleteListener(r.Listeners()[0]))
	noError(t, r.CreateListener(yamlConfig(t, text, old, "created").Listeners[0]))
	url := r.URL()
	_, err := r.Reload(yamlConfig(t, text, renewed, "deleted"))
	noError(t, err)
	if l := r.Listeners(); len(l) != 1 || l[0].Name != "created" {
		t.Errorf("listeners: %v", l)
	}
	_, _, err = openSession(t, client.Options{URL: url, CACert: renewed}) // the same socket, the new certificate
	noError(t, err)
}

func TestFailedReloadChangesNothing(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	broker, err := router.Start(router.Options{})
	noError(t, err)
	defer func() { noError(t, broker.Close()) }()
	const text = "router: {memoryLimit: %s}\nconnector: {port: %d, idleTimeoutSeconds: %d}\nlistener: {host: 127.0.0.1, port: %d}"
	port := broker.Addrs()[0].(*net.TCPAddr).Port
	p, err := assemble(yamlConfig(t, text, "2Gi", port, 20, 0), logging.Discard(), nil)
	noError(t, err)
	r := p.(*router.Router)
	go func() { _ = r.Run(t.Context()) }()
	defer func() { noError(t, r.Close()) }()
	for r.Connectors()[0].Status != "SUCCESS" {
		time.Sleep(time.Millisecond)
	}
	state := func() string {
		return fmt.Sprint(r.Inside().Connections(), r.Connectors()[0].Status, r.Addrs(), debug.SetMemoryLimit(-1))
	}
	before := state()
	if _, err := r.Reload(yamlConfig(t, text, "64Mi", port, 30, port)); !errors.Is(err, syscall.EADDRINUSE) || state() != before {
		t.Errorf("%v: from %s to %s", err, before, state())
	}
}

// A listener can move to an overlapping address, and moves back if the reload then fails.
func TestReloadToAnOverlappingAddress(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "listener: {"+loopback+"}"))
	url, port := r.URL(), r.Addrs()[0].(*net.TCPAddr).Port
	for _, host := range []string{"127.0.0.1", "localhost"} {
		c, fails := yamlConfig(t, "listener: {host: %s, port: %d}", host, port), host == "localhost"
		if fails {
			c.Logs = []config.Log{{Setting: logging.Setting{Output: t.TempDir()}}}
		}
		if o, err := r.Reload(c); (err != nil) != fails || o.Differs != nil {
			t.Fatalf("%s: %q, %v", host, o, err)
		}
		_, _, err := openSession(t, client.Options{URL: url})
		noError(t, err)
	}
}
