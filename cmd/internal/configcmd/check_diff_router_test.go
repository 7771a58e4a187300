package configcmd

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/entities"
	"sluice/router/control/schema"
	"sluice/tests/harness/home"
)

const loopbackListener = "listener: {name: in, host: 127.0.0.1, port: 0, saslMechanisms: ANONYMOUS}\n"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startRouter runs a router with a configuration until the test ends, and returns its URL.
func startRouter(t *testing.T, text string) string {
	t.Helper()
	cfg, problems := config.LoadText("running.yaml", text, config.Options{ID: "R"})
	if cfg == nil {
		t.Fatal(problems)
	}
	cfg.Logs, cfg.LogLevels = nil, nil
	r, err := router.New(router.Options{Config: cfg, Embedded: true})
	must(t, err)
	done := make(chan error, 1)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() { must(t, <-done) })
	return r.URL()
}

func dialRouter(t *testing.T, url string) *goamqp.Conn {
	t.Helper()
	conn, err := client.Dial(t.Context(), client.Options{URL: url, ContainerID: "app", Timeout: time.Minute})
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestDiffAgainstARunningRouter(t *testing.T) {
	home.New(t)
	t.Chdir(t.TempDir())
	const addresses = "address: [{prefix: jobs}, {name: gone, prefix: gone}]\n"
	url := startRouter(t, loopbackListener+addresses+"proxyProfile: {name: p, host: 127.0.0.1, port: 1}")
	session, err := dialRouter(t, url).NewSession(t.Context(), nil)
	must(t, err)
	_, err = session.NewReceiver(t.Context(), "jobs/a", nil)
	must(t, err)
	check := func(options, file, want string) {
		t.Helper()
		must(t, os.WriteFile("new.yaml", []byte(file), 0o600))
		got := runCommand(t, "check --diff "+url+" --timeout 1m --connect-timeout 1m "+options+" new.yaml")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s\n(-want +got):\n%s", file, diff)
		}
	}
	const proxy = "proxyProfile: {name: p, host: 127.0.0.1, port: 1}\n"
	check("", loopbackListener+addresses+proxy, "nothing would change\n")
	check("--json", loopbackListener+addresses+proxy, `{"problems":[],"changes":[]}`+"\n")
	check("", loopbackListener+proxy+"router: {id: S}\naddress: [{prefix: jobs, distribution: multicast}, {prefix: new}]", `! router: id will change only after a restart
~ address jobs/#: changes distribution
+ address new/#
- address gone/#
! links of jobs/a: the change of distribution from balanced to multicast waits until they attach again; after the reload, run "sluice manage reattach"
`)
	must(t, os.WriteFile("password", []byte("p\n"), 0o600))
	check("", loopbackListener+addresses+"proxyProfile: {name: p, host: 127.0.0.1, port: 1, username: u, password: 'file:password'}",
		"~ proxyProfile p: changes username; the router stops the proxyProfile and starts it again\n"+
			"? proxyProfile p: password cannot be compared; if it has changed, its connectors reconnect\n")

	agents := &command.Agents{Options: client.Options{URL: url, Timeout: time.Minute}, Timeout: time.Minute}
	manager, err := agents.Connect(t.Context())
	must(t, err)
	for _, r := range []*management.Request{
		{Operation: "DELETE", Type: management.FullType("router.config.address"), Name: "gone"},
		{Operation: "CREATE", Type: management.FullType("router.config.address"), Name: "made", Body: map[string]any{"prefix": "made"}},
	} {
		_, err := agents.Here(manager).Call(t.Context(), r)
		must(t, err)
	}
	agents.Close()
	const made = "= address made/#: created by a management command; a reload keeps it, but a restart removes it\n"
	check("", loopbackListener+addresses+proxy,
		made+"= address gone/#: removed by a management command; a reload creates it again only if its section in the file has changed since the last reload\n")
	check("", loopbackListener+proxy+"address: [{prefix: jobs}, {name: gone, prefix: gone, priority: 7}]", "+ address gone/#\n"+made)
}

// dispatchRouter returns a connection to an agent that knows only the types and operations of Qpid Dispatch.
func dispatchRouter(t *testing.T, tables map[string]*agenttest.Table) *command.Agents {
	t.Helper()
	url := startRouter(t, loopbackListener)
	for _, name := range schema.FileNames() {
		if e := schema.ByFileName(name); e.Support != schema.Own && tables[management.ShortType(e.FullName())] == nil {
			tables[management.ShortType(e.FullName())] = &agenttest.Table{Attributes: []string{"identity"}}
		}
	}
	conn, agent := dialRouter(t, url), &agenttest.Agent{Tables: tables}
	ctx, stop := context.WithCancel(context.Background())
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- agent.Serve(ctx, conn, "older", ready) }()
	select {
	case <-ready:
	case err := <-done:
		t.Fatal(err)
	}
	agents, err := command.AgentsAt(commandtest.Parse(t, Check(), "--timeout 1m"), client.Options{URL: url + "/older", Timeout: time.Minute})
	must(t, err)
	t.Cleanup(func() {
		agents.Close()
		stop()
		t.Log("the agent has stopped:", <-done)
	})
	return agents
}

