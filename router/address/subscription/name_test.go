package subscription

import "testing"

func FuzzParsePublic(f *testing.F) {
	for _, text := range []string{"$share/s/t/#", "acme/$share/s/t", "acme$share/s/t", "$share/s", "t/#"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if s, ok := ParsePublic(text); ok && s.Share != "" && s.Address != "" && s.Public() != text {
			t.Errorf("%q is read as %+v, which is written %q", text, s, s.Public())
		}
	})
}

// An edge router that may not share subscriptions must not name one of another user by any spelling.
func TestNamespace_KeepsUsersApart(t *testing.T) {
	depot := Namespace{Tenant: "acme/", User: "depot", Private: true}
	own := depot.Inward(Spec{Share: "s", Address: "t", Container: "client"})
	if own.Tenant != "acme/" || !own.OwnedBy("depot") || own.ClientID() != "client" {
		t.Errorf("the edge router's own subscription is %+v", own)
	}
	others := Spec{Tenant: "acme/", Share: "s", Address: "t", Container: "client"}
	owned := others
	owned.SetOwner("office")
	for _, s := range []Spec{own, others, owned} {
		atEdge, ok := depot.Outward(s)
		if back := depot.Inward(atEdge); !ok || back != s || back.OwnedBy("depot") != (s == own) {
			t.Errorf("%+v is %+v at the edge router, and comes back as %+v", s, atEdge, back)
		}
	}
	if _, ok := depot.Outward(Spec{Tenant: "other/", Share: "s", Address: "t"}); ok {
		t.Error("the edge router is told of another tenant's subscription")
	}
}

// An upstream subscription must match exactly those topics of the tenant that its member matches.
func TestSpec_Upstream(t *testing.T) {
	topics := []string{"t", "t/a", "t.a", "t/a/b", "u/a", "$t/a", "_t/a"}
	for _, c := range []struct{ tenant, pattern, want string }{
		{"acme/", "#", "#"}, {"acme/", "acme/#", "#"}, {"acme/", "*/t/#", "t/#"}, {"acme/", "*/*/a", "*/a"}, {"acme/", "acme/t/a", "t/a"},
		{"acme.eu/", "acme.#", "#"}, {"acme.eu/", "*.eu/t", "t"}, {"acme.eu/", "*/t", ""}, {"acme.eu/", "acme/#", ""},
		{"acme/", "other/#", ""}, {"acme/", "acme", ""}, {"acme/", "*", ""}, {"acme/", "acme.t", ""}, {"$acme/", "#", ""}, {"", "#", ""},
	} {
		s := Spec{Address: c.pattern, Share: "audit", Container: "client", Filter: "secret"}
		up, ok := s.Upstream(c.tenant)
		want := Spec{Tenant: c.tenant, Address: c.want, Share: upstreamShare, Container: upstreamQualifier}
		if ok != (c.want != "") || (ok && (up != want || up.Validate() != nil)) {
			t.Errorf("%q in %q is %+v, %v; want %q", c.pattern, c.tenant, up, ok, c.want)
		}
		for _, topic := range topics {
			if topic = c.tenant + topic; c.tenant != "" && s.Matches(topic) != (ok && up.Matches(topic)) {
				t.Errorf("%q and its upstream subscription %+v disagree about %q", c.pattern, up, topic)
			}
		}
	}
	for _, tenant := range []string{"acme/", "other/"} {
		if up, ok := (&Spec{Tenant: tenant, Address: "#", Share: "s"}).Upstream("acme/"); ok {
			t.Errorf("a subscription in %q is represented by %+v", tenant, up)
		}
	}
}
