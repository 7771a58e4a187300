package routes

import (
	"fmt"
	"testing"

	"sluice/router/wire"
)

// tableWithPrefixes returns the table of an edge router that has been told of n prefixes.
func tableWithPrefixes(n int) *Table {
	t := new(Table)
	t.ResetBeyond(true)
	for i := range n {
		t.LearnBeyond(fmt.Sprintf("Eorders%d/#", i), true)
	}
	t.LearnBeyond(wire.KeyInbound, true)
	return t
}

func TestMayRoute(t *testing.T) {
	table := tableWithPrefixes(3)
	for text, want := range map[string]bool{"orders1": true, "amqp:/orders2.eu": true, "orders3": false, "": false, "_local/orders1": false} {
		if got := table.MayRoute(text); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
	if table.LearnBeyond("M0orders", true) || table.LearnBeyond("", true) {
		t.Error("the key of an address is taken for a pattern")
	}
	if table.ResetBeyond(true); !table.MayRoute("anything") || table.MayRoute("$management") {
		t.Error("until the patterns are complete, all but the reserved addresses may be routed")
	}
	if table.ResetBeyond(false); table.AnyInbound() {
		t.Error("patterns outlast the uplink")
	}
}

// This is what link routes add to a run of anonymous messages that matches none.
func BenchmarkMayRoute(b *testing.B) {
	table, to := tableWithPrefixes(100), []byte("sensors.eu.17")
	b.ReportAllocs()
	for b.Loop() {
		table.MayRoute(string(to))
	}
}
