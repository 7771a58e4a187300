package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTenantWarnings(t *testing.T) {
	const (
		logins     = "saslUsersFile: users"
		acme       = "{hostname: acme, aliases: mq.acme, groups: {g: {users: ann, remoteHosts: '*', sources: '*'}}}"
		declared   = "{hostname: acme, tenant: true, groups: {g: {users: ann, remoteHosts: '*', sources: '*'}}}"
		operators  = "{hostname: $default, groups: {g: {users: ops, remoteHosts: '*', sources: '*'}}}"
		unconfined = `vhost "acme" are tenants at the multiTenant listener 127.0.0.1:1, but not at the listener 127.0.0.1:2`
	)
	everybody := strings.Replace(operators, "ops", "'*'", 1)
	for _, c := range []struct{ first, second, vhosts, want string }{
		{"multiTenant: true", logins, acme, unconfined},
		{"multiTenant: true", logins + ", http: true", acme, unconfined},
		{"multiTenant: true", logins + ", role: route-container", acme, unconfined},
		{"multiTenant: true", logins + ", policyVhost: MQ.acme", acme, unconfined},
		{"multiTenant: true, policyVhost: acme", logins, acme + ", " + operators, unconfined},
		{"multiTenant: true", "http: true", strings.Replace(acme, "ann", "anonymous", 1), unconfined},
		{"multiTenant: true", "http: true", acme, ""}, // ann cannot log in there
		{"multiTenant: true", logins + ", policyVhost: $default", acme + ", " + operators, ""},
		{"multiTenant: true", logins + ", multiTenant: true", acme, ""},
		{"multiTenant: true", logins, declared, ""},
		{"", logins, declared + ", " + operators, ""},
		{"multiTenant: true", logins, declared + ", " + operators, ""},
		{"multiTenant: true", logins, acme + ", " + operators, unconfined},
		{"multiTenant: true", logins, operators, `vhost "$default" are tenants`},
		{"multiTenant: true, authenticatePeer: true", "", strings.Replace(operators, "ops", "anonymous", 1), ""},
		{"", logins, declared + ", " + strings.Replace(everybody, "sources: '*'", "sources: acme/*", 1), "can leave their tenant"},
		{"", logins, declared + ", " + strings.Replace(everybody, "sources: '*'", "sources: news", 1), ""},
		{"", logins, acme + ", " + everybody, ""},
		{"", logins, declared + ", " + everybody, `can leave their tenant by requesting vhost "$default"`},
		{"", logins, strings.Replace(acme, "users:", "tenant: true, users:", 1), "tenant cannot be set for one group"},
		{"", logins, strings.Replace(declared, "true", "null", 1), "tenant has no value"},
	} {
		text := fmt.Sprintf("listener: [{host: 127.0.0.1, port: 1, %s, %s}, {host: 127.0.0.1, port: 2, %s}]\n"+
			"policy: {enableVhostPolicy: true}\nvhost: [%s]\n", logins, c.first, c.second, c.vhosts)
		cfg, problems := LoadText("x.yaml", text, Options{Elsewhere: true})
		if cfg != nil {
			problems = cfg.Warnings
		}
		if got := problems.Error(); !strings.Contains(got, c.want) || c.want == "" && (cfg == nil || strings.Contains(got, "tenant")) {
			t.Errorf("%sgot %q, want %q", text, got, c.want)
		}
	}
}

