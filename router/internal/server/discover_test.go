package server

import (
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// The settings that describe the template's address are replaced, and all others are kept.
func TestConnectorToAnotherSite(t *testing.T) {
	kept := config.Connector{
		Limits: config.Limits{LinkCapacity: 7}, Family: "IPv6", Role: config.RoleEdge, Cost: 3, ProxyProfile: "proxy",
		SASLMechanisms: []string{"EXTERNAL"}, OpenProperties: map[string]any{"a": "b"}, PolicyVhost: "vhost",
	}
	template := kept
	template.Pos, template.Name, template.DiscoverSites, template.PeerIDs = config.Position{Line: 4}, "first", true, []string{"oslo", "bern"}
	template.Host, template.Port, template.WebSocket, template.WebSocketPath = "oslo.example", "443", true, "/old"
	template.SSLProfile, template.TunnelSSLProfile, template.TunnelHostname = "outer", "inner", "inner.example"
	for _, c := range []struct{ scheme, path, outer, tunnel string }{
		{"", "", "mesh", ""},
		{"ws", "/amqp", "", "mesh"},
		{"wss", "", "mesh-https", "mesh"},
	} {
		want := kept
		want.Name, want.PeerIDs, want.VerifyHostname = config.DiscoveredPrefix+"rome", []string{"rome"}, true
		want.Host, want.Port, want.WebSocket, want.WebSocketPath = "rome.example", "55671", c.scheme != "", c.path
		want.SSLProfile, want.TunnelSSLProfile = c.outer, c.tunnel
		site := enroll.Site{Name: "rome", Address: enroll.Address{Scheme: c.scheme, Host: "rome.example", Port: "55671", Path: c.path}}
		equal(t, "scheme "+c.scheme, connectorTo(site, template, "mesh"), want)
	}
}
