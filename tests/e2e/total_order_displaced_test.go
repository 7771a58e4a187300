package e2e

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// A displacement has two streams to a topic with a plain subscriber and a shared subscription. The first has begun at the
// subscriber, and waits for a worker that does not read. The only other worker has begun the second, which waits for the first at
// the subscriber.
type displacement struct {
	*filterNet
	all, stays    *wholeCounter
	first, second *streamSender
	leaves        *wholeCounter
	full          *rawclient.Session // the session of the worker that leaves
}

// displacementPlaces names the routers of the publishers, the subscriber, the worker that leaves and the worker that stays.
var displacementPlaces = []string{"AABA", "AAAB", "AAEA", "ABFA", "AABE", "EEFE", "EBAF", "AAFB", "EFBA"}

func newDisplacement(t *testing.T, at string, timeout time.Duration, size, free int64) *displacement {
	bubble.StreamAll(t)
	o := bubble.Options{Limits: config.Limits{SessionBytes: 256 << 10}, Addresses: []config.Address{
		{Prefix: "t", Distribution: config.Topic, StallTimeout: timeout},
	}}
	m := bubble.NewMesh(t, o, "A", "B")
	m.SetRTT(20 * time.Millisecond)
	m.Line()
	m.AddEdge(o, "E").Join(m.Router("A"))
	m.AddEdge(o, "F").Join(m.Router("B"))
	m.Settle()
	n := &filterNet{Mesh: m, t: t}
	from := m.Router(at[:1])
	d := &displacement{filterNet: n, all: countWhole(n.session(m.Router(at[1:2])), "t/#", 10)}
	d.full = n.fullSession(m.Router(at[2:3]))
	d.leaves = countWhole(d.full, "$share/s/t/#", 1)
	d.stays = countWhole(n.session(m.Router(at[3:])), "$share/s/t/#", 0)
	if free > 0 {
		for _, r := range m.Routers() {
			r.LeaveFree(free)
		}
	}
	d.second = &streamSender{Sender: n.session(from).MustSender("t/b", rawclient.SenderOptions{KeepStates: true})}
	d.first = n.streamFrom("t/a", size, from)[0]
	time.Sleep(300 * time.Millisecond) // not long enough for a recall
	d.stays.AddCredit(10)
	d.second.start(file)
	time.Sleep(500 * time.Millisecond)
	if d.all.Bytes() == 0 || d.stays.Bytes() == 0 || d.all.whole.Load() > 0 {
		t.Fatalf("the subscriber has %d bytes, and the worker %d; want both streams held", d.all.Bytes(), d.stays.Bytes())
	}
	return d
}

func (d *displacement) detachWorker() {
	d.check(d.leaves.Detach())
	d.full.Shut(false)
}

// No stall timeout is needed, and nothing is lost.
func TestTotalOrder_WorkerLeavesDuringStream(t *testing.T) {
	slow.Matrix(t, 3)
	for _, at := range displacementPlaces {
		t.Run(at, sampledBubbles(func(t *testing.T) {
			d := newDisplacement(t, at, -1, file, 0)
			d.detachWorker()
			wait(5)
			wantWhole(t, 2, d.all, d.stays)
			wantAccepted(t, []*streamSender{d.first, d.second})
			d.Idle()
		}))
	}
}

// A stream that is too large to buffer is lost for the worker's subscription alone, and its sender is told.
func TestTotalOrder_WorkerLeavesDuringHugeStream(t *testing.T) {
	const timeout, size, free = 20 * time.Second, 24 << 20, 64 << 20
	slow.Matrix(t, 3)
	for _, at := range displacementPlaces {
		t.Run(at, sampledBubbles(func(t *testing.T) {
			base := buffers.InUse()
			d := newDisplacement(t, at, timeout, size, free)
			d.detachWorker()
			wait(3)
			if used := buffers.InUse() - base; used > 2*size { // without a bound, each of up to four routers would hold all of it
				t.Errorf("the routers hold %d MiB", used>>20)
			}
			wait(9)
			wantWhole(t, 2, d.all)
			wantAccepted(t, []*streamSender{d.second})
			got := outcomesOf([]*streamSender{d.first})
			if got[messaging.StateModified]+got[messaging.StateRejected] != 1 {
				t.Errorf("the outcomes of the first stream are %v, want a failure", got)
			}
			wantWhole(t, 1, d.stays)
			(&requestNet{filterNet: d.filterNet}).wantLosses(1, "")
			d.Idle()
		}))
	}
}

// The first stream may be lost with the worker's router, but the topic goes on, and the sender hears the truth.
func TestTotalOrder_WorkersRouterCrashesDuringStream(t *testing.T) {
	for _, at := range []string{"AABA", "AAEA", "AAFB", "EEFE"} {
		t.Run(at, bubbles(func(t *testing.T) {
			d := newDisplacement(t, at, -1, file, 0)
			d.Router(at[2:3]).Crash()
			wait(5)
			wantWhole(t, 2, d.all)
			wantAccepted(t, []*streamSender{d.second})
			if d.first.Result().Settled != 1 {
				t.Error("the first stream has no outcome")
			}
			wantWhole(t, 1+d.first.Result().Accepted, d.stays)
		}))
	}
}