func TestDiffAgainstDispatch(t *testing.T) {
	agents := dispatchRouter(t, map[string]*agenttest.Table{
		"router":                {Attributes: []string{"identity", "id"}, Rows: [][]any{{"1", "old"}}},
		"router.config.address": {Attributes: []string{"identity", "prefix"}, Rows: [][]any{{"2", "jobs"}}},
		"router.address":        {Attributes: []string{"identity", "key"}, Rows: [][]any{{"3", "M0jobs/b"}, {"4", "Llocal"}, {"5", "M0jobs/a"}}},
	})
	file, _ := load(t, "router: {id: old}\naddress: {prefix: jobs}")
	running, managed, digests, err := runningConfig(t.Context(), agents, file)
	must(t, err)
	if changes := config.Changes(running, file); changes != nil || managed != nil || digests != nil {
		t.Errorf("changes %v, managed %v, digests %v", changes, managed, digests)
	}
	if names, err := addressesInUse(t.Context(), agents); fmt.Sprint(names, err) != "[jobs/a jobs/b] <nil>" {
		t.Errorf("in use: %v, %v", names, err)
	}
	for text, want := range map[string][]entities.Effect{
		"address: {prefix: other}":    nil,
		"policy: {maxConnections: 5}": {{Sign: "?", What: "connections", Text: "the router does not report its logins, so disconnects cannot be predicted"}},
	} {
		file, _ := load(t, text)
		got, err := disconnects(t.Context(), agents, running, file, nil, nil)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, diff)
		}
	}
}

// Only a router with the attribute distributionOmitted says whether its section names the distribution balanced.
func TestDiffOfAnOmittedDistribution(t *testing.T) {
	for _, c := range []struct {
		name, section string
		running       []any // distribution, and distributionOmitted if the router has it
		changes       int
	}{
		{"not reported, omitted in the file", "{prefix: a}", []any{"balanced"}, 0},
		{"not reported, named in the file", "{prefix: a, distribution: balanced}", []any{"balanced"}, 0},
		{"not reported, another distribution", "{prefix: a}", []any{"closest"}, 1},
		{"named at the router", "{prefix: a}", []any{"balanced", false}, 1},
		{"omitted at the router", "{prefix: a, distribution: balanced}", []any{"balanced", true}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			row := append([]any{"2", "a"}, c.running...)
			agents := dispatchRouter(t, map[string]*agenttest.Table{
				"router":                {Attributes: []string{"identity", "id"}, Rows: [][]any{{"1", "R"}}},
				"router.config.address": {Attributes: []string{"identity", "prefix", "distribution", "distributionOmitted"}[:len(row)], Rows: [][]any{row}},
			})
			file, _ := load(t, "router: {id: R}\naddress: "+c.section)
			running, _, _, err := runningConfig(t.Context(), agents, file)
			must(t, err)
			if changes := config.Changes(running, file); len(changes) != c.changes {
				t.Errorf("changes %v, want %d", changes, c.changes)
			}
		})
	}
}

// Qpid Dispatch has no wholeBytes, and streams all large messages.
func TestDiffOfAnOmittedWholeBytes(t *testing.T) {
	for _, c := range []struct {
		setting string
		running []any // wholeBytes, and the two attributes for omissions; none for Qpid Dispatch
		changes int
	}{
		{"", nil, 0},
		{"wholeBytes: 0", nil, 0},
		{"wholeBytes: 4Mi", nil, 1},
		{"", []any{4 << 20, true, true}, 0},
		{"wholeBytes: 0", []any{0, false, true}, 0},
		{"wholeBytes: 0", []any{4 << 20, true, true}, 1},
		{"wholeBytes: 4Mi", []any{4 << 20, true, true}, 1},
		{"", []any{0, false, true}, 1},
	} {
		t.Run(fmt.Sprint(c.setting, c.running), func(t *testing.T) {
			row := []any{"2", "a"}
			if c.running != nil {
				row = append(row, int64(c.running[0].(int)), c.running[1], c.running[2])
			}
			attributes := []string{"identity", "prefix", "wholeBytes", "wholeBytesOmitted", "distributionOmitted"}
			agents := dispatchRouter(t, map[string]*agenttest.Table{
				"router":                {Attributes: []string{"identity", "id"}, Rows: [][]any{{"1", "R"}}},
				"router.config.address": {Attributes: attributes[:len(row)], Rows: [][]any{row}},
			})
			file, _ := load(t, "router: {id: R}\naddress: {prefix: a, "+c.setting+"}")
			running, _, _, err := runningConfig(t.Context(), agents, file)
			must(t, err)
			if changes := config.Changes(running, file); len(changes) != c.changes {
				t.Errorf("changes %v, want %d", changes, c.changes)
			}
		})
	}
}

