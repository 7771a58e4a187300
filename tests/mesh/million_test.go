package mesh

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// devices attaches n receivers with an address each, on a connection for each perSession of them. It counts what comes.
func devices(t *testing.T, m *harness.Mesh, name string, n int, came *atomic.Int64) {
	t.Helper()
	count := func(*raw.Frame) { came.Add(1) }
	for first := 0; first < n; first += perSession {
		s := session(t, m.Addr(name))
		var all []*raw.Receiver
		for i := first; i < min(first+perSession, n); i++ {
			all = append(all, receiver(t, s, device(name, i), raw.ReceiverOptions{Name: fmt.Sprint(i), Async: true, Frame: count}))
		}
		for _, r := range all {
			must(t, r.Await())
			r.AddCredit(10)
		}
	}
}

func device(router string, i int) string { return fmt.Sprintf("device.%s.%d", router, i) }

// A mesh of three routers with a million addresses delivers to any of them, and again soon after a restart of one.
func TestMillionAddresses(t *testing.T) {
	rig.Parallel(t)
	each, step := sized(333_334, 2000), sized(97, 7)
	m := start(t, harness.Triangle())
	var came atomic.Int64
	deliver := func() {
		t.Helper()
		known(t, m, m.Names()...)
		for _, from := range m.Names() {
			var addresses []string
			for _, to := range m.Names() {
				for i := each - 1; i >= 0; i -= step {
					addresses = append(addresses, device(to, i))
				}
			}
			came.Store(0)
			oneEach(t, m.Addr(from), addresses, &came)
		}
	}
	began := time.Now()
	for _, name := range m.Names() {
		devices(t, m, name, each, &came)
	}
	deliver()
	report(t, "%d addresses are reachable after %v; router A has an RSS of %s", 3*each, ms(time.Since(began)), mib(m.Router("A").RSS()))

	m.Router("B").Kill()
	began = time.Now()
	m.Start("B")
	devices(t, m, "B", each, &came)
	deliver()
	took := time.Since(began)
	report(t, "and %v after a restart of router B, whose receivers have attached again", ms(took))
	if rig.Full && took > 30*time.Second {
		t.Errorf("recovery took %v, want 30 s at most", took)
	}
}

// An anonymous sender wakes more remote addresses than its router has memory for. Idle ones
// become dormant again meanwhile, which loses no message. Listing them wakes none.
func TestDormantAddressesGiveWay(t *testing.T) {
	rig.Parallel(t)
	const rounds = 3
	n := sized(30_000, 12_000)
	p := harness.Line(3)
	p.Nodes[0].Self = "memoryLimit: 100M"
	m := start(t, p)
	var came atomic.Int64
	devices(t, m, "C", n, &came)
	known(t, m, "A", "C")
	a := m.Router("A")
	const memory = `sluice_memory_bytes{part="addresses"}`
	if all := a.Metrics(); all["sluice_addresses"] < float64(n) || a.Metric(memory) > float64(n)*256 {
		t.Fatalf("%v addresses take %v bytes, want %d that are dormant", all["sluice_addresses"], all[memory], n)
	}
	out := sender(t, session(t, m.Addr("A")), "", raw.SenderOptions{})
	for i := range rounds * n {
		must(t, out.WaitCredit(1))
		must(t, out.Send(raw.Numbered(raw.To(device("C", i%n)), small, uint64(i)), true))
	}
	if !harness.Eventually(harness.Patience, func() bool { return came.Load() == int64(rounds*n) }) {
		t.Fatalf("%d of %d messages came", came.Load(), rounds*n)
	}
	report(t, "router A has an RSS of %s", mib(a.RSS()))
	a.WaitMetric(memory, "less than half of the addresses awake", func(v float64) bool { return v < float64(n)*768 })
}
