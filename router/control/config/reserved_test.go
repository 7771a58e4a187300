package config

import (
	"strings"
	"testing"
)

func TestReservedAddressesLoadWithAWarning(t *testing.T) {
	for text, warns := range map[string]bool{
		"linkRoute: [{prefix: $management, direction: in}]":                          true,
		"linkRoute: [{pattern: $management.#, direction: out}]":                      true,
		"linkRoute: [{prefix: _topo, direction: in}]":                                true,
		"linkRoute: [{pattern: _$qd.addr_lookup, direction: in}]":                    true,
		"autoLink: [{address: _$qd.addr_lookup, direction: out, containerId: b}]":    true,
		"exchange: [{name: x, address: _$qd.addr_lookup}]":                           true,
		"linkRoute: [{pattern: '#', direction: in}]":                                 false,
		"linkRoute: [{prefix: $cbs, direction: in}]":                                 false,
		"linkRoute: [{prefix: $coordinator, direction: in}]":                         false,
		"linkRoute: [{pattern: '*/$management', direction: in}]":                     false,
		"linkRoute: [{prefix: b.$management, delExternalPrefix: b., direction: in}]": false,
	} {
		c, problems := LoadText("a.yaml", text, Options{ID: "A"})
		if c == nil {
			t.Errorf("%s: %v", text, problems)
			continue
		}
		warned := false
		for _, p := range c.Warnings {
			warned = warned || strings.Contains(p.Text, "reserved for the router")
		}
		if warned != warns {
			t.Errorf("%s: warnings %v", text, c.Warnings)
		}
	}
}
