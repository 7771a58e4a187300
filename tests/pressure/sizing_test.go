package pressure

import (
	"fmt"
	"testing"

	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// The sizing table of deploy/guide/sizing.md: by how much the peak RSS of the interior router M grows for each item, while
// it has plenty of memory.
func TestSizing(t *testing.T) {
	if !rig.Full {
		t.Skip(`measures only at full size; runs with "make pressure"`)
	}
	receivers := func(at string) func(*mix, int) {
		return func(m *mix, n int) {
			m.attachMany(at, n, func(i int) (string, string) { return fmt.Sprintf("devices/%06d/commands", i), "" })
			m.awaitAnnouncements(at, "M")
		}
	}
	stalled := func(from, distribution string, size int) func(*mix, int) {
		return func(m *mix, n int) {
			for range n {
				address := m.address(distribution)
				receiver(m, session(m, m.Addr("M")), address, raw.ReceiverOptions{}).AddCredit(1)
				m.awaitAnnouncements("M", from)
				m.flood(session(m, m.Addr(from)), address, size, false, false)
			}
			m.awaitStandstill()
		}
	}
	for _, c := range []struct {
		name string
		n    int
		add  func(*mix, int)
	}{
		{"connection with a sender", 5000, func(m *mix, n int) {
			for range n {
				sender(m, session(m, m.Addr("M")), "telemetry", raw.SenderOptions{})
			}
		}},
		{"receiver with its own address", 20_000, receivers("M")},
		{"the same at an edge router", 20_000, receivers("E")},
		{"the same at another interior router", 20_000, receivers("N")},
		{"stalled sender of 1 KiB", 100, stalled("M", "balanced", 1<<10)},
		{"stalled sender of 1 MiB", 50, stalled("M", "balanced", 1<<20)},
		{"stalled multicast from a neighbour", 30, stalled("N", "multicast", 60_000)},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := startMix(t, 0, 16_000, 0)
			idle := m.Router("M").RSS()
			c.add(m, c.n)
			each := float64(m.Router("M").Sample().Peak-idle) / float64(c.n) / 1024
			rig.RecordMemory(t, "idle RSS", idle)
			rig.Record(t, "RSS of each", each, "KiB")
		})
	}
}
