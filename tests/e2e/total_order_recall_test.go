package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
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

// A stream that has moved loses its new place when its worker leaves. If the only other worker has begun a later
// stream, which waits for it at a common subscriber, the stall timeout ends the cycle.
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
			wantAccepted(t, []*streamSender{second})
			wantWhole(t, 1, all, near)
			if got := outcomesOf([]*streamSender{first}); got[messaging.StateReleased] != 1 {
				t.Errorf("the outcomes of the first stream are %v, want released", got)
			}
		}))
	}
}

// strandAt starts a stream that chooses the worker's router, and then withdraws the worker's credit. The stream gets
// its number when the returned function is called.
func (n *filterNet) strandAt(worker *wholeCounter, topic string, from *bubble.Router) (_ *streamSender, number func()) {
	gate := countWhole(n.session(from), "$share/gate/"+topic, 0)
	worker.AddCredit(1)
	s := n.streamFrom(topic, file, from)[0]
	wait(3)
	worker.SetCredit(0)
	wait(1)
	return s, func() {
		gate.AddCredit(1)
		time.Sleep(200 * time.Millisecond)
	}
}
