package config

import (
	"strings"
	"testing"
)

func TestConnectionPerClient(t *testing.T) {
	for _, to := range []string{"connection: b", "containerId: x"} {
		for value, warned := range map[string]bool{"no": true, "yes": false} {
			got := warningsOf("x.conf", "connector {\nname: b\nport: 1\nrole: route-container\nconnectionPerClient: "+value+
				"\n}\nlinkRoute {\nprefix: $cbs\ndirection: in\n"+to+"\n}\n")
			if strings.Contains(got, "all clients share the rights") != warned {
				t.Errorf("%s, connectionPerClient: %s: %q", to, value, got)
			}
		}
	}
	if got := mistakesOf("x.conf", "connector {\nport: 1\nconnectionPerClient: yes\n}\n"); !strings.Contains(got, "needs role: route-container") {
		t.Errorf("with role normal: %q", got)
	}
}

func TestSharedTokens_Patterns(t *testing.T) {
	const connectors = "connector {\nname: shared\nport: 1\nrole: route-container\nconnectionPerClient: no\n}\n" +
		"connector {\nname: own\nport: 2\nrole: route-container\nconnectionPerClient: yes\n}\n"
	route := func(to, attributes string) string {
		return "linkRoute {\ndirection: in\nconnection: " + to + "\n" + attributes + "\n}\n"
	}
	for _, c := range []struct {
		routes string
		warned bool
	}{
		{route("shared", "pattern: #"), true},
		{route("shared", "pattern: *"), true},
		{route("shared", "pattern: orders.#"), false},
		{route("shared", "pattern: #\naddExternalPrefix: /queues/"), false},
		{route("shared", "pattern: #") + route("own", "pattern: $cbs"), false},
		{route("own", "pattern: #"), false},
	} {
		if got := warningsOf("x.conf", connectors+c.routes); strings.Contains(got, "all clients share the rights") != c.warned {
			t.Errorf("%s: %q", c.routes, got)
		}
	}
}

func TestClientRecoveryIsForClients(t *testing.T) {
	got := mistakesOf("x.conf", "listener {\nrole: route-container\nclientRecovery: reconnect\n}\n")
	if !strings.Contains(got, "needs role: normal") {
		t.Errorf("%q", got)
	}
}
