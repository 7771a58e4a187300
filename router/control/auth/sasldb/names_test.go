package sasldb

import (
	"strings"
	"testing"
)

func TestRealmOfTheHostMayBeLeftOut(t *testing.T) {
	for _, c := range []struct{ realm, hostname, want string }{
		{"box.example", "BOX.example", "ann@box.example ann"}, {"box.example", "box", "ann@box.example ann"}, {"box.example", "other", "ann@box.example"}, {"", "", "ann@"},
	} {
		if got := strings.Join((&Entry{User: "ann", Realm: c.realm}).Names(c.hostname), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
