package access

import (
	"slices"
	"strings"
	"testing"

	"sluice/router/address"
)

// An action that nobody has listed for tenants is refused, a future one too.
func TestTenantHasOnlyListedActions(t *testing.T) {
	refused := []Action{Tap, TapWithoutPolicy, ChangeRouter, CloseConnection, CreateLinkRoute, useCapability + 1}
	for action := range useCapability + 2 {
		v := Principal{Tenant: "acme/"}.Decide(action, "acme/q")
		if want := slices.Contains(refused, action); (v.Err != nil) != want || want && v.Rule != `tenant "acme"` {
			t.Errorf("action %d: %+v", action, v)
		}
	}
}

func FuzzTenantStaysInside(f *testing.F) {
	for _, text := range []string{"q", "/beta/q", "amqp://h/beta/q", "a:/b:/beta/q", "_local/x", "_topo/0/A/temp.x", "_edge/E/$management", "$management.", "//"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, action := range []Action{Send, Receive, Subscribe} {
			v := Principal{Tenant: "acme/"}.Decide(action, text)
			name := address.Parse(v.Address, address.Identity{ID: "A"})
			inside := name.Class == address.Mobile && strings.HasPrefix(name.Text, "acme/")
			replies := action == Send && address.IsReply(v.Address)
			toOperator := action == Send && name.Class != address.Mobile && name.Class != address.Edge && !strings.Contains(name.Text, "$")
			if v.Address != "" && !inside && !replies && !toOperator {
				t.Errorf("action %d: %q leads to %q", action, text, v.Address)
			}
			_, full, _ := Principal{Tenant: "acme/", Rights: &Rights{TenantVhost: true}}.confine(action, text)
			if full != "" && (full != v.Address || !inside && !replies) {
				t.Errorf("action %d: in a tenant's vhost, %q leads to %q", action, text, full)
			}
		}
	})
}

func TestDecisionsAboutMessagesDoNotAllocate(t *testing.T) {
	p := Principal{User: "ann", Rights: NewGrant(nil, []string{"devices/${user}/*"}).Rights("ann")}
	allocations := testing.AllocsPerRun(10, func() {
		if p.Decide(Send, "devices/ann/door").Err != nil || p.Decide(NameUser, "").Err == nil {
			t.Error("wrong verdict")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
