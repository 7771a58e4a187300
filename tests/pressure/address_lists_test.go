package pressure

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
)

// Three neighbours list 14 MB of addresses each, for the small router M and then for D behind it.
func TestMemoryLimit_ListsOfAddresses(t *testing.T) {
	rig.Parallel(t)
	const limit = 64_000_000
	m := &mix{T: t, Mesh: harness.Prepare(t, harness.Plan{
		Nodes:  []harness.Node{{Name: "A"}, {Name: "B"}, {Name: "C"}, {Name: "M", Self: "memoryLimit: 64M"}, {Name: "D"}},
		Trunks: []harness.Trunk{{From: "M", To: "A"}, {From: "M", To: "B"}, {From: "M", To: "C"}, {From: "D", To: "M"}},
	})}
	neighbours := []string{"A", "B", "C"}
	for _, name := range neighbours {
		m.Start(name)
		m.attachMany(name, 3500, func(i int) (string, string) { return fmt.Sprintf("%s%04000d", name, i), "" })
	}
	for _, late := range []string{"M", "D"} {
		m.Start(late)
		for _, name := range neighbours {
			m.awaitAnnouncements(name, late)
		}
	}
	peak := m.Router("M").Sample().Peak
	report(t, "peak RSS %d MB", peak/1_000_000)
	// Only the full run has the CPU to itself, which the garbage collector needs.
	if rig.Full && peak > limit {
		t.Errorf("M had an RSS of %s, and a limit of %s", mib(peak), mib(limit))
	}
}
