package config

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/enroll"
)

func TestNetworkDefaults(t *testing.T) {
	const refused = "anyone who can reach"
	for attributes, want := range map[string]string{
		"host: localhost":                   "",
		"host: LocalHost, sslProfile: s":    "",
		"host: '::1', behindProxy: yes":     "",
		"host: '::'":                        refused,
		"host: 192.0.2.1, http: yes":        refused,
		"http: yes, sslProfile: s":          refused,
		"httpRootDir: .":                    refused,
		"http: yes, websockets: no":         "",
		"saslMechanisms: OAUTHBEARER":       refused,
		"saslMechanisms: PLAIN ANONYMOUS":   "",
		"allowInsecure: no":                 refused,
		"allowInsecure: yes, sslProfile: s": "",
		"saslUsersFile: u, requireSsl: no":  "login",
		"saslUsersFile: u, sslProfile: s":   "login TLS",

		"allowInsecure: yes, saslUsersFile: u":                            "login",
		"allowInsecure: yes, saslUsersFile: u, sslProfile: s":             "login",
		"allowInsecure: yes, saslUsersFile: u, authenticatePeer: no":      "",
		"allowInsecure: yes, saslUsersFile: u, http: yes, websockets: no": "login",
		"allowInsecure: yes, saslMechanisms: EXTERNAL, sslProfile: s":     "login",
		"allowInsecure: yes, saslMechanisms: ANONYMOUS":                   "",

		"saslUsersFile: u, sslProfile: s, requireSsl: no":             "login",
		"saslUsersFile: u, sslProfile: s, requireEncryption: no":      "login TLS",
		"saslUsersFile: u, sslProfile: s, requireEncryption: yes":     "login",
		"http: yes, websockets: no, saslUsersFile: u, requireSsl: no": "login",
		"saslUsersFile: u, sslProfile: s, authenticatePeer: no":       "TLS",
		"saslMechanisms: EXTERNAL, sslProfile: s":                     "TLS", // which demands the certificate
		"saslMechanisms: EXTERNAL, sslProfile: s, requireSsl: no":     "login",
		"http: yes, websockets: no, sslProfile: s":                    "TLS",
	} {
		c, problems := LoadText("a.yaml", "sslProfile: {name: s, certFile: c, caCertFile: ca}\nlistener: {"+attributes+"}", Options{Elsewhere: true})
		var got []string
		switch {
		case c == nil && strings.Contains(problems.Error(), refused):
			got = append(got, refused)
		case c == nil:
			t.Fatalf("%s: %v", attributes, problems)
		default:
			if c.Listeners[0].AuthenticatePeer {
				got = append(got, "login")
			}
			if c.Listeners[0].RequireSSL {
				got = append(got, "TLS")
			}
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s: got %q, want %q", attributes, got, want)
		}
	}
}

func TestAReplacedListenerNeedsNoLogin(t *testing.T) {
	const text = "listener: [{port: 1}, {port: 2, http: yes}]"
	for _, c := range []struct {
		Overrides
		errors int
	}{
		{Overrides{Listen: []string{"localhost:1"}, HTTP: "none"}, 0},
		{Overrides{Listen: []string{"localhost:1"}}, 1},
		{Overrides{HTTP: "localhost:2"}, 1},
		{Overrides{AllowInsecure: true}, 2}, // it applies only to the options' listeners
		{Overrides{Listen: []string{":1"}, HTTP: ":2"}, 2},
		{Overrides{Listen: []string{":1"}, HTTP: ":2", AllowInsecure: true}, 0},
	} {
		if _, problems := LoadText("a.yaml", text, Options{Overrides: c.Overrides}); problems.Mistakes() != c.errors {
			t.Errorf("%+v: %v", c, problems)
		}
	}
}

// The rules of a site come from its files and from the mesh configuration together. A mistake in a mesh configuration that an
// earlier release has applied does not keep the site from starting.
func TestUnsafeAccessRulesAtASite(t *testing.T) {
	const (
		on       = "policy: {enableVhostPolicy: yes}\n"
		vhost    = "vhost: [{hostname: a}]\n"
		tenant   = "vhost: [{hostname: %s, tenant: yes, groups: {staff: {remoteHosts: '*'}}}]\n"
		tokens   = "oauthProvider: {name: p, issuer: 'https://idp', audiences: a, groupsClaim: groups}\nlistener: {host: localhost, oauthProvider: p}\n"
		oneLogin = "listener: [{port: 1, saslUsersFile: u, requireSsl: no}, {port: 2, saslUsersFile: u, requireSsl: no, role: inter-router}]"
		broker   = "connector: {name: b, port: 1, role: route-container}"
		ignored  = "enableVhostPolicy is not set"
		shared   = `a login that names the group "staff"`
	)
	unsafe := strings.NewReplacer("SCHEME", "topic:/", "WILDCARD", "*") // in files that this release would not even publish
	twoTenants := strings.Replace(fmt.Sprintf(tenant, "a")+fmt.Sprintf(tenant, "b"), "]\nvhost: [", ", ", 1)
	for _, c := range []struct {
		local, mesh, problem string
		tolerated            bool
	}{
		{mesh: on + vhost},
		{local: on, mesh: vhost},
		{local: vhost, mesh: on},
		{mesh: vhost, problem: ignored, tolerated: true},
		{local: vhost, mesh: "policy: {maxConnections: 5}", problem: ignored, tolerated: true},
		{local: vhost, mesh: "address: {prefix: a}", problem: ignored},
		{mesh: on + twoTenants},
		{local: tokens, mesh: on + twoTenants, problem: shared, tolerated: true},
		{local: tokens + fmt.Sprintf(tenant, "a"), mesh: on + fmt.Sprintf(tenant, "b"), problem: shared, tolerated: true},
		{local: tokens + twoTenants, mesh: on, problem: shared},
		{mesh: on + "vhost: {hostname: a, groups: {g: {sources: 'SCHEME/a/*'}}}", problem: "allows all that", tolerated: true},
		{mesh: "policy: {enableVhostPolicy: yes, enableVhostNamePatterns: yes}\nvhost: {hostname: WILDCARD.a, tenant: yes}", problem: "a vhost is one tenant", tolerated: true},
		{local: oneLogin, mesh: on + vhost, problem: "can join the mesh as routers", tolerated: true},
		{local: broker, mesh: "linkRoute: {prefix: $cbs, direction: in, connection: b}", problem: "would share the rights", tolerated: true},
	} {
		for _, checked := range []bool{false, true} {
			site, problems := LoadText("site.yaml", "router: {id: rome, mode: interior}\nsslProfile: {name: m, meshDir: /none}\n"+c.local, Options{Elsewhere: true})
			if site == nil {
				t.Fatal(problems)
			}
			d := new(enroll.Document)
			d.Content, d.Checked = []byte(unsafe.Replace(string(received(t, "m.yaml", c.mesh).Encode()))), checked
			m, err := DecodeMesh(d)
			if err != nil {
				t.Fatal(err)
			}
			merged, problems := site.WithMesh(m)
			if merged != nil {
				problems = merged.Warnings
			}
			starts := c.problem == "" || (c.tolerated && !checked)
			if text := problems.Error(); (merged != nil) != starts || !strings.Contains(text, c.problem) {
				t.Errorf("%+v, checked %v: starts %v: %s", c, checked, merged != nil, text)
			}
			if merged != nil && (merged.IgnoredVhosts() != nil) != (c.problem == ignored) {
				t.Errorf("%+v: IgnoredVhosts is %v", c, merged.IgnoredVhosts())
			}
		}
	}
}