func TestOneLoginForTwoTenants(t *testing.T) {
	const (
		tokens, passwords = "oauthProvider: groups", "saslUsersFile: users"
		certificates      = "sslProfile: tls, saslMechanisms: EXTERNAL"
		staff             = "groups: {staff: {remoteHosts: 10.0.0.1, sources: '*'}}"
		open              = "groups: {all: {users: '*', remoteHosts: '*', sources: '*'}}"
		tenant            = "tenant: true, "
		claimed           = `group "staff" of tenant "acme" also gets that group in vhost "beta"`
		unlisted          = `unlisted users to tenant "beta", including those of tenant "acme"`
	)
	pinned := func(acme, beta string) string {
		return "policyVhost: acme, " + acme + "}, {port: 2, policyVhost: beta, " + beta
	}
	with := strings.ReplaceAll
	for _, c := range []struct{ listeners, beta, want string }{
		{tokens, tenant + staff, claimed},
		{tokens, staff, claimed},
		{tokens + ", multiTenant: true", staff, claimed},
		{"saslPlugin: service", tenant + staff, claimed},
		{pinned(tokens, tokens), tenant + staff, claimed},
		{pinned(tokens, "saslPlugin: service"), tenant + staff, ""},
		{"oauthProvider: names", tenant + staff, ""},
		{passwords, tenant + staff, ""},
		{tokens, tenant + with(staff, "staff: {", "staff: {users: bob, "), ""},
		{tokens, tenant + with(staff, "staff", "beta-staff"), ""},
		{tokens, tenant + with(staff, "staff", "$admins"), ""},
		{tokens, with(staff, "'*'", "news"), ""},
		{pinned(tokens, "oauthProvider: twin"), tenant + staff, ""},
		{tokens, with(staff, "staff", "$operators"), ""},
		{tokens, with(staff, "staff", "operators"), ""}, // meant to be claimed
		{passwords, with(staff, "staff", "operators"), ""},

		{passwords, tenant + open, unlisted},
		{passwords, tenant + "allowUnknownUser: true, groups: {$default: {remoteHosts: '*'}}", "remove allowUnknownUser and list"},
		{passwords + ", multiTenant: true", open, unlisted},
		{passwords, tenant + with(open, "Hosts: '*'", "Hosts: 10.0.0.1"), unlisted},
		{passwords, tenant + with(open, "Hosts: '*'", "Hosts: 10.0.0.2"), unlisted}, // root comes from anywhere
		{pinned(tokens, "oauthProvider: twin"), tenant + open, unlisted},
		{pinned(tokens, "oauthProvider: names"), tenant + open, ""},
		{pinned("saslPlugin: service", "saslPlugin: alias"), tenant + open, unlisted},
		{pinned("saslUsersFile: /etc/users", "saslUsersFile: /etc/./users"), tenant + open, unlisted},
		{pinned(passwords, passwords), tenant + open, unlisted},
		{pinned(certificates, certificates), tenant + open, unlisted},
		{pinned(passwords, passwords), open, "can leave their tenant"},
		{pinned("sslProfile: tls, "+passwords, "sslProfile: tls, saslUsersFile: others"), tenant + open, ""},
		{pinned("allowInsecure: yes", "allowInsecure: yes"), tenant + open, ""},
	} {
		text := fmt.Sprintf(`
oauthProvider:
  - {name: groups, issuer: "https://example.com", audiences: a, groupsClaim: groups}
  - {name: names, issuer: "https://example.com", audiences: b}
  - {name: twin, issuer: "https://example.com", audiences: "c, a"}
authServicePlugin: [{name: service, host: 127.0.0.1, port: 3, useGroups: true}, {name: alias, host: 127.0.0.1, port: 3}]
sslProfile: {name: tls, certFile: cert, privateKeyFile: key, caCertFile: ca}
listener: [{port: 1, %s}]
policy: {enableVhostPolicy: true}
vhost: [{hostname: acme, %s}, {hostname: beta, %s}]
`, "requireSsl: no, "+with(c.listeners, "port: 2,", "port: 2, requireSsl: no,"), tenant+with(staff, "{staff", "{$admins: {users: root, remoteHosts: '*'}, staff"), c.beta)
		cfg, problems := LoadText("x.yaml", text, Options{Elsewhere: true})
		if refused := c.want == claimed; refused != (cfg == nil) || (refused && !strings.Contains(problems.Error(), c.want)) {
			t.Fatal(text, problems)
		} else if refused {
			continue
		}
		if got := cfg.Warnings.Error(); !strings.Contains(got, c.want) || (cfg.UnconfinedTenants() == nil) != (c.want == "") {
			t.Errorf("%sgot %q, want %q", text, got, c.want)
		}
	}
}

func TestOpenGroupSharesHostsWithTenant(t *testing.T) {
	for _, c := range []struct {
		listed, open string
		warns        bool
	}{
		{"*", "10.0.0.0/8", true},
		{"10.1.0.0/16", "10.0.0.0/8", true},
		{"10.0.0.0/8", "10.1.0.0/16", true},
		{"10.0.0.1-10.0.0.5", "10.0.0.5 - 10.0.0.9", true},
		{"10.1.0.0/16", "10.2.0.0/16", false},
		{"10.1.0.0/16", "fd00::/8", false},
		{"*", "a.example", true},
		{"a.example", "a.example", true},
		{"a.example", "b.example", false},
		{"a.example", "0.0.0.0/0", true},
		{"*", "127.0.0.1", false},
		{"127.0.0.0/8", "127.0.0.1", true},
	} {
		cfg := Config{Policy: Policy{Enabled: true}, Vhosts: []Vhost{
			{Hostname: "acme", Tenant: true, Groups: []Group{{Users: []string{"ann"}, RemoteHosts: []string{c.listed}}}},
			{Hostname: "beta", Tenant: true, Groups: []Group{{Users: []string{"*"}, RemoteHosts: []string{c.open}}}},
		}}
		if got := cfg.UnconfinedTenants(); (got != nil) != c.warns {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestMeshMustNotOmitTenant(t *testing.T) {
	load := func(attribute string) *Mesh {
		path := filepath.Join(t.TempDir(), "mesh.yaml")
		if err := os.WriteFile(path, []byte("policy: {enableVhostPolicy: true}\nvhost: [{hostname: acme, "+attribute+"}]\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		m, _, problems := LoadMesh(path, nil)
		if m == nil {
			t.Fatal(problems)
		}
		return m
	}
	for attribute, refused := range map[string]bool{"": true, "tenant: true": false, "tenant: false": false} {
		if err := load(attribute).CheckOmissions(load("tenant: true")); (err != nil) != refused {
			t.Errorf("%q: %v", attribute, err)
		}
	}
}
