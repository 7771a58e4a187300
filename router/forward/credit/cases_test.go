package credit

import (
	"math/rand/v2"
	"testing"
)

var (
	line     = [][2]int{{0, 1}, {1, 2}}
	triangle = [][2]int{{0, 1}, {1, 2}, {0, 2}}
	ring     = [][2]int{{0, 1}, {1, 2}, {2, 3}, {3, 0}}
)

// A scenario is a mesh with senders and receivers, with links of these delays.
type scenario struct {
	edges     [][2]int
	senders   []*sender
	receivers []*receiver
}

func (c scenario) start(delay int64) *network {
	n := 0
	for _, e := range c.edges {
		n = max(n, e[0]+1, e[1]+1)
	}
	s := newNetwork(n, c.edges, delay, 1)
	for _, x := range c.receivers {
		s.addReceiver(x)
	}
	for _, x := range c.senders {
		s.addSender(x)
	}
	return s
}

const (
	near = ms / 10 // the delay of a link in one building
	far  = 20 * ms // and between continents
)

// within checks that got is from least to most.
func within(t *testing.T, what string, got, least, most int) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: %d, want %d to %d", what, got, least, most)
	}
}

// Two workers at two routers share work as two at one router do.
func TestWorkersShareWork(t *testing.T) {
	for delay, least := range map[int64]int{near: 500, far: 490} {
		a, c := &receiver{credit: 1, service: 10 * ms}, &receiver{at: 2, credit: 1, service: 10 * ms}
		s := scenario{line, []*sender{{window: 500, jobs: 500}}, []*receiver{a, c}}.start(delay)
		s.run(2600 * ms)
		within(t, "jobs done", s.done, least, 500)
		within(t, "jobs of the far worker", c.done, 230, 260)
	}
}

// A worker that stops keeps what it has asked for, and nobody else from working.
func TestStoppedWorkerKeepsOneJob(t *testing.T) {
	for _, delay := range []int64{near, far} {
		a, c := &receiver{credit: 1, service: 10 * ms}, &receiver{at: 2, credit: 1, service: 10 * ms, stopAfter: 20}
		s := scenario{line, []*sender{{window: 500, jobs: 500}}, []*receiver{a, c}}.start(delay)
		s.run(5000 * ms)
		within(t, "jobs done", s.done, 499, 499)
		within(t, "jobs held at its router", s.held, 0, 20)
	}
}

// Senders at three routers have a third each of a worker that is busy all the time.
func TestSendersTakeTurns(t *testing.T) {
	for _, delay := range []int64{near, far} {
		senders := []*sender{{at: 2, window: 250}, {window: 250}, {at: 1, window: 250}}
		s := scenario{line, senders, []*receiver{{at: 2, credit: 1, service: ms}}}.start(delay)
		s.run(3000 * ms)
		for _, x := range senders {
			within(t, "messages of a sender", x.done, 900, 1100)
		}
	}
}

// A router with ten senders gets no more than one with one.
func TestRoutersTakeTurns(t *testing.T) {
	one := &sender{window: 250}
	senders := []*sender{one}
	for range 10 {
		senders = append(senders, &sender{at: 2, window: 250})
	}
	s := scenario{line, senders, []*receiver{{at: 2, credit: 1, service: ms}}}.start(near)
	s.run(3000 * ms)
	within(t, "messages of the single sender", one.done, 1350, 1650)
}

// An urgent message waits for one other, wherever it comes from.
func TestUrgentMessagesGoFirst(t *testing.T) {
	urgent := &sender{window: 50, every: 10 * ms, priority: 9}
	s := scenario{line, []*sender{{at: 2, window: 250}, urgent}, []*receiver{{at: 2, credit: 1, service: ms}}}.start(near)
	s.run(3000 * ms)
	within(t, "urgent messages done", urgent.done, 299, 300)
	within(t, "longest wait in microseconds", int(urgent.worst/1000), 0, 2300)
}

// A far receiver is kept busy: what it takes within a trip is on its way.
func TestFarReceiverIsBusy(t *testing.T) {
	for _, c := range []struct {
		delay, service int64
		credit, least  int
	}{
		{near, ms, 1, 990}, {far, ms, 1, 900}, {near, ms / 20, 10, 19_800},
	} {
		s := scenario{line, []*sender{{window: 1000}}, []*receiver{{at: 2, credit: c.credit, service: c.service}}}.start(c.delay)
		s.run(1000 * ms)
		before := s.done
		s.run(2000 * ms)
		within(t, "messages in the second second", s.done-before, c.least, 20_001)
	}
}

// In a ring nobody waits much longer than at one router, and little is held away
// from home.
func TestRing(t *testing.T) {
	senders := []*sender{{window: 250}, {at: 1, window: 250}}
	s := scenario{ring, senders, []*receiver{
		{at: 2, credit: 1, service: 2 * ms}, {at: 3, credit: 1, service: 50 * ms}, {at: 2, credit: 10, service: 20 * ms}, {at: 3, credit: 10, service: 5 * ms},
	}}.start(far)
	s.run(5000 * ms)
	within(t, "most messages held", s.held, 0, 100)
	for _, x := range senders {
		within(t, "messages of a sender", x.done, 1700, 2000)
		within(t, "longest wait in ms", int(x.worst/ms), 0, 960)
	}
}

// What a frozen router was granted does not keep the others from working.
func TestFrozenRouterHoldsNobodyUp(t *testing.T) {
	other := &sender{at: 1, window: 300, jobs: 300}
	s := scenario{triangle, []*sender{{window: 300}, other}, []*receiver{{at: 2, credit: 10, service: 5 * ms}}}.start(near)
	s.frozen = map[int][2]int64{0: {100 * ms, 5000 * ms}}
	s.run(2000 * ms)
	within(t, "jobs of the other router", other.done, 300, 300)
}

// Credit that is lost with its records, or forgotten on one side, comes back soon.
func TestForgottenLedgers(t *testing.T) {
	for seed := range uint64(10) {
		senders := []*sender{{window: 20}, {at: 1, window: 20}}
		s := scenario{triangle, senders, []*receiver{{at: 2, credit: 2, service: 2 * ms}, {credit: 1, service: 10 * ms}}}.start(near)
		s.rand = rand.New(rand.NewPCG(seed, 3))
		s.lost = 10
		for i := range int64(100) {
			s.run(100 * ms * (i + 1))
			r := s.nodes[s.rand.IntN(3)]
			p := s.rand.IntN(3)
			switch {
			case p == r.id:
			case s.rand.IntN(2) == 0:
				r.supply.Gone(r.routers[p])
			case r.known[p]:
				old := r.ledgers[p]
				r.demand.Remove(s.now, old, false)
				r.ledgers[p] = r.demand.Add(s.now, r.routers[p], 1, &r.under[p])
				r.match()
			}
		}
		for _, x := range senders {
			within(t, "longest wait in ms", int(x.worst/ms), 0, 1000)
		}
		within(t, "messages done", s.done, 5000, 6000)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}
