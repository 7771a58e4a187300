package policy

import (
	"strings"
	"testing"

	"sluice/router/access"
	"sluice/router/control/config"
)

// admitTo decides about a caller at a vhost with the given groups, which are written in YAML.
func admitTo(t *testing.T, groups string, c Caller) (access.Principal, Decision) {
	t.Helper()
	text := "policy: {enableVhostPolicy: true}\nvhost: {hostname: $default, allowUnknownUser: true, groups: {" + groups + "}}"
	cfg, problems := config.LoadText("x.yaml", text, config.Options{})
	if cfg == nil {
		t.Fatal(problems)
	}
	rules, err := NewRules(cfg.Policy, cfg.Vhosts)
	if err != nil {
		t.Fatal(err)
	}
	c.Host = ip("192.0.2.1")
	return rules.Admit(c)
}

func TestWhoMayJoinSharedSubscriptions(t *testing.T) {
	ann := Caller{User: "ann"}
	edge := ann.At(&config.Listener{Role: config.RoleEdge})
	for name, c := range map[string]struct {
		caller Caller
		group  string
		want   bool
	}{
		"listed user":             {ann, "g: {users: ann, sources: news", true},
		"listed user, forbidden":  {ann, "g: {users: ann, sources: '*', allowSharedSubscriptions: false", false},
		"named by a token":        {Caller{User: "ann", Groups: []string{"g"}}, "g: {sources: news", true},
		"granted by a service":    {Caller{User: "ann", Grant: access.NewGrant([]string{"news"}, nil)}, "g: {users: '*'", true},
		"listed client of a mesh": {Caller{User: "ann", Enrolled: true, MeshClient: true}, "g: {users: ann, sources: news", true},
		"unlisted user":           {ann, "g: {users: '*', sources: news", false},
		"unknown user":            {ann, "$default: {sources: news", false},
		"unlisted, all sources":   {ann, "g: {users: '*', sourcePattern: '#'", true},
		"remote anonymous":        {Caller{User: Anonymous}, "g: {users: anonymous, sources: news", false},
		"local anonymous":         {Caller{User: Anonymous, Local: true}, "g: {users: anonymous, sources: news", true},
		"edge router":             {edge, "g: {users: ann, sources: news", false},
		"edge site":               {Caller{User: "ann", Enrolled: true}, "g: {users: ann, sources: news", false},
		"trusted edge router":     {edge, "g: {users: ann, sources: '*'", true},
		"edge router, allowed":    {edge, "g: {users: ann, sources: news, allowSharedSubscriptions: true", true},
	} {
		p, d := admitTo(t, c.group+", remoteHosts: '*'}", c.caller)
		if err := p.Decide(access.Subscribe, "news").Err; err != nil {
			t.Errorf("%s may not even subscribe: %v; %s", name, err, d.Refused)
		}
		refusal := p.Decide(access.SubscribeShared, "news").Err
		if (refusal == nil) != c.want || (refusal != nil && !strings.Contains(refusal.Description, "needs allowSharedSubscriptions: yes")) {
			t.Errorf("%s: got %v, want allowed: %v", name, refusal, c.want)
		}
	}
}

func TestWhichIDAnEdgeRouterMayUse(t *testing.T) {
	listener := &config.Listener{Role: config.RoleEdge}
	north := Caller{User: "north"}.At(listener)
	for name, c := range map[string]struct {
		caller    Caller
		id, rules string
		want      bool
	}{
		"its login":                  {north, "north", "allowDynamicSource: true", true},
		"another":                    {north, "south", "allowDynamicSource: true", false},
		"another, with link routes":  {north, "south", "targets: _$qd.addr_lookup", false},
		"in its sources":             {north, "north-2", "sources: _edge/north-*", true},
		"trusted":                    {north, "south", "sources: '*'", true},
		"another spelling of a name": {Caller{User: "CN=north", Alias: "north"}.At(listener), "north", "allowDynamicSource: true", true},
		"without a login":            {Caller{User: Anonymous}.At(listener), "south", "allowDynamicSource: true", true},
		"left to peerIds":            {north.At(&config.Listener{Role: config.RoleEdge, PeerIDs: []string{"*"}}), "south", "allowDynamicSource: true", true},
	} {
		p, _ := admitTo(t, "g: {users: '*', remoteHosts: '*', "+c.rules+"}", c.caller)
		refusal := p.Decide(access.ClaimEdge, c.id).Err
		if (refusal == nil) != c.want || (refusal != nil && !strings.Contains(refusal.Description, "use the login name")) {
			t.Errorf("%s: got %v, want allowed: %v", name, refusal, c.want)
		}
	}
}

func TestTokenCannotEnterAGroupThatListsItsUsers(t *testing.T) {
	_, d := admitTo(t, "operators: {users: ops, remoteHosts: '*'}", Caller{User: "eve", Groups: []string{"operators"}})
	if !strings.Contains(d.Refused, `the group "operators", but that admits only the users that it lists`) {
		t.Errorf("%+v", d)
	}
}
