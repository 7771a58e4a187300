package router

import (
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
