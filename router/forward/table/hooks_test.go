package table

import (
	"testing"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// An address gets the hooks that the table has when the address is made, whatever other addresses its shard has.
func TestHooksMayBeSetAndReplacedLater(t *testing.T) {
	table, names := filled(1000)
	s := table.shard(names[0])
	var called string
	for _, version := range []string{"first", "second"} {
		table.Stalled = func(*links.Receiver, string) { called = version }
		table.hooks(s, names[0]).Stalled(nil, "")
		if called != version {
			t.Errorf("a new address calls the %s hook, want the %s", called, version)
		}
	}
}

func TestAddressesShareTheirHooks(t *testing.T) {
	table, names := filled(1)
	table.Receivers, table.Beyond = func(*forward.Address, bool) {}, new(links.Hop)
	s := table.shard(names[0])
	if first, second := table.hooks(s, names[0]), table.hooks(s, names[0]); first != second {
		t.Error("two mobile addresses have separate hooks")
	}
	if table.hooks(s, address.Address{Class: address.Local}).Beyond != nil {
		t.Error("a local address leads to the uplink")
	}
}
