package router

import (
	"strings"
	"testing"
)

// Properties that cannot be sent are told with the place where they stand.
func TestOpenPropertiesThatCannotBeSent(t *testing.T) {
	c := load(t, "listener {\nhost: 127.0.0.1\nport: 0\n}\n")
	deep := any("x")
	for range 200 {
		deep = []any{deep}
	}
	c.Listeners[0].Name, c.Listeners[0].OpenProperties = "clients", map[string]any{"deep": deep}
	r, end := startLoggedWith(t, c)
	greet(t, r)
	if log := end(); !strings.Contains(log, `the router does not send the openProperties of listener "clients": the value is nested too deeply`) {
		t.Error(log)
	}
}

// A client that comes without the certificate that it needs is told from one that has forgotten to log in.
func TestClientWithoutCertificate(t *testing.T) {
	c := load(t, "listener {\nhost: 127.0.0.1\nport: 0\n}\n")
	c.Listeners[0].AuthenticatePeer, c.Listeners[0].SASLMechanisms = true, []string{"EXTERNAL"}
	r, end := startLoggedWith(t, c)
	greet(t, r)
	if log := end(); !strings.Contains(log, "SERVER (warning) Connection Closed: the client cannot log in without TLS and a client certificate") {
		t.Error(log)
	}
}
