package access

import "testing"

func TestWhichUserIDsAMessageMayHave(t *testing.T) {
	for _, c := range []struct {
		rights Rights
		id     string
		want   bool
	}{
		{Rights{}, "ann", true},
		{Rights{}, "bob", false},
		{Rights{}, "", false},
		{Rights{Alias: "CN=ann"}, "CN=ann", true},
		{Rights{Proxy: true}, "bob", true},
	} {
		if (Principal{User: "ann", Rights: &c.rights}).mayName(c.id) != c.want {
			t.Errorf("alias %q, proxy %t: the user-id %q gives %t", c.rights.Alias, c.rights.Proxy, c.id, !c.want)
		}
	}
}
