package deadletter

import (
	"testing"

	"sluice/router/address/subscription"
)

func TestTarget(t *testing.T) {
	hidden := subscription.Spec{Address: "news", Share: "s"}
	for _, c := range []struct{ setting, tenant, want string }{
		{"dead", "", "dead"},
		{"amqp:/dead", "", "dead"},
		{"dead", "a.com/", "a.com/dead"},
		{"a.com/dead", "a.com/", "a.com/dead"},
		{"b.com/dead", "a.com/", "a.com/b.com/dead"},
		{"", "", ""},
		{"dead/#", "", ""},
		{"$management", "", ""},
		{hidden.Name(), "", ""},
	} {
		if got, ok := Target(c.setting, c.tenant); ok != (c.want != "") || (ok && got.Text != c.want) {
			t.Errorf("%+v: got %q, %v", c, got.Text, ok)
		}
	}
}
