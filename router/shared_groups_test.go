package router

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/router/control/config"
)

// Management cannot create a vhost or a listener with which one group of a token would open two tenants.
func TestManagementCannotShareAGroupBetweenTenants(t *testing.T) {
	const (
		base = "policy {\nenableVhostPolicy: yes\n}\n" +
			"oauthProvider {\nname: p\nissuer: http://127.0.0.1:1\naudiences: a\ngroupsClaim: groups\n}\n"
		listener = "listener {\nhost: 127.0.0.1\nport: 0\noauthProvider: p\n}\n"
	)
	tenant := func(name, group string) string {
		return "vhost {\nhostname: " + name + "\ntenant: yes\ngroups: {\n" + group + ": {\nremoteHosts: *\n}\n}\n}\n"
	}
	create := func(r *Router, c *config.Config) (err error) {
		if len(c.Listeners) > 0 {
			_, err = r.store.Listeners.Create(c.Listeners[0])
		} else {
			_, err = r.store.Vhosts.Create(c.Vhosts[0])
		}
		return err
	}
	for _, c := range []struct {
		running, created string
		refused          bool
	}{
		{listener + tenant("acme", "staff"), tenant("beta", "staff"), true},
		{listener + tenant("acme", "staff"), tenant("beta", "beta-staff"), false},
		{tenant("acme", "staff"), tenant("beta", "staff"), false}, // no listener takes tokens
		{tenant("acme", "staff") + tenant("beta", "staff"), listener, true},
		{tenant("acme", "staff") + tenant("beta", "beta-staff"), listener, false},
	} {
		err := create(start(t, base+c.running), load(t, base+c.created))
		if (err != nil) != c.refused || (c.refused && !strings.Contains(err.Error(), `the group "staff"`)) {
			t.Errorf("%s\ncreating %s: %v", c.running, c.created, err)
		}
	}
}

// Management cannot create what the loader refuses as a way around the policy.
func TestManagementCannotUndermineThePolicy(t *testing.T) {
	const (
		base  = "router {\nid: A\nmode: interior\n}\npolicy {\nenableVhostPolicy: yes\nenableVhostNamePatterns: yes\n}\n"
		route = "linkRoute {\nprefix: acme\ndirection: in\n}\n"
	)
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("ann:{plain}secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	listener := func(role string) string {
		return "listener {\nname: " + role + "\nhost: 127.0.0.1\nport: 0\nauthenticatePeer: yes\nrole: " + role + "\nsaslUsersFile: " + config.Quote(users) + "\n}\n"
	}
	tenant := func(name string) string { return "vhost {\nhostname: " + name + "\ntenant: yes\n}\n" }
	for _, c := range []struct{ running, created, want string }{
		{listener("normal"), listener("inter-router"), "can join the mesh as routers"},
		{listener("inter-router"), listener("normal"), "can join the mesh as routers"},
		{tenant("acme") + route, tenant("acme.eu"), "both the tenants"},
		{tenant("acme") + tenant("acme.eu"), route, "both the tenants"},
		{"", tenant("*.example.com"), "a vhost is one tenant"},
	} {
		r, created := start(t, base+c.running), load(t, strings.Replace(base, "enableVhostNamePatterns: yes", "", 1)+c.created)
		var err error
		switch {
		case len(created.Listeners) > 0:
			_, err = r.store.Listeners.Create(created.Listeners[0])
		case len(created.Vhosts) > 0:
			_, err = r.store.Vhosts.Create(created.Vhosts[0])
		default:
			_, err = r.store.LinkRoutes.Create(created.LinkRoutes[0])
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s\ncreating %s: %v", c.running, c.created, err)
		}
	}
}
