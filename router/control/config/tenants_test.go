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
		{"", logins, declared + ", " + strings.Replace(everybody, "sources: '*'", "sources: acme/*", 1), "get out"},
		{"", logins, declared + ", " + strings.Replace(everybody, "sources: '*'", "sources: news", 1), ""},
		{"", logins, acme + ", " + everybody, ""},
		{"", logins, declared + ", " + everybody, `get out by requesting vhost "$default"`},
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
