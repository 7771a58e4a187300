package subscription

import (
	"strings"
	"testing"

	"sluice/amqp"
)

func TestValidate_EachRule(t *testing.T) {
	const invalid, tooLarge = amqp.CondInvalidField, amqp.CondResourceLimitExceeded
	for name, c := range map[string]struct {
		spec Spec
		want amqp.Condition
	}{
		"pattern":                 {Spec{Address: "t/*"}, ""},
		"shared":                  {Spec{Tenant: "acme/", Address: "t/a", Share: "s", Container: "c"}, ""},
		"implicit":                {Spec{Address: "t", Implicit: true}, ""},
		"most words":              {Spec{Address: strings.Repeat("a/", maxWords-1) + "#"}, ""},
		"too many words":          {Spec{Address: strings.Repeat("a.", maxWords) + "#"}, tooLarge},
		"long name":               {Spec{Address: "t", Share: strings.Repeat("s", MaxName)}, tooLarge},
		"no address":              {Spec{Share: "s"}, invalid},
		"not UTF-8":               {Spec{Address: "t/\xff", Share: "s"}, invalid},
		"with a scheme":           {Spec{Address: "amqp:/t", Share: "s"}, invalid},
		"tenant without a slash":  {Spec{Tenant: "acme", Address: "t", Share: "s"}, invalid},
		"tenant with a wildcard":  {Spec{Tenant: "*/", Address: "t", Share: "s"}, invalid},
		"implicit pattern":        {Spec{Address: "t/*", Implicit: true}, invalid},
		"plain topic":             {Spec{Address: "t"}, invalid},
		"unshared with container": {Spec{Address: "t/*", Container: "c"}, invalid},
		"unshared with filter":    {Spec{Address: "t/*", Filter: "f"}, invalid},
	} {
		var got amqp.Condition
		if err := c.spec.Validate(); err != nil {
			got = err.Condition
		}
		if got != c.want {
			t.Errorf("%s: the condition is %q, want %q", name, got, c.want)
		}
	}
}
