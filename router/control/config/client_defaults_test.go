package config

import (
	"testing"
	"time"
)

func TestDefaultIdleTimeouts(t *testing.T) {
	for attributes, want := range map[string]time.Duration{
		"":                                 60 * time.Second,
		"http: yes":                        150 * time.Second,
		"httpRootDir: .":                   150 * time.Second,
		"idleTimeoutSeconds: 16":           16 * time.Second,
		"http: yes, idleTimeoutSeconds: 0": 0,
		"role: inter-router":               RouterIdleTimeout,
		"role: edge":                       RouterIdleTimeout,
		"role: edge, http: yes":            RouterIdleTimeout,
		"role: route-container":            RouterIdleTimeout,
	} {
		c := load(t, "x.yaml", "router: {mode: interior, id: A}\nconnector: {host: localhost, role: normal}\nlistener: {host: localhost, "+attributes+"}")
		if got := c.Listeners[0].IdleTimeout; got != want {
			t.Errorf("%q: %v, want %v", attributes, got, want)
		}
		if got := c.Connectors[0].IdleTimeout; got != RouterIdleTimeout {
			t.Errorf("a connector has %v", got)
		}
	}
}
