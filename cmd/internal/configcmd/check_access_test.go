package configcmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/router/control/policy"
)

// load returns the configuration in a YAML text, without reading the files that it names.
func load(t *testing.T, text string) (*config.Config, *policy.Rules) {
	t.Helper()
	cfg, problems := config.LoadText("test.yaml", text, config.Options{ID: "R", Elsewhere: true})
	if cfg == nil {
		t.Fatalf("%s: %v", text, problems)
	}
	rules, err := policy.NewRules(cfg.Policy, cfg.Vhosts)
	if err != nil {
		t.Fatal(err)
	}
	return cfg, rules
}

func TestExplainedCaller(t *testing.T) {
	cfg, rules := load(t, `
router: {mode: interior}
listener:
- {name: apps, port: 5672, allowInsecure: yes}
- {name: proxied, port: 5673, allowInsecure: yes}
- {name: routers, port: 5674, allowInsecure: yes, role: inter-router}
- {name: both, port: 5675, allowInsecure: yes, role: inter-router}
`)
	cfg.Listeners[1].BehindProxy, cfg.Listeners[3].AcceptEdges = true, true
	for line, want := range map[string]string{
		"--listener apps":                  "local true, groups []",
		"--listener 5672":                  "local true, groups []",
		"--listener other":                 `2: no listener has the name or port "other"; sluice check without --explain-access lists them`,
		"--listener apps --from 192.0.2.1": "local false, groups []",
		"--listener proxied":               "local false, groups []",
		"--listener routers":               `2: the listener "routers" is for interior routers, to which no policy applies`,
		"--listener both":                  "local true, groups []",
		"--listener apps --groups a,b":     `local true, groups ["a" "b"]`,
	} {
		callers, err := explainedCallers(commandtest.Parse(t, Check(), "--explain-access alice "+line), cfg, rules)
		got := commandtest.ExitOf(err)
		if err == nil {
			got = fmt.Sprintf("local %v, groups %q", callers[0].Local, callers[0].Groups)
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}

// An unknown user is assumed to be a client of the mesh, unless a listener has another way to authenticate users.
func TestUnknownUserAtASite(t *testing.T) {
	cfg := &config.Config{SSLProfiles: make([]config.SSLProfile, 2)}
	cfg.SSLProfiles[0].Name, cfg.SSLProfiles[0].MeshDir = "mesh", t.TempDir()
	cfg.SSLProfiles[1].Name = "other"
	for _, c := range []struct {
		user, profile, usersFile, plugin, provider string
		want                                       bool
	}{
		{user: "alice", want: true},
		{user: "anonymous"},
		{user: "alice", profile: "mesh", want: true},
		{user: "alice", profile: "other"},
		{user: "alice", usersFile: "users"},
		{user: "alice", plugin: "service"},
		{user: "alice", provider: "provider"},
	} {
		var l config.Listener
		l.SSLProfile, l.SASLUsersFile, l.SASLPlugin, l.OAuthProvider = c.profile, c.usersFile, c.plugin, c.provider
		if got := withMeshRole(policy.Caller{User: c.user}, cfg, []config.Listener{l}); got.MeshClient != c.want || got.Enrolled != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestExplainAccess(t *testing.T) {
	const (
		open    = "listener: {port: 5672, allowInsecure: yes}\n"
		tenant  = "listener: {port: 5672, allowInsecure: yes, multiTenant: yes}\n"
		remedy  = "set allowManagementChanges: yes in the user's group"
		replies = "allowed: temporary addresses for replies"
	)
	group := func(settings string) string {
		return "policy: {enableVhostPolicy: yes}\nvhost: {hostname: v, groups: {g: {users: alice, remoteHosts: '*', " +
			"allowDynamicSource: yes, allowWaypointLinks: no, allowFallbackLinks: no, allowSharedSubscriptions: no, " + settings + "}}}\n"
	}
	for _, c := range []struct{ config, line, want string }{
		{open, "alice --send q", `alice may send to "q", because enableVhostPolicy is off in the policy section`},
		{tenant, "alice --send q", `alice may send to "q" ("HOSTNAME/q" outside the tenant), because enableVhostPolicy is off in the policy section`},
		{tenant, "alice --vhost v --send q", `alice may send to "q" ("v/q" outside the tenant), because enableVhostPolicy is off in the policy section`},

		{open, "anonymous", "management: read and change"},
		{open, "anonymous --from 192.0.2.1", "management: read-only from other machines without a login; to allow changes, enable a vhost policy, and " + remedy},
		{open, "alice --from 192.0.2.1", "management: read-only from other machines; to allow changes, enable a vhost policy, and " + remedy},
		{open + group("targets: '*'"), "alice --vhost v --from 192.0.2.1", "management: read-only from other machines; to allow changes, " + remedy},
		{open + group("targets: '*'"), "alice --vhost v --from 192.0.2.1", replies}, // no link routes, and no closing of connections
		{open + group("targets: $management"), "alice --vhost v --from 192.0.2.1", "management: read and change"},

		{open + group("allowTap: yes"), "alice --vhost v", replies + ", taps"},
		{tenant + group("allowTap: yes"), "alice --vhost v", replies},
		{open + group("targets: $management, allowDynamicLinkRoutes: no, allowAdminStatusUpdate: yes"), "alice --vhost v", replies + ", closing the connections of others"},
		{open + group("targets: $management, allowDynamicLinkRoutes: yes, allowAdminStatusUpdate: no"), "alice --vhost v", replies + ", link routes to this client"},
	} {
		cfg, rules := load(t, c.config)
		var out strings.Builder
		err := explainAccess(commandtest.Parse(t, Check(), "--listener 5672 --explain-access "+c.line), &out, cfg, rules)
		var lines []string
		for line := range strings.Lines(out.String()) {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
		if err != nil || !slices.Contains(lines, c.want) {
			t.Errorf("%s--explain-access %s: got %v and\n%swant the line %q", c.config, c.line, err, &out, c.want)
		}
	}
}

func TestExplainAccessShowsOneGroup(t *testing.T) {
	cfg, rules := load(t, `
listener: [{host: 127.0.0.1, port: 5672}]
policy: {enableVhostPolicy: true}
vhost:
- hostname: a.example
  groups: {apps: {users: ann, remoteHosts: "*", sources: a-apps}, ops: {users: bob, remoteHosts: "*", sources: a-ops}}
- hostname: b.example
  groups: {apps: {users: ann, remoteHosts: "*", sources: b-apps}}
`)
	for line, want := range map[string]string{"ann --vhost a.example": "a-apps", "bob --vhost a.example": "a-ops", "ann --vhost b.example": "b-apps"} {
		var out strings.Builder
		err := explainAccess(commandtest.Parse(t, Check(), "--explain-access "+line), &out, cfg, rules)
		if got := out.String(); err != nil || strings.Count(got, "may connect") != 1 || !strings.Contains(got, "receive from: "+want+"\n") {
			t.Errorf("%s: got %v and\n%s\nwant only the group that receives from %s", line, err, got, want)
		}
	}
}
