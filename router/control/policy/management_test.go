package policy

import (
	"strings"
	"testing"

	"sluice/router/access"
	"sluice/router/control/config"
)

func TestWhoMayChangeTheRouter(t *testing.T) {
	const (
		remote    = "from other machines;"
		anonymous = "from other machines without a login;"
		mesh      = "with the credentials of a mesh;"
		connector = "for a peer that a connector leads to;"
		forbidden = "because the user's group has allowManagementChanges: no"
	)
	targets := func(items ...string) *config.Group { return &config.Group{Targets: items, AllowDynamicSource: true} }
	patterns := func(items ...string) *config.Group {
		return &config.Group{Targets: items, TargetPatterns: true, AllowDynamicSource: true}
	}
	granted := func(items ...string) Caller { return Caller{User: "a", Grant: access.NewGrant(nil, items)} }
	yes := &config.Group{Targets: []string{"*"}, ManagementForAll: true}
	no := &config.Group{Targets: []string{"$management"}, ReadOnlyManagement: true}
	user, nobody, site := Caller{User: "a"}, Caller{User: Anonymous}, Caller{User: "a", Enrolled: true}
	dialled := Caller{User: Anonymous, Connector: true}
	edge := user.At(&config.Listener{Role: config.RoleEdge})
	for name, c := range map[string]struct {
		caller Caller
		group  *config.Group // nil for no policy
		want   string        // the beginning of the reason; empty if the caller may make changes
	}{
		"no policy":                   {user, nil, remote},
		"no policy, local":            {Caller{User: "a", Local: true}, nil, ""},
		"no policy, anonymous":        {nobody, nil, anonymous},
		"no policy, local anonymous":  {Caller{User: Anonymous, Local: true}, nil, ""},
		"no policy, local site":       {Caller{User: "a", Enrolled: true, Local: true}, nil, mesh},
		"no policy, granted all":      {granted("*"), nil, remote},
		"no policy, granted by name":  {granted("$management"), nil, ""},
		"wildcard":                    {user, targets("*"), remote},
		"wildcard, local":             {Caller{User: "a", Local: true}, targets("*"), ""},
		"wildcard, connector":         {dialled, targets("*"), connector},
		"no policy, connector":        {dialled, nil, connector},
		"named for a connector":       {dialled, &config.Group{Targets: []string{"$management"}}, ""},
		"allowed for a connector":     {dialled, yes, ""},
		"wildcard pattern":            {user, patterns("#"), remote},
		"all with a dollar":           {user, targets("$*"), remote},
		"named":                       {user, targets("*", "$management"), ""},
		"named with a scheme":         {user, targets("amqp:/$management"), ""},
		"named in a pattern":          {user, patterns("#", "$management.#"), ""},
		"named for one router":        {user, targets("_topo/0/B/$management"), ""},
		"one router and a wildcard":   {user, targets("*", "_topo/0/B/$management"), remote},
		"a broker's management":       {user, targets("*", "orders/$management", "${user}/$management"), remote},
		"named for anonymous":         {nobody, targets("$management"), anonymous},
		"named for a site":            {site, targets("$management"), mesh},
		"grant replaces the name":     {granted("*"), targets("$management"), remote},
		"grant replaces the wildcard": {granted("$management"), targets("*"), ""},
		"grant yields to patterns":    {granted("$management"), patterns("#"), remote},
		"named for an edge router":    {edge, targets("$management"), "for edge routers;"},
		"named for a scraper":         {user, &config.Group{Targets: []string{"$management"}}, "for a group that cannot receive replies;"},
		"named, with a reply address": {user, &config.Group{Targets: []string{"$management"}, Sources: []string{"replies"}}, ""},
		"allowed for an edge router":  {edge, yes, ""},
		"allowed":                     {user, yes, ""},
		"allowed for anonymous":       {nobody, yes, ""},
		"allowed for a site":          {site, yes, ""},
		"forbidden":                   {Caller{User: "a", Local: true}, no, forbidden},
	} {
		vhost := config.Vhost{Hostname: "v"}
		if c.group != nil {
			g := *c.group
			g.Name, g.Users, g.RemoteHosts, g.AllowAdminStatusUpdate = config.ConnectorGroup, []string{c.caller.User}, []string{"*"}, true
			vhost.Groups = []config.Group{g}
		}
		rules, err := NewRules(config.Policy{Enabled: c.group != nil}, []config.Vhost{vhost})
		if err != nil {
			t.Fatal(err)
		}
		c.caller.Vhost, c.caller.Host = "v", ip("192.0.2.1")
		p, d := rules.Admit(c.caller)
		refusal := p.Decide(access.ChangeRouter, "").Err
		switch {
		case d.Refused != "" || (refusal == nil) != (c.want == ""):
			t.Errorf("%s: got %v, want %q; %s", name, refusal, c.want, d.Refused)
		case refusal == nil:
		case !strings.HasPrefix(refusal.Description, "management is read-only "+c.want) || !strings.Contains(refusal.Description, "allowManagementChanges"):
			t.Errorf("%s: got %q, want %q and the setting", name, refusal.Description, c.want)
		case p.Decide(access.CloseConnection, "").Err == nil:
			t.Errorf("%s: the caller may close connections", name)
		}
		if mayTap := p.Decide(access.TapWithoutPolicy, "q").Err == nil; c.group == nil && c.caller.Grant == nil && mayTap != (c.want == "") {
			t.Errorf("%s: may tap: %v", name, mayTap)
		}
	}
}

// Without a policy, a user on another machine differs from a local one only in management and taps.
func TestRemoteUserIsNotConfined(t *testing.T) {
	rules, err := NewRules(config.Policy{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if p, _ := rules.Admit(Caller{User: "a"}); p.Restricted() {
		t.Error("the user is restricted, so it cannot resume a subscription without a source")
	}
	broker, _ := rules.Admit(Caller{User: "a", Vhost: "t", MultiTenant: true})
	if err := broker.Decide(access.ServeSenders, "elsewhere").Err; err != nil {
		t.Errorf("a broker at a multiTenant listener cannot serve a link route: %v", err)
	}
}
