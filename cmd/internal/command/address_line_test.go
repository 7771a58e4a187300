package command

import (
	"maps"
	"slices"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/schema"
)

func TestEveryAddressSettingChangesItsLine(t *testing.T) {
	omitted := []string{
		"name", "priority", "stallTimeoutSeconds", "waitingHighBytes", "waitingLowBytes", "waitingHighCount", "waitingLowCount",
	}
	for _, a := range schema.ByFileName("address").Attributes {
		if a.Settable() && changesLine(a) == slices.Contains(omitted, a.Name) {
			t.Errorf("%s must either be described by addressLine (address_line.go), or be listed here as omitted", a.Name)
		}
	}
}

// changesLine reports whether some valid value of the attribute changes the line of some kind of section.
func changesLine(a *schema.Attribute) bool {
	samples := append([]string{"yes", "no", "1", "3Mi", "other", "n = 1"}, a.Enum...)
	for _, base := range []map[string]any{
		{"prefix": "a"},
		{"prefix": "a", "ingressPhase": 0, "egressPhase": 0},
		{"prefix": "a", "workQueue": true},
		{"prefix": "a", "distribution": "topic"},
		{"pattern": "$share/billing/events"},
	} {
		before := linesOf(base)
		for _, sample := range samples {
			changed := maps.Clone(base)
			changed[a.Name] = sample
			if after := linesOf(changed); before != nil && after != nil && !slices.Equal(before, after) {
				return true
			}
		}
	}
	return false
}

// linesOf returns nil if the address section is not valid.
func linesOf(values map[string]any) []string {
	deadLetters := config.Section{Name: "address", Values: map[string]any{"prefix": "other", "workQueue": true}}
	c, _ := config.LoadValues([]config.Section{{Name: "address", Values: values}, deadLetters}, config.Options{ID: "R"})
	if c == nil {
		return nil
	}
	return AddressLines(c.Addresses)
}
