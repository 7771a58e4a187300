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
