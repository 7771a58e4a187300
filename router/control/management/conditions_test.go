package management

import (
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/schema"
)

func TestRolesThatEachModeMayCreate(t *testing.T) {
	for _, c := range []struct {
		entity, role               string
		standalone, edge, interior bool
	}{
		{"listener", "normal", true, true, true},
		{"listener", "edge", false, false, true},
		{"listener", "inter-router", false, false, true},
		{"connector", "route-container", true, true, true},
		{"connector", "edge", false, true, true},
		{"connector", "inter-router", false, false, true},
	} {
		for mode, want := range map[config.Mode]bool{config.Standalone: c.standalone, config.EdgeMode: c.edge, config.Interior: c.interior} {
			if err := roleAllowed(config.Router{Mode: mode}, c.entity, attributes{"role": c.role}); (err == nil) != want {
				t.Errorf("a %s with the role %s in the mode %v: got %v", c.entity, c.role, mode, err)
			}
		}
	}
}

func TestOnlyAddressesHaveASynonymForFallback(t *testing.T) {
	addresses := schema.ByName("router.config.address")
	if got := synonym(addresses, "fallback"); got == nil || got.Name != "enableFallback" {
		t.Errorf("got %v", got)
	}
	if synonym(addresses, "other") != nil || synonym(schema.ByName("listener"), "fallback") != nil {
		t.Error("another attribute has a synonym")
	}
}

func TestWhichEntitiesAreNumbered(t *testing.T) {
	for name, want := range map[string]bool{"router.link": true, "router.connection.linkRoute": true, "listener": false} {
		if numbered(schema.ByName(name)) != want {
			t.Errorf("%s: got %t", name, !want)
		}
	}
}
