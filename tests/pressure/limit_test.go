package pressure

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

var (
	firstMix = flag.Int("limit.first", 0, "the seed of the first random mix")
	mixes    = flag.Int("limit.mixes", 1, "random mixes for each limit and round-trip time")
)

// Routers with a memoryLimit, under random mixes of the loads of limit_loads_test.go. Their RSS stays within the limit,
// bystanders go on, and a newcomer gets in.
func TestMemoryLimit_RandomMixes(t *testing.T) {
	rig.Parallel(t)
	seed := *firstMix
	for range *mixes {
		for _, megabytes := range []int{64, 150, 500}[:sized(3, 1)] {
			for _, rtt := range []time.Duration{0, 300 * time.Millisecond}[:sized(2, 1)] {
				t.Run(fmt.Sprintf("%d MB/%v/seed %d", megabytes, rtt, seed), func(t *testing.T) { runMix(t, seed, megabytes, rtt) })
				seed++
			}
		}
	}
}

// A mix is a mesh in which the interior router M and its edge router L have the limit:
//
//	F ─ N ═ M ─ S     ═ has the round-trip time
//	    E ═ ┴ ─ L
type mix struct {
	*testing.T
	*harness.Mesh
	rng     *rand.Rand
	rtt     time.Duration
	names   int
	senders []*raw.Sender
	stalls  []func() // called when the floods are at full speed
}

var limited = []string{"M", "L"}

func startMix(t *testing.T, seed, megabytes int, rtt time.Duration) *mix {
	limit := fmt.Sprintf("memoryLimit: %dM", megabytes)
	plan := harness.Plan{
		Nodes: []harness.Node{{Name: "M", Self: limit}, {Name: "N"}, {Name: "F"}, {Name: "S"}, {Name: "E", Edge: true}, {Name: "L", Edge: true, Self: limit}},
		Trunks: []harness.Trunk{
			{From: "N", To: "M", Proxied: true}, {From: "F", To: "N"}, {From: "S", To: "M", Proxied: true},
			{From: "E", To: "M", Proxied: true}, {From: "L", To: "M"},
		},
		Entities: harness.Distribution("multicast", "multicast") + harness.Distribution("topic", "topic"),
	}
	m := harness.Prepare(t, plan)
	m.Proxy("N-M").Delay(rtt/2, rtt/2)
	m.Proxy("E-M").Delay(rtt/2, rtt/2)
	for _, n := range plan.Nodes { // afterwards, since routers are slow to believe that a path has become longer
		m.Start(n.Name)
	}
	if missing := m.WaitTrunks(); missing != "" {
		t.Fatal(missing)
	}
	return &mix{T: t, Mesh: m, rng: rand.New(rand.NewPCG(uint64(seed), 0)), rtt: rtt}
}

func runMix(t *testing.T, seed, megabytes int, rtt time.Duration) {
	m := startMix(t, seed, megabytes, rtt)
	defer func() {
		for _, name := range limited {
			if t.Failed() {
				out, _ := exec.Command(harness.Path(t), "stat", "problems", "--url", m.Router(name).URL()).CombinedOutput()
				t.Logf("%s has %d MB of buffers\n%s", name, int(m.Router(name).Metric("sluice_buffer_bytes"))/1_000_000, out)
			}
		}
	}()
	bystanders := []*bystander{m.bystander("M", "M", "balanced"), m.bystander("N", "M", "multicast"), m.bystander("E", "L", "balanced")}
	for _, b := range bystanders {
		b.before = b.rate(m)
	}
	for range 3 {
		pick(m, loads)(m)
	}
	time.Sleep(time.Second + 10*rtt)
	for _, stall := range m.stalls {
		stall()
	}
	m.awaitStandstill()
	for _, b := range bystanders {
		after := b.rate(m)
		report(t, "%s: %.0f/s before, %.0f/s after: %.0f %%", b.name, b.before, after, 100*after/b.before)
		rig.Record(t, "rate left to the bystander "+b.name, 100*after/b.before, "%")
	}
	for _, name := range limited {
		m.newcomer(name)
		peak, limit := m.Router(name).Sample().Peak, int64(megabytes)*1_000_000
		report(t, "%s: peak RSS %d MB, %d MB of buffers", name, peak/1_000_000, int(m.Router(name).Metric("sluice_buffer_bytes"))/1_000_000)
		rig.RecordMemory(t, "peak RSS of "+name, peak)
		// Only the full run has the CPU to itself, which the garbage collector needs.
		if rig.Full && peak > limit {
			t.Errorf("%s had an RSS of %s, and a limit of %s", name, mib(peak), mib(limit))
		}
	}
}

// awaitStandstill waits until no flood has had a new outcome or new credit for a while.
func (m *mix) awaitStandstill() {
	sent := func() (n int) {
		for _, s := range m.senders {
			n += s.Result().Sent
		}
		return n
	}
	for before, rounds := -1, 0; before != sent() && rounds < 15; rounds++ {
		before = sent()
		time.Sleep(time.Second + 2*m.rtt)
	}
}

// A bystander is a pair of clients with an address of their own, which keeps a hundred small messages under way.
type bystander struct {
	name   string
	out    *raw.Sender
	sent   int
	before float64
}

func (m *mix) bystander(from, to, distribution string) *bystander {
	address := m.address(distribution)
	receiver(m, session(m, m.Addr(to)), address, raw.ReceiverOptions{Credit: 1000})
	b := &bystander{name: from + "-" + to, out: sender(m, session(m, m.Addr(from)), address, raw.SenderOptions{})}
	must(m, b.out.WaitCredit(1))
	return b
}

// rate returns the median of a few samples, in messages a second. Every message must be accepted.
func (b *bystander) rate(m *mix) float64 {
	const window = 100
	var samples []float64
	message := raw.Data(make([]byte, small))
	for range sized(5, 1) {
		start, first := time.Now(), b.sent
		for ; time.Since(start) < sampleTime; b.sent += window {
			for range window {
				must(m, b.out.Send(message, false))
			}
			must(m, b.out.WaitSettled(b.sent+window))
		}
		samples = append(samples, float64(b.sent-first)/time.Since(start).Seconds())
	}
	if r := b.out.Result(); r.Accepted != b.sent {
		m.Fatalf("the bystander %s has sent %d messages: %+v", b.name, b.sent, r)
	}
	return median(samples)
}

// newcomer connects two clients, and has one send 1 MiB to the other.
func (m *mix) newcomer(at string) {
	address := m.address("balanced")
	in := receiver(m, session(m, m.Addr(at)), address, raw.ReceiverOptions{Credit: 1})
	out := sender(m, session(m, m.Addr(at)), address, raw.SenderOptions{})
	go func() { _ = out.Send(raw.Data(make([]byte, 1<<20)), false) }() // which has no timeout
	must(m, in.WaitMessages(1))
}

func (m *mix) address(distribution string) string {
	m.names++
	return fmt.Sprintf("%s/%d", distribution, m.names)
}

func pick[T any](m *mix, from []T) T { return from[m.rng.IntN(len(from))] }
