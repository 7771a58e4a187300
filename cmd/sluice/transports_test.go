package main

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/tests/harness/slow"
)

// An inFlight is a message that its receiver has not settled.
type inFlight struct {
	router  *router.Router
	config  *config.Config
	options client.Options
	conn    *goamqp.Conn
	accept  func() // accepts it, and waits until its sender knows
}

// sendOver sends a message by a kind of link. A second router stands in for the broker.
func sendOver(t *testing.T, scheme, kind, dir string) (m inFlight) {
	broker := serveRouter(t, yamlConfig(t, "router: {id: broker}\nlistener: {"+loopback+"}"))
	cert := writeSelfSigned(t, dir)
	m.config = yamlConfig(t, `
router: {stuckDeliverySeconds: 1, shutdownTimeoutSeconds: 60}
sslProfile: {name: p, certFile: %s, closeOutdated: true}
listener: [{name: a, %[2]s}, {name: b, http: true, %[2]s}]
connector: {name: broker, port: %d, role: route-container}
linkRoute: [{prefix: routedIn, direction: in, connection: broker}, {prefix: routedOut, direction: out, connection: broker}]
autoLink: {address: autoLink, direction: out, connection: broker}
`, cert, loopback+", sslProfile: p", broker.Addrs()[0].(*net.TCPAddr).Port)
	m.router = serveRouter(t, m.config)
	await(t, "the broker", func() bool { return m.router.LinkRoutes()[0].Active })
	addr := m.router.Addrs()[0]
	if strings.HasPrefix(scheme, "ws") {
		addr = m.router.HTTPAddrs()[0]
	}
	if m.options.URL = scheme + "://" + addr.String(); scheme == "amqps" || scheme == "wss" {
		m.options.CACert = cert
	}
	conn, near, err := openSession(t, m.options)
	noError(t, err)
	_, far, err := openSession(t, client.Options{URL: broker.URL()})
	noError(t, err)
	from, to, target := near, near, kind
	switch kind {
	case "anonymous":
		target = ""
	case "routedIn", "autoLink":
		to = far
	case "routedOut":
		from = far
	}
	receiver, err := to.NewReceiver(t.Context(), kind, &goamqp.ReceiverOptions{Credit: 2})
	noError(t, err)
	sender, err := from.NewSender(t.Context(), target, nil)
	noError(t, err)
	send := func() (goamqp.SendReceipt, *goamqp.Message) {
		receipt, err := sender.SendWithReceipt(t.Context(), &goamqp.Message{Value: "m", Properties: &goamqp.MessageProperties{To: &kind}}, nil)
		noError(t, err)
		message, err := receiver.Receive(t.Context(), nil)
		noError(t, err)
		return receipt, message
	}
	receipt, message := send()
	_, second := send() // keeps a shutdown from racing with the first one's outcome
	m.conn, m.accept = conn, func() {
		defer func() { _ = receiver.AcceptMessage(t.Context(), second) }()
		noError(t, receiver.AcceptMessage(t.Context(), message))
		state, err := receipt.Wait(t.Context())
		if _, ok := state.(*goamqp.StateAccepted); !ok {
			t.Errorf("the outcome is %T, %v", state, err)
		}
	}
	return m
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for ", what)
		}
	}
}

func TestEveryLinkKindAndTransport(t *testing.T) {
	slow.Test(t)
	features := map[string]func(*testing.T, inFlight, string){
		"shutdown": func(t *testing.T, m inFlight, _ string) {
			go func() { _ = m.router.Close() }()
			time.Sleep(time.Second) // longer than an idle client is kept
			m.accept()
		},
		"stuck": func(t *testing.T, m inFlight, _ string) {
			await(t, "the warning", func() bool { return strings.Contains(fmt.Sprint(m.router.Inside().Problems()), "stuck-receiver") })
			m.accept()
		},
		"renewal": func(t *testing.T, m inFlight, dir string) {
			writeSelfSigned(t, dir)
			_, err := m.router.Reload(m.config)
			noError(t, err)
			if m.options.CACert == "" {
				m.accept()
			} else {
				await(t, "the end of the old connection", func() bool { return m.conn.Err() != nil })
			}
			_, _, err = openSession(t, m.options)
			noError(t, err)
		},
	}
	for name, check := range features {
		var wg sync.WaitGroup // the cases mostly wait, so they all run at once
		for _, scheme := range []string{"amqp", "amqps", "ws", "wss"} {
			for _, kind := range []string{"address", "anonymous", "autoLink", "routedIn", "routedOut"} {
				wg.Go(func() {
					t.Run(name+"/"+scheme+"/"+kind, func(t *testing.T) {
						dir := t.TempDir()
						check(t, sendOver(t, scheme, kind, dir), dir)
					})
				})
			}
		}
		wg.Wait()
	}
}
