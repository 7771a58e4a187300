package admission

import (
	"testing"

	"sluice/router/access"
)

func TestContainerStaysInItsTenant(t *testing.T) {
	c := &Connection{Tenant: "acme/"}
	c.SetRights(access.NewGrant([]string{"*"}, []string{"q"}).Rights("broker"))
	for text, want := range map[string]bool{"acme/q": true, "other/q": false, "q": false} {
		for _, sends := range []bool{false, true} {
			if err := c.Authorize(sends, text); (err == nil) != want {
				t.Errorf("%s, sends=%v: %v", text, sends, err)
			}
		}
	}
}
