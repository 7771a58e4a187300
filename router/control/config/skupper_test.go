package config

import (
	"strings"
	"testing"
)

func TestFeaturesOfSkupperRouterAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"network {\n networkId: north\n}":                     "a.conf:1:1: error: network is not supported, because sluice cannot federate",
		"site {\n name: north\n}":                             "a.conf:1:1: error: site is not supported",
		"listenerAddress {\n address: web\n}":                 "a.conf:1:1: error: listenerAddress is not supported, because sluice carries only AMQP",
		"router {\n dataConnectionCount: 2\n}":                "a.conf:2:2: error: dataConnectionCount is not supported",
		"listener {\n role: inter-network\n host: ::1\n}":     "a.conf:2:8: error: role inter-network is not supported",
		"connector {\n role: inter-network\n host: ::1\n}":    "a.conf:2:8: error: role inter-network is not supported",
		"connector {\n role: inter-edge\n host: localhost\n}": "a.conf:2:8: error: role inter-edge is not supported",
	} {
		if got := mistakesOf("a.conf", text+"\n"); !strings.HasPrefix(got, want) || strings.Contains(got, "did you mean") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
