package policy

import (
	"testing"

	"sluice/router/access"
	"sluice/router/control/config"
)

func TestWhoMayNameOtherUsersWithoutAPolicy(t *testing.T) {
	alice := Caller{User: "alice", Alias: "CN=alice"}
	for name, c := range map[string]struct {
		caller Caller
		may    bool
	}{
		"a client":                     {alice, false},
		"a local client":               {Caller{User: "alice", Alias: "CN=alice", Local: true}, false},
		"a client of a mesh":           {Caller{User: "alice", Alias: "CN=alice", MeshClient: true, Enrolled: true}, false},
		"a tenant's client":            {Caller{User: "alice", Alias: "CN=alice", MultiTenant: true, Vhost: "acme"}, false},
		"no login":                     {Caller{User: Anonymous}, true},
		"no login, local":              {Caller{User: Anonymous, Local: true}, true},
		"an edge router":               {alice.At(&config.Listener{Role: config.RoleEdge}), true},
		"an edge site":                 {Caller{User: "alice", Enrolled: true}, true},
		"a broker":                     {alice.At(&config.Listener{Role: config.RoleRouteContainer}), true},
		"a dialled broker":             {Caller{User: "alice", Connector: true}, true},
		"a mesh's client, as a broker": {Caller{User: "alice", Alias: "CN=alice", MeshClient: true, Enrolled: true, BrokerListener: true}, false},
	} {
		p, _ := new(Rules).Admit(c.caller)
		for _, action := range []access.Action{access.NameUser, access.RelayUser} {
			for id, want := range map[string]bool{"alice": true, "CN=alice": true, "bob": c.may, "alice@realm": c.may, "": c.may} {
				if got := p.Decide(action, id).Err == nil; got != want {
					t.Errorf("%s, with the user-id %q: got %v", name, id, got)
				}
			}
		}
	}
}

func TestGroupsAsPaths(t *testing.T) {
	var groups []config.Group
	for _, name := range []string{"readers", "writers", "/writers", "sales/readers", "$operators", "staff"} {
		groups = append(groups, config.Group{Name: name, RemoteHosts: []string{"*"}})
	}
	groups = append(groups, config.Group{Name: "listed", Users: []string{"bob"}, RemoteHosts: []string{"*"}},
		config.Group{Name: "others", Users: []string{"*"}, RemoteHosts: []string{"*"}})
	other := config.Vhost{Hostname: "w", Groups: []config.Group{{Name: "/staff", RemoteHosts: []string{"*"}}}}
	rules, err := NewRules(config.Policy{Enabled: true}, []config.Vhost{{Hostname: "v", Groups: groups}, other})
	if err != nil {
		t.Fatal(err)
	}
	for claim, want := range map[string]string{
		"staff": "staff", "/staff": "others",
		"readers": "readers", "/readers": "readers", "writers": "writers", "/writers": "/writers",
		"/sales/readers": "others", "//readers": "others", "/readers/": "others", "/": "others", "/$operators": "others", "/listed": "others",
	} {
		if got := rules.Decide(Caller{Vhost: "v", User: "alice", Host: ip("192.0.2.1"), Groups: []string{claim}}).Group; got != want {
			t.Errorf("%s: got the group %q, want %q", claim, got, want)
		}
	}
}
