package policy

import (
	"testing"

	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/control/config"
)

// New rules close the connections whose address space changes, and no others.
func TestBecomingATenant(t *testing.T) {
	withTenant := func(tenant bool) *Rules {
		group := config.Group{Name: "g", Users: []string{"ann"}, RemoteHosts: []string{"*"}, PerUser: 9, PerHost: 9}
		r, err := NewRules(config.Policy{Enabled: true}, []config.Vhost{{Hostname: "acme", Tenant: tenant, MaxConnections: 9, Groups: []config.Group{group}}})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for _, before := range []bool{false, true} {
		for _, multiTenant := range []bool{false, true} {
			k, closed := New(withTenant(before)), false
			caller := Caller{Vhost: "ACME.", User: "ann", Host: ip("::1"), MultiTenant: multiTenant}
			g, _, _ := k.Open(caller, "peer", func(_ *access.Rights, err *amqp.Error) { closed = err != nil })
			k.Load(withTenant(!before))
			g.Close()
			if isTenant := g.Terms().Tenant == "acme/"; closed == multiTenant || isTenant != (before || multiTenant) || k.Statistics()[0].Current != 0 {
				t.Errorf("tenant %v, multiTenant %v: closed %v, %+v, %+v", before, multiTenant, closed, g.Terms(), k.Statistics())
			}
		}
	}
}
