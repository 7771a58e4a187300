package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A later stream is not recalled for the worker that an earlier one may have to come back to.
func TestTotalOrder_RecallDoesNotOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const share = "$share/s/t/#"
		n := newFanOutNet(t, "edges")
		a, b := n.Router("A"), n.Router("B")
		all, near, edge := countWhole(n.session(a), "t/#", 10), countWhole(n.session(a), share, 0), countWhole(n.session(n.first), share, 0)
		busy, slow := countWhole(n.session(b), share, 0), countWhole(n.fullSession(b), share, 0)
		first, numberFirst := n.strandAt(near, "t/big/1", a)
		second, numberSecond := n.strandAt(busy, "t/big/2", a)
		third, numberThird := n.strandAt(edge, "t/big/3", a)
		numberFirst()
		numberSecond()
		busy.AddCredit(1) // begins the second, so B has no place in the order for the first
		wait(1)
		slow.AddCredit(1)
		wait(5) // the first has moved to B, and keeps its place at A
		numberThird()
		near.AddCredit(10)
		wait(10)
		n.check(slow.Detach())
		wait(40)
		wantAccepted(t, []*streamSender{first, second, third})
		wantWhole(t, 3, all)
	})
}

// A stream that has moved loses its new place when its worker leaves. The only other worker has begun a later
// stream, which waits for it at a common subscriber. Both still arrive.
func TestTotalOrder_MovedStreamComesBack(t *testing.T) {
	for _, other := range []string{"B", "E"} {
		t.Run(other, bubbles(func(t *testing.T) {
			n := newFanOutNet(t, "edges")
			a := n.Router("A")
			all, near := countWhole(n.session(a), "t/#", 10), countWhole(n.session(a), "$share/s/t/#", 0)
			slow := countWhole(n.fullSession(n.Router(other)), "$share/s/t/#", 0)
			first, numberFirst := n.strandAt(near, "t/a", a)
			second, numberSecond := n.strandAt(near, "t/b", a)
			numberFirst()
			slow.AddCredit(1)
			wait(5)
			near.AddCredit(10)
			numberSecond()
			wait(5)
			if near.Bytes() == 0 || all.whole.Load() > 0 {
				t.Fatalf("the near worker has %d bytes, and the subscriber %d messages; want both streams held", near.Bytes(), all.whole.Load())
			}
			n.check(slow.Detach())
			time.Sleep(3 * fanOutStallTimeout)
			wantAccepted(t, []*streamSender{first, second})
			wantWhole(t, 2, all, near)
		}))
	}
}

// strandAt starts a stream that chooses the worker's router, and then withdraws the worker's credit. The stream gets
// its number when the returned function is called.
func (n *filterNet) strandAt(worker *wholeCounter, topic string, from *bubble.Router) (_ *streamSender, number func()) {
	return n.strandThrough(topic, worker, topic, from)
}

// strandThrough is strandAt for a stream that reaches the topic through the target.
func (n *filterNet) strandThrough(target string, worker *wholeCounter, topic string, from *bubble.Router) (_ *streamSender, number func()) {
	gate := countWhole(n.session(from), "$share/gate/"+topic, 0)
	worker.AddCredit(1)
	s := n.streamFrom(target, file, from)[0]
	wait(3)
	worker.SetCredit(0)
	wait(1)
	return s, func() {
		gate.AddCredit(1)
		time.Sleep(200 * time.Millisecond)
	}
}

const recallStreams = 5

// newRecallNet returns the line E-A-M-B-F, whose ends are edge routers, and the link between its interior routers.
// No stall timeout hides a deadlock. M has exchanges that copy x/N to the topic t/N and the closest address near.
func newRecallNet(t *testing.T) (*filterNet, *bubble.Link) {
	bubble.StreamAll(t)
	o := bubble.Options{
		Limits: config.Limits{SessionBytes: 256 << 10},
		Addresses: []config.Address{
			{Prefix: "t", Distribution: config.Topic, StallTimeout: -1},
			{Prefix: "x", Distribution: config.Balanced, StallTimeout: -1},
			{Prefix: "near", Distribution: config.Closest, StallTimeout: -1},
		},
	}
	middle := o
	for i := range recallStreams {
		x := fmt.Sprint("x/", i)
		middle.Exchanges = append(middle.Exchanges, config.Exchange{Name: x, Address: x})
		for _, to := range []string{fmt.Sprint("t/", i), "near"} {
			middle.Bindings = append(middle.Bindings, config.Binding{Exchange: x, Key: "#", NextHop: to})
		}
	}
	m, link := bubble.NewMesh(t, o, "A"), &bubble.Link{RTT: 20 * time.Millisecond}
	m.Add(middle, "M")
	m.Add(o, "B")
	m.SetLink(link)
	m.Line()
	n := &filterNet{m, t, m.AddEdge(o, "E"), m.AddEdge(o, "F")}
	n.first.Join(m.Router("A"))
	n.last.Join(m.Router("B"))
	m.Settle()
	return n, link
}

