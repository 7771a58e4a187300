package migrate

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func upgrade(t *testing.T, name, text string) *Plan {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	write(t, file, text)
	p, err := NewUpgrade([]string{file}, "", config.Sluice08)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A migrated file behaves as it did before the defaults were safe, and the report names each line that was needed for that.
func TestFormerDefaultsAreWrittenOut(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "users", "alice:{plain}pw\n")
	if err := enroll.Dir("ca").Init("A", enroll.Address{Host: "a", Port: "1"}, 9000*time.Hour, nil); err != nil {
		t.Fatal(err)
	}
	const (
		profile = "sslProfile: {name: s, certFile: ca/site.pem, privateKeyFile: ca/site.key, caCertFile: ca/ca.pem}\n"
		login   = "authenticatePeer: no"
		tls     = "requireSsl: no"
		policy  = "enableVhostPolicy: no"
		secrets = "allowInsecure: yes"
		tokens  = "oauthProvider: {name: p, issuer: 'https://idp', audiences: a}\n"
	)
	for text, added := range map[string][]string{
		"listener: {host: localhost, sslProfile: s}":                             nil,
		"listener: {allowInsecure: yes, sslProfile: s}":                          nil,
		"listener: {authenticatePeer: no}":                                       nil,
		"listener: {http: yes, websockets: no}":                                  {login},
		"listener: {sslProfile: s, requireSsl: yes, saslMechanisms: EXTERNAL}":   nil,
		"listener: [{port: 1}, {port: 2, http: yes}]":                            {login, login},
		"listener: {http: yes, websockets: no, saslUsersFile: users}":            {login},
		"listener: {saslUsersFile: users}":                                       {login, tls},
		"listener: {sslProfile: s, saslMechanisms: EXTERNAL}":                    {tls, login},
		"listener: {sslProfile: s, saslUsersFile: users, authenticatePeer: yes}": {tls},
		"connector: {host: broker, port: 1, saslUsername: u}":                    {secrets},
		"authServicePlugin: {name: a, host: service}":                            {secrets},
		tokens + "listener: {oauthProvider: p, authenticatePeer: yes}":           {tls},
		tokens + "listener: {oauthProvider: p}":                                  {login, tls},
		"vhost: {hostname: a}":                                                   {policy},
		"vhost: {hostname: a}\npolicy: {maxConnections: 5}\nlistener: {}":        {policy, login},
	} {
		p := upgrade(t, "old.yaml", profile+text)
		c, problems := config.LoadText("new.conf", p.Text, config.Options{})
		if c == nil || len(p.Open) != len(added) || strings.Count(p.Text, "keeps an insecure default") != len(added) {
			t.Fatalf("%s: %v %v\n%q\n%s", text, p.Mistakes, problems, p.Open, p.Text)
		}
		for _, line := range added {
			if !strings.Contains(p.Text, line+"\n") || !strings.Contains(strings.Join(p.Open, "\n"), "added "+line+", so ") {
				t.Errorf("%s: %s is missing in %q or in\n%s", text, line, p.Open, p.Text)
			}
		}
		for _, l := range c.Listeners {
			if l.AuthenticatePeer != strings.Contains(text, "authenticatePeer: yes") || l.RequireSSL != strings.Contains(text, "requireSsl: yes") {
				t.Errorf("%s behaves differently:\n%s", text, p.Text)
			}
		}
		if again := upgrade(t, "new.conf", p.Text); len(again.Open) > 0 || again.Config == nil {
			t.Errorf("%s: a second migration adds %q; %v", text, again.Open, again.Mistakes)
		}
	}
}

// The sections of a router's files depend on each other, so the files are migrated together.
func TestSeveralFilesBecomeOne(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "a.yaml", "policy: {enableVhostPolicy: yes}\nlistener: {port: 1}")
	write(t, "b.conf", "vhost {\n    hostname: v\n}\nlistener {\n    port: 2\n}\n")
	p, err := NewUpgrade([]string{"a.yaml", "b.conf"}, "", config.Sluice08)
	if err != nil || p.Config == nil {
		t.Fatal(err, p.Mistakes)
	}
	want := "a.yaml: added authenticatePeer: no, so listener :1 admits peers without a login\n" +
		"b.conf:4:1: added authenticatePeer: no, so listener :2 admits peers without a login"
	if got := strings.Join(p.Open, "\n"); got != want || !p.Config.Policy.Enabled || len(p.Config.Vhosts) != 1 || p.First != nil {
		t.Errorf("%s\n%q\n%s", got, p.First, p.Text)
	}
	if p, _ = NewUpgrade([]string{"b.conf"}, "", config.Sluice08); len(p.First) != 1 || !strings.Contains(p.First[0], "no other file of the router has a policy section") {
		t.Errorf("the file alone: %q", p.First)
	}
}

// The output of "sluice mesh show" is a stored file too.
func TestMeshConfigurationIsMigrated(t *testing.T) {
	p := upgrade(t, "mesh.conf", "user {\n    name: ann\n}\n\nvhost {\n    hostname: a\n}\n")
	file := filepath.Join(t.TempDir(), "mesh.conf")
	write(t, file, p.Text)
	m, users, problems := config.LoadMesh(file, nil)
	if m == nil || len(users) != 1 || !strings.Contains(m.Text(), "enableVhostPolicy: no") {
		t.Errorf("%v %v\n%s", p.Mistakes, problems, p.Text)
	}
}

