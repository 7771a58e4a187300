package migrate

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/auth"
	"sluice/router/control/config"
)

func load(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("old.yaml", text, config.Options{Elsewhere: true})
	if c == nil {
		t.Fatalf("%s: %v", text, problems)
	}
	return c
}

func TestConditionsOfDifferences(t *testing.T) {
	authenticates := func(c *config.Config) bool { return authenticatesClients(&c.Listeners[0]) }
	const group = "vhost: {hostname: h, groups: {g: {users: u, remoteHosts: '*', maxMessageSize: 1000}}}\n"
	for _, c := range []struct {
		condition func(*config.Config) bool
		text      string
		want      bool
	}{
		{admitsAnonymous, "listener: {host: 192.0.2.1, authenticatePeer: no}", true},
		{admitsAnonymous, "listener: {host: localhost}", false},
		{admitsAnonymous, "listener: {host: 127.0.0.1}", false},
		{authenticates, "listener: {saslMechanisms: ANONYMOUS}", false},
		{authenticates, "listener: {saslMechanisms: ANONYMOUS, authenticatePeer: yes, saslPlugin: a}\nauthServicePlugin: {name: a, host: localhost, port: 5671}", true},
		{limitsMessages, "policy: {enableVhostPolicy: yes}\nvhost: {hostname: h}", false},
		{limitsMessages, "policy: {enableVhostPolicy: yes}\nvhost: {hostname: h, maxMessageSize: 1000}", true},
		{limitsMessages, "policy: {maxMessageSize: 1000}", true},
		{limitsMessages, group + "policy: {enableVhostPolicy: yes}", true},
		{limitsMessages, group + "policy: {enableVhostPolicy: no}", false},
	} {
		if got := c.condition(load(t, c.text)); got != c.want {
			t.Errorf("%s: got %v", c.text, got)
		}
	}
}

func TestTasksBeforeTheFirstStart(t *testing.T) {
	const (
		logFile     = "sluice can write log files only in /var/log/sluice"
		certificate = "Check that the certificate of the authentication service"
		service     = "sslProfile: {name: s}\nauthServicePlugin: {name: a, host: h, port: 5671"
	)
	for _, c := range []struct {
		text, task string
		want       bool
	}{
		{"log: {module: DEFAULT, outputFile: /var/log/old.log}", logFile, true},
		{"log: {module: DEFAULT, outputFile: /var/log/sluice/old.log}", logFile, false},
		{"log: {module: DEFAULT, outputFile: stderr}", logFile, false},
		{"log: {module: DEFAULT, outputFile: stdout}", logFile, false},
		{"log: {module: DEFAULT}", logFile, false},
		{service + ", sslProfile: s}", certificate, true},
		{service + ", sslProfile: s, verifyHostname: no}", certificate, false},
		{service + ", allowInsecure: yes}", certificate, false},
	} {
		p := &Plan{Config: load(t, c.text), dir: "new"}
		p.explain()
		if got := slices.ContainsFunc(p.First, func(s string) bool { return strings.Contains(s, c.task) }); got != c.want {
			t.Errorf("%s: got %q", c.text, p.First)
		}
	}
}

func TestBracesInStringsDoNotCount(t *testing.T) {
	for line, want := range map[string]int{`"a" {`: 1, `"a {"`: 0, `"a\" {"`: 0, `"a\\" {`: 1, `a\{`: 1} {
		if got := braces(line); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
}

func TestOnlyLinesWithOneSettingAreRepaired(t *testing.T) {
	for _, c := range []struct {
		line   string
		column int
		want   bool
	}{
		{"  port: 5672", 3, true},
		{"  port: 5672", 9, false},
		{"listener {", 1, true},
		{`["listener", {"port": 5672}]`, 1, false},
	} {
		if got := alone(c.line, c.column); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestValuesThatNeedQuotes(t *testing.T) {
	for value, want := range map[string]string{"a/b": "a/b", "a#b": `"a#b"`, `a"b`: `"a\"b"`} {
		if got := confValue(value); got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}

func TestCopyDoesNotReplaceTheConfiguration(t *testing.T) {
	from := filepath.Join(t.TempDir(), "old", "file")
	write(t, from, "text")
	for name, want := range map[string]string{"key.pem": "key.pem", ConfigName: "old-" + ConfigName} {
		p := &Plan{dir: "new"}
		if to, err := p.copy(from, name, ""); err != nil || to != filepath.Join("new", want) {
			t.Errorf("%s would be copied to %s, %v", name, to, err)
		}
	}
}

func TestMechanismsOfAMigratedListener(t *testing.T) {
	for _, c := range []struct {
		cyrus         []string
		profile, want string
	}{
		{[]string{"EXTERNAL", "PLAIN"}, "s", "EXTERNAL PLAIN"},
		{[]string{"EXTERNAL", "PLAIN"}, "", "PLAIN"},
		{[]string{"EXTERNAL"}, "", ""},
		{nil, "", ""},
	} {
		var l config.Listener
		l.SSLProfile, l.Cyrus = c.profile, &auth.Cyrus{Mechanisms: c.cyrus}
		_, lines := usersOf(&l, &config.Written{}, "users")[0].change(text{{text: "listener {"}}, 0)
		got, found := strings.CutPrefix(lines[len(lines)-1].text, "    saslMechanisms: ")
		if found != (c.want != "") || found && got != c.want {
			t.Errorf("%+v: got %+v", c, lines)
		}
	}
}
