package migrate

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/config"
)

func upgradeFrom09(t *testing.T, name, text string) *Plan {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	write(t, file, text)
	p, err := NewUpgrade([]string{file}, "", config.Sluice09)
	if err != nil || p.Config == nil {
		t.Fatalf("%s: %v %v", text, err, p.Mistakes)
	}
	return p
}

// A file of 0.9 gets the lines that keep its behaviour, and none that would open what 0.9 kept closed by default.
func TestLinesForAFileOf09(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "users", "alice:{plain}pw\n")
	const (
		login, tls = "authenticatePeer: no", "requireSsl: no"
		monitoring = "http: yes, websockets: no"
		edges      = "router: {mode: interior, id: A}\npolicy: {enableVhostPolicy: yes}\n" +
			"vhost: {hostname: $default, groups: {g: {users: alice, remoteHosts: '*', sources: a, allowDynamicSource: yes}}}\n"
	)
	added := regexp.MustCompile(`added (\w+: \w+)`)
	for text, want := range map[string][]string{
		"listener: {saslUsersFile: users, requireSsl: no}":                            nil,
		"listener: {saslUsersFile: users, saslMechanisms: SCRAM-SHA-256}":             nil,
		"listener: {saslUsersFile: users, requireSsl: no, " + monitoring + "}":        nil,
		"listener: {allowInsecure: yes}":                                              nil,
		"listener: {allowInsecure: yes, saslUsersFile: users, authenticatePeer: yes}": nil,
		"listener: {host: localhost, " + monitoring + "}":                             nil,
		"listener: {metrics: no, " + monitoring + "}":                                 nil,
		edges + "listener: {role: edge, saslUsersFile: users, requireSsl: no}":        nil,

		"listener: {allowInsecure: yes, saslUsersFile: users}":                       {login},
		"listener: {allowInsecure: yes, saslUsersFile: users, " + monitoring + "}":   {login},
		"listener: {authenticatePeer: yes, saslUsersFile: users}":                    {tls},
		"listener: {" + monitoring + "}":                                             {login},
		"listener: {host: localhost, behindProxy: yes, " + monitoring + "}":          {login},
		"proxyProfile: {name: p, host: h, port: 1, username: u, password: 'pass:p'}": {"allowInsecure: yes"},
	} {
		p := upgradeFrom09(t, "old.yaml", text)
		var got []string
		for _, item := range p.Open {
			got = append(got, added.FindStringSubmatch(item)[1])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: added %q, want %q", text, got, want)
		}
		if again := upgradeFrom09(t, "new.conf", p.Text); len(again.Open) > 0 {
			t.Errorf("%s: a second migration adds %q", text, again.Open)
		}
	}
}

func TestReportForAFileOf09(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "users", "alice:{plain}pw\n")
	const (
		users  = "listener: {host: localhost, saslUsersFile: users}\n"
		policy = "policy: {enableVhostPolicy: yes}\n"
		broker = "connector: {port: 1, role: route-container, policyVhost: v}\n" + policy
		tokens = "oauthProvider: {name: p, issuer: 'https://idp', audiences: a, groupsClaim: groups}\nlistener: {host: localhost, oauthProvider: p}\n"
	)
	for text, want := range map[string]string{
		"listener: {host: localhost}":           "",
		users:                                   "names another user",
		users + policy + "vhost: {hostname: v}": "",
		"connector: {port: 1, role: route-container}":                                   "can only read",
		"router: {mode: interior, id: A}\nconnector: {port: 1, role: inter-router}":     "",
		broker + "vhost: {hostname: v, groups: {$connector: {targets: '*'}}}":           "can only read",
		broker + "vhost: {hostname: v, groups: {$connector: {targets: $management}}}":   "",
		tokens + policy + "vhost: {hostname: v, groups: {readers: {remoteHosts: '*'}}}": "top-level path",
	} {
		if got := strings.Join(upgradeFrom09(t, "old.yaml", text).Rights, "\n"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}