func TestUpgradeReport(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "users", "alice:{plain}pw\n")
	const (
		remote = "listener: {saslUsersFile: users, authenticatePeer: yes}\n"
		group  = "policy: {enableVhostPolicy: yes}\nvhost: {hostname: v, groups: {g: {users: alice, remoteHosts: '*', %}}}\n"
		tenant = "{hostname: %, tenant: yes, groups: {staff: {remoteHosts: '*'}}}"
	)
	with := func(text, value string) string { return strings.Replace(text, "%", value, 1) }
	for text, want := range map[string]string{
		"listener: {host: localhost, saslUsersFile: users}":                       "names another user",
		"listener: {allowInsecure: yes}":                                          "",
		remote:                                                                    "cannot tap",
		remote + with(group, "targets: '*'"):                                      "A wildcard in targets",
		remote + with(group, "targetPattern: '#'"):                                "A wildcard in targets",
		remote + with(group, "targets: orders"):                                   "",
		remote + with(group, "targets: '*, $management'"):                         "",
		remote + with(group, "targets: '*', allowManagementChanges: no"):          "",
		"listener: {http: yes, allowInsecure: yes}\n" + with(group, "targets: a"): "other hosts get /metrics only",
		"listener: {http: yes, allowInsecure: yes}\n" + strings.NewReplacer("hostname: v", "hostname: $default", "alice", "anonymous").Replace(with(group, "targets: '*'")): "",
		"listener: {http: yes, websockets: no}\n" + with(group, "targets: a"):                                                                                               "",

		"oauthProvider: {name: p, issuer: 'https://idp', audiences: a, groupsClaim: groups}\nlistener: {host: localhost, oauthProvider: p}\n" +
			"policy: {enableVhostPolicy: yes}\nvhost: [" + with(tenant, "a") + ", " + with(tenant, "b") + "]": `error: a login that names the group "staff"`,
	} {
		p := upgrade(t, "old.yaml", strings.ReplaceAll(text, "listener: {", "listener: {idleTimeoutSeconds: 16, ")+"\naddress: {pattern: '#', wholeBytes: 0, withoutReceiver: pause, keepSubscriptionSeconds: 0}")
		if got := strings.Join(slices.Concat(p.Notice, p.Rights, p.Blockers), "\n") + p.Mistakes.Error(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}

func TestUpgradeReportsGathering(t *testing.T) {
	const all = "{pattern: '#', wholeBytes: 0}"
	for sections, want := range map[string]bool{
		"": true, "{prefix: a, wholeBytes: 0}": true, all + ", {prefix: a}": true,
		all: false, all + ", {prefix: a, wholeBytes: 1Mi}": false,
	} {
		p := upgrade(t, "old.yaml", "listener: {host: localhost}\naddress: ["+sections+"]")
		if got := strings.Contains(strings.Join(p.Notice, "\n"), "set wholeBytes: 0"); got != want || p.Config == nil {
			t.Errorf("%q: the report has %q; %v", sections, p.Notice, p.Mistakes)
		}
	}
}

func TestUpgradeReportsKeptSubscriptions(t *testing.T) {
	const all = "{pattern: '#', keepSubscriptionSeconds: 0}"
	for sections, want := range map[string]bool{
		"": true,
		"{prefix: a, distribution: topic, keepSubscriptionSeconds: 0}": true, // other addresses can be JMS topics
		all + ", {prefix: a, distribution: topic}":                     true,
		all + ", {prefix: a, wholeBytes: 1Mi}":                         true,

		all: false,
		all + ", {prefix: a, distribution: topic, keepSubscriptionSeconds: 60}": false,
		all + ", {prefix: a, workQueue: true}":                                  false,
		all + ", {prefix: a, distribution: multicast}":                          false,
		all + ", {pattern: $share/s/a}":                                         false,
	} {
		p := upgrade(t, "old.yaml", "listener: {host: localhost}\naddress: ["+sections+"]")
		if got := strings.Contains(strings.Join(p.Notice, "\n"), "set keepSubscriptionSeconds: 0"); got != want || p.Config == nil {
			t.Errorf("%q: the report has %q; %v", sections, p.Notice, p.Mistakes)
		}
	}
}

func TestUpgradeReportsTheIdleTimeout(t *testing.T) {
	for attributes, want := range map[string]bool{
		"": true, "http: yes": true,
		"idleTimeoutSeconds: 16": false, "idleTimeoutSeconds: 60": false, "role: route-container": false, "http: yes, websockets: no": false,
	} {
		p := upgrade(t, "old.yaml", "listener: {host: localhost, "+attributes+"}")
		if got := strings.Contains(strings.Join(p.Notice, "\n"), "set idleTimeoutSeconds: 16"); got != want || p.Config == nil {
			t.Errorf("%q: the report has %q; %v", attributes, p.Notice, p.Mistakes)
		}
	}
}

func TestNestedSectionGetsItsDistribution(t *testing.T) {
	p := upgrade(t, "old.yaml", "listener: {host: localhost}\naddress: [{prefix: news, distribution: topic}, {prefix: news/big, priority: 9}]")
	if p.Config == nil || !p.Config.Addresses[1].DecidesDistribution() || p.Config.Addresses[1].Distribution != config.Balanced {
		t.Fatalf("%v\n%s", p.Mistakes, p.Text)
	}
	if look := strings.Join(p.Look, "\n"); !strings.Contains(look, "added distribution: balanced, so these addresses stay balanced") {
		t.Errorf("the report asks for a look at %q", look)
	}
	if len(p.Open) > 0 || strings.Contains(p.Text, "insecure") {
		t.Errorf("the line is called insecure: %q\n%s", p.Open, p.Text)
	}
}
