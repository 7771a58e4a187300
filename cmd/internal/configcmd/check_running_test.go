package configcmd

import (
	"io"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/schema"
)

func TestSettingsOfARunningListener(t *testing.T) {
	for _, c := range []struct {
		name        string
		value       any
		fixedLimits string
		kept        bool
	}{
		{"linkBytes", int32(1 << 20), "", false},
		{"linkBytes", int32(2 << 20), "", true},
		{"linkBytes", int32(1 << 20), "linkBytes", true},
		{"linkBytes", int32(1 << 20), "sessionBytes", false},
		{"name", "apps", "", true},
		{"name", "listener/0:5672", "", false},
		{"identity", "apps", "", false},
		{"attributeOfANewerRouter", "a", "", false},
	} {
		got := settings(schema.ByFileName("listener"), []string{c.name, "fixedLimits"}, []any{c.value, c.fixedLimits})
		if _, kept := got[c.name]; kept != c.kept {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// A router does not report passwords. One may have changed if the file has one, or if the router has a user name.
func TestPasswordsThatCannotBeCompared(t *testing.T) {
	const (
		connector = "connector: {name: c, host: localhost, port: 5672"
		proxy     = "proxyProfile: {name: p, host: localhost, port: 3128"
	)
	for _, c := range []struct{ running, file, want string }{
		{connector + "}", connector + "}", ""},
		{connector + "}", connector + ", saslUsername: u, saslPassword: 'pass:p'}", "connector c"},
		{connector + ", saslUsername: u}", connector + "}", "connector c"},
		{"router: {traceCollector: 'http://h'}", "router: {traceCollector: 'http://h'}", ""},
		{"router: {traceCollector: 'http://xxxxx@h'}", "router: {traceCollector: 'http://u:p@h'}", "router"},
		{"router: {traceCollector: 'http://xxxxx@h'}", "router: {traceCollector: 'http://u:p@other'}", ""}, // an ordinary change
		{proxy + "}", proxy + "}", ""},
		{proxy + "}", proxy + ", username: u, password: 'pass:p'}", "proxyProfile p"},
		{proxy + ", username: u}", proxy + "}", "proxyProfile p"},
	} {
		running, _ := load(t, c.running)
		file, problems := config.LoadText("test.yaml", c.file, config.Options{ID: "R"})
		if file == nil {
			t.Fatal(problems)
		}
		got := ""
		for _, line := range uncompared(running, file, io.Discard) {
			got += line.What
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestDiffChecksOnlyUsersFilesOfManagedListeners(t *testing.T) {
	running, _ := load(t, "listener: {name: a, port: 5672, saslUsersFile: missing, requireSsl: no}")
	for managed, want := range map[string]int{"+ listener a": 1, "+ listener b": 0} {
		if got := unreadable(running, []string{managed}); len(got) != want {
			t.Errorf("with %q: got %v", managed, got)
		}
	}
}
