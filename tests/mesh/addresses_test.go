package mesh

import (
	"fmt"
	"sync/atomic"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// perSession is how many links the tests here open on one session.
const perSession = 10_000

// many attaches n receivers at a router, each to an address of its own and with credit
// for one message. It counts what comes, and returns the addresses.
func many(t *testing.T, addr string, n int, o func(i int) (address string, o raw.ReceiverOptions)) (came *atomic.Int64, addresses []string) {
	t.Helper()
	came = new(atomic.Int64)
	c := dial(t, addr, raw.Options{})
	all := make([]*raw.Receiver, 0, n)
	var s *raw.Session
	for i := range n {
		if i%perSession == 0 {
			s = c.MustSession()
		}
		address, o := o(i)
		o.Name, o.Async = fmt.Sprint(i), true
		o.Frame = func(*raw.Frame) { came.Add(1) }
		all = append(all, receiver(t, s, address, o))
	}
	for _, r := range all {
		must(t, r.Await())
		r.AddCredit(1)
		addresses = append(addresses, r.Address())
	}
	return came, addresses
}

// oneEach sends a message to each address over one link.
func oneEach(t *testing.T, addr string, addresses []string, came *atomic.Int64) {
	t.Helper()
	out := sender(t, session(t, addr), "", raw.SenderOptions{})
	for i, to := range addresses {
		must(t, out.WaitCredit(1))
		must(t, out.Send(raw.Numbered(raw.To(to), small, uint64(i)), false))
	}
	if !harness.Eventually(harness.Patience, func() bool { return came.Load() == int64(len(addresses)) }) {
		t.Fatalf("%d of %d messages came", came.Load(), len(addresses))
	}
	must(t, out.WaitSettled(len(addresses)))
}

// remembered are the bytes of what a router knows, but for the links themselves.
func remembered(m *harness.Mesh, name string) float64 {
	r := m.Router(name)
	r.Collect()
	all := r.Metrics()
	return all[`sluice_memory_bytes{part="objects"}`] + all[`sluice_memory_bytes{part="addresses"}`]
}

func profiled(p harness.Plan) harness.Plan {
	p.Options = append(p.Options, harness.Profiled())
	return p
}

// An address that routers share costs each of them at most 3 KiB, and 1.5 KiB
// more for a while after a message.
func TestCredit_ManyAddresses(t *testing.T) {
	rig.Parallel(t)
	n := sized(100_000, 20_000)
	m := start(t, profiled(harness.Line(3)))
	known(t, m, "A", "C")
	before := map[string]float64{}
	for _, name := range m.Names() {
		before[name] = remembered(m, name)
	}
	check := func(when string, most float64) {
		t.Helper()
		for _, name := range m.Names() {
			each := (remembered(m, name) - before[name]) / float64(n)
			report(t, "%d addresses, %s: %.0f bytes each at %s", n, when, each, name)
			if each > most {
				t.Errorf("%.0f bytes for each address at %s, %s; want %.0f at most", each, name, when, most)
			}
		}
	}
	came, addresses := many(t, m.Addr("C"), n, func(i int) (string, raw.ReceiverOptions) {
		return fmt.Sprint("many/", i), raw.ReceiverOptions{}
	})
	known(t, m, "A", "C")
	check("with a receiver each", 3200)
	oneEach(t, m.Addr("A"), addresses, came)
	check("after a message to each", 4608)
}

// Single replies to clients at other routers cost no word about credit.
func TestCredit_SingleReplies(t *testing.T) {
	rig.Parallel(t)
	n := sized(100_000, 20_000)
	m := start(t, harness.Line(3))
	known(t, m, "A", "C")
	came, addresses := many(t, m.Addr("C"), n, func(int) (string, raw.ReceiverOptions) {
		return "", raw.ReceiverOptions{Dynamic: true}
	})
	said := func() float64 { return m.Router("A").Metric(`sluice_mesh_credit_messages_total{direction="out"}`) }
	before := said()
	oneEach(t, m.Addr("A"), addresses, came)
	if s := said() - before; s > 0 {
		t.Errorf("%.0f messages about credit for %d single replies", s, n)
	}
}
