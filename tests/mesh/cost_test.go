package mesh

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// The CPU time of a message at each router of a line, and of 50 user annotations.
// Routers pass those on undecoded, so they allocate nothing for each.
func TestCost_OfAMessagePerRouter(t *testing.T) {
	rig.Parallel(t)
	m := start(t, harness.Line(3))
	annotated := &messaging.Message{MessageAnnotations: mine(53)[3:]}
	bytes := len(raw.Numbered(annotated, small, 0))
	for _, settled := range []bool{false, true} {
		short := cost{message: raw.Numbered(nil, small, 0), settled: settled}
		long := cost{message: raw.Numbered(nil, bytes-8, 0), settled: settled}
		notes := cost{message: raw.Numbered(annotated, small, 0), settled: settled}
		for range sized(3, 1) {
			for _, c := range []*cost{&short, &long, &notes} {
				c.near = append(c.near, c.measure(t, m, "A"))
				c.far = append(c.far, c.measure(t, m, "C"))
			}
		}
		one, line := median(short.near), median(short.far)/3
		report(t, "settled=%v: %.2f µs of CPU for a message of %d bytes through one router, %.2f for each of three: efficiency %.0f %%", settled, one, small, line, 100*one/line)
		report(t, "settled=%v: %.2f µs for %d bytes through one router, %.2f with 50 user annotations: %+.0f %%; across three %.2f and %.2f: %+.0f %%", settled,
			median(long.near), bytes, median(notes.near), 100*(median(notes.near)/median(long.near)-1),
			median(long.far), median(notes.far), 100*(median(notes.far)/median(long.far)-1))
		rig.Record(t, fmt.Sprintf("CPU per message and router, settled=%v", settled), line, "µs")
		rig.Record(t, fmt.Sprintf("efficiency of a line, settled=%v", settled), 100*one/line, "%")
		rig.Record(t, fmt.Sprintf("CPU with annotations, settled=%v", settled), median(notes.far)/median(long.far), "×")
		if more := (notes.objects - long.objects) / float64(len(notes.near)+len(notes.far)); more > 10 {
			t.Errorf("settled=%v: 50 annotations cost %.1f allocations for each message", settled, more)
		}
	}
}

// cost measures processor time for messages of one kind, in µs for each.
type cost struct {
	message   []byte
	settled   bool
	near, far []float64
	objects   float64 // allocated for a message, summed over all measurements
}

// measure sends messages from A to a receiver at another router and returns the
// processor time of all routers for one.
func (c *cost) measure(t *testing.T, m *harness.Mesh, at string) float64 {
	t.Helper()
	const n = 100_000
	address := "cost." + at
	in := receiver(t, session(t, m.Addr(at)), address, raw.ReceiverOptions{Credit: 500})
	out := sender(t, session(t, m.Addr("A")), address, raw.SenderOptions{Settled: c.settled})
	send := func(k int) {
		for range k {
			must(t, out.Send(c.message, c.settled))
		}
	}
	send(1000)
	must(t, in.WaitMessages(1000))
	used := func() (sum time.Duration) {
		for _, name := range m.Names() {
			sum += m.Router(name).Spent()
		}
		return sum
	}
	objects := func() (sum float64) {
		for _, name := range m.Names() {
			sum += m.Router(name).Metric("go_memstats_mallocs_total")
		}
		return sum
	}
	objectsBefore, before := objects(), used()
	send(n)
	must(t, in.WaitMessages(1000+n))
	if !c.settled {
		must(t, out.WaitSettled(1000+n))
	}
	spent := used() - before
	c.objects += (objects() - objectsBefore) / n
	must(t, in.Detach())
	must(t, out.Detach())
	return float64(spent.Microseconds()) / float64(n)
}
