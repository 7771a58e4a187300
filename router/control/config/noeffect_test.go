package config

import (
	"maps"
	"slices"
	"testing"

	"sluice/router/control/schema"
)

func TestEveryAddressSettingIsCheckedForItsEffect(t *testing.T) {
	// These apply to every distribution, or have checks of their own.
	unwarned := []string{
		"name", "prefix", "pattern", "distribution", "waypoint", "ingressPhase", "egressPhase", "priority", "enableFallback",
		"waitingHighBytes", "waitingLowBytes", "waitingHighCount", "waitingLowCount", "stallTimeoutSeconds", "wholeBytes",
		"workQueue", "singleActive", "messageGroups", "retrySeconds", "deadLetterAddress", "acceptWhen", "selector", "clientId",
	}
	warned := slices.Concat(slices.Collect(maps.Values(meaningless))...)
	for _, a := range schema.ByFileName("address").Attributes {
		if a.Settable() && slices.Contains(warned, a.Name) == slices.Contains(unwarned, a.Name) {
			t.Errorf("%s must be either in meaningless (noeffect.go), or listed here as unwarned", a.Name)
		}
	}
}
