package access

import "testing"

func TestManagementReach(t *testing.T) {
	local, err := NewNames([]string{"$management"}, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name        string
		change      func(*Principal)
		own, others bool
	}{
		{"read-only, without a login", func(*Principal) {}, true, true},
		{"no policy", func(p *Principal) { p.Rights = nil }, true, true},
		{"a tenant", func(p *Principal) { p.Tenant = "acme/" }, false, false},
		{"no dynamic source", func(p *Principal) { p.Rights.DynamicSource = false }, false, false},
		{"no senders", func(p *Principal) { p.Rights.Senders = 0 }, false, false},
		{"no receivers", func(p *Principal) { p.Rights.Receivers = 0 }, false, false},
		{"few senders", func(p *Principal) { p.Rights.Senders = 5 }, true, false},
		{"only the router's own address", func(p *Principal) { p.Rights.Targets = local }, true, false},
	} {
		p := Principal{Rights: ReadOnlyRights("in this test")}
		c.change(&p)
		if own, others := p.ManagementReach(); own != c.own || others != c.others {
			t.Errorf("%s: own router %t and other routers %t, want %t and %t", c.name, own, others, c.own, c.others)
		}
	}
}