// While a stream is on its way back, a later one takes the worker for which it was recalled. Its first worker must
// not begin a later one too.
func TestTotalOrder_RecalledStreamKeepsRemotePlace(t *testing.T) {
	slow.UnderRace(t)
	for _, from := range []string{"M", "B", "F"} {
		t.Run(from, bubbles(func(t *testing.T) {
			n, link := newRecallNet(t)
			a := n.Router("A")
			all, near := countWhole(n.session(a), "t/#", 10), countWhole(n.session(a), "$share/s/t/#", 0)
			far := countWhole(n.session(n.Router(from)), "$share/s/t/#", 0)
			first, numberFirst := n.strandAt(far, "t/a", a)
			second, numberSecond := n.strandAt(near, "t/b", a)
			third, numberThird := n.strandAt(far, "t/c", a)
			numberFirst()
			wait(3)
			link.Stall(1500 * time.Millisecond)
			near.AddCredit(10)
			time.Sleep(1200 * time.Millisecond)
			numberSecond()
			wait(1)
			numberThird()
			far.AddCredit(10)
			wait(20)
			wantAccepted(t, []*streamSender{first, second, third})
			wantWhole(t, 3, all)
			n.Idle()
		}))
	}
}

// At a closest address, a stranded stream moves only to an equally near worker.
func TestTotalOrder_RecallAtClosestAddress(t *testing.T) {
	slow.UnderRace(t)
	for _, c := range []struct {
		from, to string
		moved    int
	}{{"A", "B", 1}, {"E", "F", 1}, {"A", "E", 1}, {"M", "B", 0}} {
		t.Run(c.from+c.to, bubbles(func(t *testing.T) {
			n, _ := newRecallNet(t)
			paused, free := countWhole(n.session(n.Router(c.from)), "near", 0), countWhole(n.session(n.Router(c.to)), "near", 0)
			s, number := n.strandThrough("x/0", paused, "t/0", n.Router("M"))
			number()
			free.AddCredit(10)
			wait(10)
			wantWhole(t, c.moved, free)
			paused.AddCredit(10)
			wait(10)
			wantWhole(t, 1-c.moved, paused)
			wantAccepted(t, []*streamSender{s})
			n.Idle()
		}))
	}
}

// A nearer worker has attached since, and begun a later stream. A recalled stream could go nowhere else.
func TestTotalOrder_NoRecallPastNearerWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := newRecallNet(t)
		m := n.Router("M")
		all, paused := countWhole(n.session(m), "t/#", 10), countWhole(n.session(n.Router("A")), "near", 0)
		_, number := n.strandThrough("x/0", paused, "t/0", m)
		number()
		countWhole(n.session(m), "near", 10)
		n.streamFrom("x/1", file, m)
		wait(5)
		countWhole(n.session(n.first), "near", 10)
		wait(10)
		paused.AddCredit(10)
		wait(10)
		wantWhole(t, 2, all)
		n.Idle()
	})
}

var recallSeeds = flag.Uint64("recall.seeds", 6, "number of seeds of TestTotalOrder_RandomRecalls")

// Workers give and withdraw credit at random, so that numbered streams move between routers. All streams arrive.
func TestTotalOrder_RandomRecalls(t *testing.T) {
	slow.Matrix(t, 3)
	for seed := range *recallSeeds {
		t.Run(fmt.Sprint("Seed", seed), sampledBubbles(func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			n, link := newRecallNet(t)
			anywhere := func() *bubble.Router { return n.Router(string("EAMBF"[rng.IntN(5)])) }
			all := countWhole(n.session(anywhere()), "t/#", 10)
			source, prefix := "$share/s/t/#", "t/"
			if seed%2 == 1 {
				source, prefix = "near", "x/"
			}
			workers := make([]*wholeCounter, 2+rng.IntN(2))
			for i := range workers {
				workers[i] = countWhole(n.session(anywhere()), source, 0)
			}
			anyWorker := func() *wholeCounter { return workers[rng.IntN(len(workers))] }
			var senders []*streamSender
			var events []func()
			for i := range recallStreams {
				s, number := n.strandThrough(fmt.Sprint(prefix, i), anyWorker(), fmt.Sprint("t/", i), anywhere())
				senders = append(senders, s)
				events = append(events, number,
					func() { link.Stall(time.Duration(rng.IntN(1500)) * time.Millisecond) },
					func() {
						w := anyWorker()
						w.AddCredit(5)
						time.Sleep(time.Duration(20<<rng.IntN(7)) * time.Millisecond)
						synctest.Wait() // the client would take a transfer that crosses its flow for an error
						w.SetCredit(0)
						synctest.Wait()
					})
			}
			for _, i := range rng.Perm(len(events)) {
				events[i]()
				time.Sleep([]time.Duration{0, 30, 1200, 3000}[rng.IntN(4)] * time.Millisecond)
			}
			for _, w := range workers {
				w.AddCredit(10)
			}
			timeUntil(t, all, len(senders))
			wait(10)
			wantAccepted(t, senders)
			worked := 0
			for _, w := range workers {
				worked += int(w.whole.Load())
			}
			if worked != len(senders) {
				t.Errorf("the workers have %d messages, want %d", worked, len(senders))
			}
			n.Idle()
		}))
	}
}
