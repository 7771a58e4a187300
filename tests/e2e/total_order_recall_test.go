package e2e

import (
	"testing"
	"testing/synctest"
	"time"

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
