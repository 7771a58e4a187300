package interop

import (
	"net"
	"os"
	"testing"

	"sluice/tests/harness"
)

// scenarios that need no security, by the names that the scripts know.
var scenarios = []string{
	"send_receive", "anonymous", "request_response", "drain", "transactions", "presettled", "outcomes",
}

//ci:clients
func TestProton(t *testing.T) { foreign(t, proton(t)) }

//ci:clients
func TestRhea(t *testing.T) { foreign(t, rhea(t)) }

// The jobs that a Proton worker has prefetched go to the next worker when it closes and frees its link.
//
//ci:clients
func TestProtonFreesItsLink(t *testing.T) {
	python := proton(t)
	b := harness.Start(t, harness.Listeners("", "address {\n prefix: jobs\n workQueue: yes\n}\n"))
	play(t, python, "freed_link", b.URL())
}

func foreign(t *testing.T, command []string) {
	s := newSecrets(t)
	b := harness.Start(t, s.config())
	for _, name := range scenarios {
		t.Run(name, func(t *testing.T) { play(t, command, name, "amqp://"+b.AMQP[open]) })
	}
	t.Run("large", func(t *testing.T) { play(t, command, "large", "amqp://"+b.AMQP[wide]) })
	t.Run("tls_external", func(t *testing.T) {
		play(t, command, "tls_external", "amqps://"+at(b, external),
			"ca="+s.path("ca.pem"), "cert="+s.path("client.pem"), "key="+s.path("client.key"))
		b.WaitLog("user=client-7", 1)
	})
	t.Run("plain", func(t *testing.T) {
		play(t, command, "plain", "amqp://"+b.AMQP[plain], "user="+user, "password="+password)
		b.WaitLog("user="+user, 1)
	})
	t.Run("plain_wrong", func(t *testing.T) {
		play(t, command, "plain_wrong", "amqp://"+b.AMQP[plain], "user="+user)
	})
}

// Over a WebSocket everything is as over TCP.
func TestRheaWebSocket(t *testing.T) {
	command := rhea(t)
	if _, err := os.Stat("rhea/node_modules/ws"); err != nil {
		absent(t, "ws, a module of node")
	}
	s := newSecrets(t)
	b := harness.Start(t, s.config())
	for _, name := range append([]string{"large"}, scenarios...) {
		t.Run(name, func(t *testing.T) { play(t, command, name, "ws://"+b.HTTP[status]) })
	}
	t.Run("plain", func(t *testing.T) {
		_, port, _ := net.SplitHostPort(b.HTTP[secure])
		play(t, command, "plain", "wss://localhost:"+port, "ca="+s.path("ca.pem"), "user="+user, "password="+password)
		b.WaitLog("sasl=PLAIN tls=true user="+user+" ws=true", 1)
	})
	t.Run("plain_wrong", func(t *testing.T) {
		_, port, _ := net.SplitHostPort(b.HTTP[secure])
		play(t, command, "plain_wrong", "wss://localhost:"+port, "ca="+s.path("ca.pem"), "user="+user)
	})
}