// An explicit connectionPerClient: no lets clients share tokens at $cbs, so adding or removing it is a change.
func TestDiffOfAnOmittedConnectionPerClient(t *testing.T) {
	home.New(t)
	t.Chdir(t.TempDir())
	const file = "listener: {name: in, host: 127.0.0.1, port: 0}\nconnector: {name: b, host: 127.0.0.1, port: 1, role: route-container, %s}"
	const shared = "connectionPerClient: no"
	for _, c := range []struct{ running, file, want string }{
		{"", "", "nothing would change"},
		{shared, shared, "nothing would change"},
		{"", shared, "changes connectionPerClient"},
		{shared, "", "changes connectionPerClient"},
	} {
		url := startRouter(t, fmt.Sprintf(file, c.running))
		must(t, os.WriteFile("new.yaml", fmt.Appendf(nil, file, c.file), 0o600))
		if got := runCommand(t, "check --diff "+url+" --timeout 1m --connect-timeout 1m new.yaml"); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// The router reports the defaults that it has chosen for a listener, which are no change.
func TestDiffOfClientDefaults(t *testing.T) {
	home.New(t)
	t.Chdir(t.TempDir())
	const listener = "listener: {name: in, host: 127.0.0.1, port: 0, saslMechanisms: ANONYMOUS, %s}"
	for _, c := range []struct{ running, file, want string }{
		{"", "", "^nothing would change"},
		{"maxFrameSize: 16384", "maxFrameSize: 16384", "^nothing would change"},
		{"maxFrameSize: 65536", "maxFrameSize: 65536", "^nothing would change"},
		{"", "maxFrameSize: 16384", "changes maxFrameSize;"},
		{"", "maxFrameSize: 65536", "changes maxFrameSize;"},
		{"maxFrameSize: 16384", "", "changes maxFrameSize;"},
		{"", "idleTimeoutSeconds: 60", "^nothing would change"},
		{"idleTimeoutSeconds: 16", "", "changes idleTimeoutSeconds;"},
	} {
		url := startRouter(t, fmt.Sprintf(listener, c.running))
		must(t, os.WriteFile("new.yaml", fmt.Appendf(nil, listener, c.file), 0o600))
		if got := runCommand(t, "check --diff "+url+" --timeout 1m --connect-timeout 1m new.yaml"); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// Qpid Dispatch has other defaults for clients, which a reload does not change.
func TestDiffOfFormerClientDefaults(t *testing.T) {
	for _, c := range []struct {
		attribute string
		running   int32
		file      string
		changes   int
	}{
		{"maxFrameSize", 16384, "", 0},
		{"maxFrameSize", 16384, "maxFrameSize: 16384", 0},
		{"maxFrameSize", 65536, "", 1},
		{"idleTimeoutSeconds", 16, "", 0},
		{"idleTimeoutSeconds", 16, "idleTimeoutSeconds: 60", 1},
		{"idleTimeoutSeconds", 30, "", 1},
	} {
		agents := dispatchRouter(t, map[string]*agenttest.Table{
			"router":   {Attributes: []string{"identity", "id"}, Rows: [][]any{{"1", "R"}}},
			"listener": {Attributes: []string{"identity", "host", c.attribute}, Rows: [][]any{{"2", "127.0.0.1", c.running}}},
		})
		file, _ := load(t, "router: {id: R}\nlistener: {host: 127.0.0.1, "+c.file+"}")
		running, _, _, err := runningConfig(t.Context(), agents, file)
		must(t, err)
		if changes := config.Changes(running, file); len(changes) != c.changes {
			t.Errorf("%+v: changes %v", c, changes)
		}
	}
}

func TestDiffAgainstAConfigurationOfANewerRouter(t *testing.T) {
	agents := dispatchRouter(t, map[string]*agenttest.Table{"router": {Attributes: []string{"identity", "mode"}, Rows: [][]any{{"1", "orbital"}}}})
	file, _ := load(t, "router: {id: R}")
	_, _, _, err := runningConfig(t.Context(), agents, file)
	if !regexp.MustCompile(`^the running router has a configuration that this version of sluice cannot read: .*"orbital"`).MatchString(fmt.Sprint(err)) {
		t.Errorf("got %v", err)
	}
}
