package config

import (
	"strings"
	"testing"
)

// wantRisk loads a file, and expects a problem of the given severity with the given words, or no such problem if severity is empty.
func wantRisk(t *testing.T, text, severity, words string) {
	t.Helper()
	c, problems := LoadText("x.yaml", text, Options{Elsewhere: true})
	if c != nil {
		problems = c.Warnings
	}
	var got string
	for _, p := range problems {
		if strings.Contains(p.Text, words) {
			got = map[bool]string{true: "warning", false: "error"}[p.Warning]
		}
	}
	if got != severity || (c == nil) != (severity == "error") {
		t.Errorf("%s\ngot %q, want %q: %v", text, got, severity, problems)
	}
}

func TestClientsCannotLogInAsRouters(t *testing.T) {
	const (
		passwords    = "saslUsersFile: users, requireSsl: no"
		certificates = "sslProfile: tls, saslMechanisms: EXTERNAL"
	)
	for _, c := range []struct{ clients, routers, policy, want string }{
		{passwords, passwords, "yes", "error"},
		{passwords, "saslUsersFile: ./users", "yes", "error"},
		{passwords + ", role: edge", passwords, "yes", "error"},
		{"saslPlugin: s", "saslPlugin: s", "yes", "error"},
		{certificates, certificates, "yes", "error"},
		{passwords, passwords + ", peerIds: 'B=b, ${user}'", "yes", "warning"},
		{passwords, passwords + ", peerIds: 'B=b, C=c'", "yes", ""},
		{passwords, passwords, "no", ""},
		{passwords, "saslUsersFile: routers, requireSsl: no", "yes", ""},
		{passwords, passwords + ", authenticatePeer: no", "yes", ""},
		{passwords + ", sslProfile: tls", passwords + ", " + certificates, "yes", ""},
		{certificates + ", role: edge", certificates, "yes", ""},
		{certificates, "sslProfile: other, saslMechanisms: EXTERNAL", "yes", ""},
	} {
		wantRisk(t, `router: {id: A, mode: interior}
sslProfile: [{name: tls, certFile: c, privateKeyFile: k, caCertFile: ca}, {name: other, certFile: c, privateKeyFile: k, caCertFile: routers}]
authServicePlugin: {name: s, host: localhost}
vhost: {hostname: $default}
policy: {enableVhostPolicy: `+c.policy+"}\nlistener: [{port: 1, "+c.clients+"}, {port: 2, role: inter-router, "+c.routers+"}]",
			c.want, "can join the mesh as routers")
	}
}

func TestTenantIsNoPattern(t *testing.T) {
	for _, c := range []struct{ patterns, vhost, want string }{
		{"yes", "hostname: '*.example.com', tenant: yes", "error"},
		{"yes", "hostname: '#.example.com', tenant: yes, aliases: other", "error"},
		{"yes", "hostname: '*.example.com', tenant: yes, aliases: '*.example.com'", ""},
		{"yes", "hostname: acme, tenant: yes, aliases: '*.acme.com'", ""},
		{"yes", "hostname: '*.example.com'", ""},
		{"no", "hostname: '*.example.com', tenant: yes", ""},
	} {
		wantRisk(t, "policy: {enableVhostPolicy: yes, enableVhostNamePatterns: "+c.patterns+"}\nvhost: {"+c.vhost+"}", c.want, "a vhost is one tenant")
	}
}

func TestLinkRouteServesOneOfTwoNestedTenants(t *testing.T) {
	for route, want := range map[string]string{
		"prefix: acme": "error", "prefix: acme.eu/orders": "error", "pattern: acme/*/orders": "error", "pattern: acme/eu/*": "error",
		"prefix: acme/orders": "", "pattern: acme/eu": "", "pattern: acme": "", "pattern: '#'": "", "pattern: '*/eu/orders'": "", "prefix: beta": "",
	} {
		wantRisk(t, "policy: {enableVhostPolicy: yes}\nvhost: [{hostname: acme, tenant: yes}, {hostname: acme.eu, tenant: yes}, {hostname: beta, tenant: yes}]\n"+
			"linkRoute: {direction: in, "+route+"}", want, `both the tenants "acme" and "acme.eu"`)
	}
}

func TestPermissionCannotHideItsPrefix(t *testing.T) {
	for rule, want := range map[string]string{
		"sourcePattern: 'topic://t/#'": "error", "targetPattern: 'topic://t/*/a'": "error", "targets: 'a, queue://t/*'": "error",
		"sourcePattern: 'topic://t.#'": "", "sources: 'amqp://host/t/*'": "",
	} {
		wantRisk(t, "policy: {enableVhostPolicy: yes}\nvhost: {hostname: v, groups: {g: {"+rule+"}}}", want, "allows all that")
	}
}

func TestRouteForTokensNeedsADecision(t *testing.T) {
	for _, c := range []struct{ route, connector, want string }{
		{"prefix: $cbs", "", "error"},
		{"prefix: $cbs", ", connectionPerClient: no", "warning"},
		{"prefix: $cbs", ", connectionPerClient: yes", ""},
		{"pattern: '#'", "", ""}, // the router refuses the links to $cbs
	} {
		wantRisk(t, "connector: {name: b, port: 1, role: route-container"+c.connector+"}\nlinkRoute: {direction: in, connection: b, "+c.route+"}",
			c.want, "share the rights of every token")
	}
}
