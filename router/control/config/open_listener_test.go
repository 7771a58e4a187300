package config

import (
	"strings"
	"testing"
)

func TestWarningOfAnOpenListenerSaysWhoCanEnter(t *testing.T) {
	for attributes, want := range map[string]string{
		"role: normal":       "EVERYONE: clients can send and receive messages without a login",
		"role: inter-router": "EVERYONE: anyone can join the mesh as a router",
		"role: edge":         "EVERYONE: anyone can join the mesh as a router",
		"acceptEdges: yes":   "EVERYONE: anyone can join the mesh as an edge router, and clients can send",
	} {
		text := "router: {mode: interior, id: A}\nlistener: {host: 0.0.0.0, authenticatePeer: no, " + attributes + "}\n"
		if got := warningsOf("a.yaml", text); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q; errors: %s", attributes, got, want, mistakesOf("a.yaml", text))
		}
	}
}
