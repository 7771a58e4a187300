package e2e

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// file is the size of a message that no router gathers, and that no buffers on the way take whole.
const file = 6 << 20

// sampledBubbles is bubbles for the cells of a slow.Matrix.
func sampledBubbles(f func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) {
		slow.Cell(t)
		synctest.Test(t, f)
	}
}

// newLongNet returns a line of routers with the default limits, whose ends are connected like l.
func newLongNet(t *testing.T, l *bubble.Link, ids ...string) *filterNet {
	o := topicOptions
	o.Limits = config.Default("test").Listeners[0].Limits
	o.Limits.IdleTimeout = 0
	m := bubble.NewMesh(t, o, ids...)
	m.SetLink(l)
	m.Line()
	return &filterNet{m, t, m.Router(ids[0]), m.Router(ids[len(ids)-1])}
}

// timeUntil is how long it takes until a receiver has n messages.
func timeUntil(t *testing.T, in *wholeCounter, n int) time.Duration {
	t.Helper()
	start := time.Now()
	for int(in.whole.Load()) < n {
		if time.Sleep(5 * time.Millisecond); time.Since(start) > time.Minute {
			t.Fatalf("%s has %d messages after a minute, want %d", in.Address(), in.whole.Load(), n)
		}
	}
	return time.Since(start)
}

// A receiver that stops in the middle of a message holds that message, and nothing else.
func TestTotalOrder_ReceiverStops(t *testing.T) {
	slow.Matrix(t, 3)
	for _, shape := range []string{"three", "edges"} {
		t.Run(shape, sampledBubbles(func(t *testing.T) {
			n, base := newFanOutNet(t, shape), buffers.InUse()
			nc, err := n.last.DialConn(config.RoleNormal, 0)
			n.check(err)
			c, err := rawclient.Client(nc, rawclient.Options{Container: "slow", MaxFrame: 16384, Window: 8})
			n.check(err)
			t.Cleanup(c.Abort)
			stopped := c.MustSession()
			near, slow := countWhole(n.session(n.first), "all", 10), countWhole(stopped, "all", 10)
			others := []*wholeCounter{countWhole(n.session(n.first), "t/*", 10), countWhole(n.session(n.last), "t/#", 10)}
			stopped.Shut(true)
			senders := n.streamFrom("all", 4*file, n.first, n.last)
			wait(60)
			if used := buffers.InUse() - base; slow.Bytes() == 0 || used > 12<<20 {
				t.Errorf("the receiver has stopped after %d bytes, and the routers hold %d KiB", slow.Bytes(), used>>10)
			}
			crossing := n.streamFrom("t/a", file, n.first, n.last)
			wait(2)
			wantAccepted(t, crossing)
			wantWhole(t, 2, others...)
			stopped.Shut(false)
			wait(10)
			wantAccepted(t, senders)
			wantWhole(t, 2, near, slow)
			n.Idle()
		}))
	}
}

// A stream that waits for a worker of one subscription is in nobody's way at the others.
func TestTotalOrder_UnplacedStreamDelaysNobody(t *testing.T) {
	slow.Matrix(t, 3)
	for _, shape := range []string{"two", "edges"} {
		t.Run(shape, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, shape)
			busy := countWhole(n.session(n.last), "$share/busy/t/a", 0)
			others := []*wholeCounter{
				countWhole(n.session(n.first), "t/*", 10), countWhole(n.session(n.last), "t/#", 10), countWhole(n.session(n.last), "$share/s/t/*", 1),
			}
			waiting := n.streamFrom("t/a", file, n.first)
			wait(30)
			passing := n.streamFrom("t/b", file, n.first)
			wait(2)
			wantAccepted(t, passing)
			wantWhole(t, 1, others...)
			busy.AddCredit(1)
			others[2].AddCredit(1)
			wait(3)
			wantAccepted(t, waiting)
			wantWhole(t, 2, others...)
			n.Idle()
		}))
	}
}

// A neighbour that freezes in the second round blocks later streams for the stall timeout at most.
func TestTotalOrder_FrozenNeighbour(t *testing.T) {
	slow.UnderRace(t)
	bubble.StreamAll(t)
	const rtt, timeout = 200 * time.Millisecond, 8 * time.Second
	for _, root := range []string{"M", "B"} {
		blocked := 0
		for after := rtt; after <= 3*rtt; after += rtt / 2 {
			t.Run(fmt.Sprint("root ", root, "/after ", after), bubbles(func(t *testing.T) {
				o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic, StallTimeout: timeout}}}
				m, link := bubble.NewMesh(t, o, "A", "M", "B"), &bubble.Link{RTT: rtt}
				m.Join("A", "M", 1)
				m.SetLink(link)
				m.Join("M", "B", 1)
				m.Settle()
				n := &filterNet{m, t, m.Router("A"), m.Router("B")}
				in := countWhole(n.session(n.first), "t/*", 10)
				countWhole(n.session(n.first), "t/b", 10)
				countWhole(n.session(n.last), "t/a", 10)
				n.streamFrom("t/a", file, m.Router(root))
				time.Sleep(after - rtt/4)
				link.Stall(30 * time.Second)
				n.streamFrom("t/b", file, n.first)
				if in.Bytes() > 0 {
					return // the first stream has its number, and waits for a slow receiver
				}
				took := timeUntil(t, in, 1) + time.Second
				if took > timeout+time.Second/2 {
					t.Errorf("the second stream has arrived %v after the freeze", took)
				}
				if took > timeout/2 {
					blocked++
				}
			}))
		}
		if blocked == 0 {
			t.Errorf("root %s: no freeze has hit the second round", root)
		}
	}
}

// A message that is gathered takes no longer to several receivers than to one.
func TestTotalOrder_NoRoundTripUpToTheLimit(t *testing.T) {
	bubble.StreamAll(t)
	const rtt = 300 * time.Millisecond
	took := map[int]time.Duration{}
	for _, receivers := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			n := newLongNet(t, &bubble.Link{RTT: rtt}, "A", "B")
			far := countWhole(n.session(n.last), "all", 100)
			if receivers == 2 {
				countWhole(n.session(n.first), "all", 100)
			}
			wait(2)
			out := n.sender("all")
			for i := range 4 {
				go sendFiles(out, 1, 1<<20)
				took[receivers] += timeUntil(t, far, i+1)
				wait(1)
			}
		})
	}
	if took[2] > took[1]+rtt/4 {
		t.Errorf("the messages take %v to two receivers, and %v to one", took[2], took[1])
	}
}

func sendFiles(out *rawclient.Sender, n int, size int64) {
	for i := 0; i < n && out.Stream(size, new(streamSender), false) == nil; i++ {
	}
}

// The limit of gathering grows, so that the two rounds leave no long link idle.
func TestTotalOrder_FillsLongLink(t *testing.T) {
	bubble.StreamAll(t)
	const bandwidth = 100_000_000
	for _, c := range []struct {
		size    int64
		seconds int
		ids     []string
	}{{3 << 20, 3, []string{"A", "B"}}, {50 << 20, 9, []string{"A", "B"}}, {3 << 20, 3, []string{"A", "M", "B"}}} {
		t.Run(fmt.Sprint(c.size>>20, " MiB/", c.ids), func(t *testing.T) {
			slow.Bulk(t)
			synctest.Test(t, func(t *testing.T) {
				n := newLongNet(t, &bubble.Link{RTT: 300 * time.Millisecond / time.Duration(len(c.ids)-1), Bandwidth: bandwidth}, c.ids...)
				var far *wholeCounter
				for _, id := range c.ids {
					far = countWhole(n.session(n.Router(id)), "all", 1000)
				}
				wait(2)
				out := n.sender("all")
				var stop atomic.Bool
				go func() {
					for !stop.Load() {
						sendFiles(out, 1, c.size)
					}
				}()
				wait(7)
				before := far.Bytes()
				wait(c.seconds)
				percent := (far.Bytes() - before) * 8 * 100 / int64(c.seconds) / bandwidth
				if t.Logf("the link is %d%% full", percent); percent < 85 {
					t.Fail()
				}
				stop.Store(true)
				wait(30)
				if used := n.WindowPoolsUsed(); used > 1<<20 { // idle stream links keep a little
					t.Errorf("an idle sender keeps %d KiB of the window pool", used>>10)
				}
			})
		})
	}
}

// A numbered stream does not wait for a busy worker while one at another router is free.
func TestTotalOrder_StrandedStreamMoves(t *testing.T) {
	slow.Matrix(t, 3)
	slow.UnderRace(t)
	for _, c := range []struct{ shape, busy, free string }{
		{"three", "A", "B"}, {"three", "B", "A"}, {"three", "B", "M"}, {"three", "M", "B"},
		{"edges", "F", "E"}, {"edges", "E", "B"}, {"edges", "F", "B"}, {"edges", "A", "E"}, {"edges", "B", "F"},
	} {
		for _, size := range []int64{file, 1400 << 10} { // the smaller one becomes complete at its first router
			t.Run(fmt.Sprint(c, size), sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, c.shape)
				gate := countWhole(n.session(n.last), "$share/gate/t/big", 0)
				busy, free := countWhole(n.session(n.Router(c.busy)), "$share/s/t/*", 1), countWhole(n.session(n.Router(c.free)), "$share/s/t/*", 0)
				senders := n.streamFrom("t/big", size, n.first)
				wait(3) // it has chosen its router, and waits for the gate
				senders = append(senders, n.streamFrom("t/b", 100, n.first)...)
				wait(2)
				wantWhole(t, 1, busy)
				gate.AddCredit(1)
				wait(30)
				free.AddCredit(1)
				wait(3)
				wantAccepted(t, senders)
				wantWhole(t, 1, gate, busy, free)
				wait(5)
				n.Idle()
			}))
		}
	}
}

// A stream that has moved has a place in the order again, so it may wait for its new worker without limit.
func TestTotalOrder_MovedStreamWaitsForSlowWorker(t *testing.T) {
	slow.Matrix(t, 3)
	for _, c := range []struct{ shape, busy, slow string }{
		{"three", "A", "B"}, {"three", "B", "A"}, {"three", "B", "M"}, {"three", "M", "B"},
		{"edges", "F", "E"}, {"edges", "E", "B"}, {"edges", "A", "F"}, {"edges", "B", "F"},
	} {
		t.Run(fmt.Sprint(c), sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, c.shape)
			gate := countWhole(n.session(n.last), "$share/gate/t/a", 0)
			closed := n.fullSession(n.Router(c.slow))
			busy, slow := countWhole(n.session(n.Router(c.busy)), "$share/s/t/*", 1), countWhole(closed, "$share/s/t/*", 0)
			senders := n.streamFrom("t/a", file, n.first)
			wait(3)
			senders = append(senders, n.streamFrom("t/b", 100, n.first)...)
			wait(2)
			gate.AddCredit(1)
			wait(10)
			slow.AddCredit(1)
			wait(15)
			closed.Shut(false)
			wait(10)
			wantAccepted(t, senders)
			wantWhole(t, 1, gate, busy, slow)
		}))
	}
}

// fullSession returns a session whose window stays full until Shut(false).
func (n *filterNet) fullSession(r *bubble.Router) *rawclient.Session {
	const window, maxFrame = 4, 1 << 16
	nc, err := r.DialConn(config.RoleNormal, 0)
	n.check(err)
	c, err := rawclient.Client(nc, rawclient.Options{Container: "client", MaxFrame: maxFrame, Window: window})
	n.check(err)
	n.t.Cleanup(c.Abort)
	s := c.MustSession()
	s.Shut(true)
	countWhole(s, "filler", 1)
	n.streamFrom("filler", 2*window*maxFrame, r)
	return s
}

// Streams that start together go to different workers, though neither uses credit before its number.
func TestTotalOrder_StreamsSpreadOverWorkers(t *testing.T) {
	slow.Matrix(t, 3)
	for _, shape := range []string{"three", "edges"} {
		t.Run(shape, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, shape)
			near, far := countWhole(n.session(n.first), "$share/s/t/a", 1), countWhole(n.session(n.last), "$share/s/t/a", 1)
			all := countWhole(n.session(n.last), "t/*", 10)
			senders := n.streamFrom("t/a", 2<<20, n.first, n.first)
			wait(1)
			if shape == "edges" {
				wait(1) // an edge router learns of other workers only with its first job, so the second stream has to be recalled
			}
			wantAccepted(t, senders)
			wantWhole(t, 1, near, far)
			wantWhole(t, 2, all)
		}))
	}
}

// A stream goes to a worker elsewhere when the last one at its router leaves, before or after its number.
func TestTotalOrder_LastWorkerLeaves(t *testing.T) {
	slow.Matrix(t, 3)
	for _, leaves := range []string{"A", "B"} {
		for _, numbered := range []bool{false, true} {
			t.Run(fmt.Sprint(leaves, "/numbered=", numbered), sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, "three")
				gate := countWhole(n.session(n.last), "$share/gate/t/a", 0)
				leaving, staying := countWhole(n.session(n.Router(leaves)), "$share/s/t/a", 1), countWhole(n.session(n.Router("M")), "$share/s/t/a", 0)
				senders := n.streamFrom("t/a", file, n.first)
				wait(2)
				leaving.SetCredit(0)
				if numbered {
					gate.AddCredit(1)
				}
				wait(1)
				n.check(leaving.Detach())
				gate.AddCredit(1)
				staying.AddCredit(1)
				wait(3)
				wantAccepted(t, senders)
				wantWhole(t, 1, gate, staying)
				wait(5)
				n.Idle()
			}))
		}
	}
}

// A stream that reaches an address twice does not wait for itself.
func TestTotalOrder_ReachesAddressTwice(t *testing.T) {
	slow.Matrix(t, 3)
	bubble.StreamAll(t)
	for _, exchanges := range [][]string{{"A"}, {"A", "B"}} {
		t.Run(fmt.Sprint(exchanges), sampledBubbles(func(t *testing.T) {
			plain, o := topicOptions, topicOptions
			o.Exchanges = []config.Exchange{{Name: "x", Address: "all/x"}}
			o.Bindings = []config.Binding{{Exchange: "x", Key: "#", NextHop: "t/a"}, {Exchange: "x", Key: "#", NextHop: "t/b"}}
			m := bubble.NewMesh(t, o, "A")
			if len(exchanges) == 2 {
				m.Add(o, "B")
			} else {
				m.Add(plain, "B")
			}
			m.Join("A", "B", 1)
			m.Settle()
			n := &filterNet{m, t, m.Router("A"), m.Router("B")}
			near, far := countWhole(n.session(n.first), "t/*", 10), countWhole(n.session(n.last), "$share/s/t/*", 10)
			senders := n.streamFrom("all/x", 4*file, n.first)
			wait(3)
			if got := outcomesOf(senders); got[messaging.StateAccepted] != 1 {
				t.Fatalf("the outcomes are %v", got)
			}
			wantWhole(t, 1, near, far)
			n.Idle()
		}))
	}
}

// The credit for which a stream is recalled does not go to a message that comes meanwhile.
func TestTotalOrder_RecallKeepsItsCredit(t *testing.T) {
	slow.Matrix(t, 3)
	for _, ms := range []time.Duration{485, 505, 515, 535} { // around the sweep that recalls it
		t.Run(fmt.Sprint(ms*time.Millisecond), sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, "three")
			gate := countWhole(n.session(n.last), "$share/gate/t/a", 0)
			busy, free := countWhole(n.session(n.last), "$share/s/t/*", 1), countWhole(n.session(n.first), "$share/s/t/*", 0)
			small := &streamSender{Sender: n.session(n.first).MustSender("t/b", rawclient.SenderOptions{})}
			senders := n.streamFrom("t/a", file, n.first)
			wait(3)
			n.streamFrom("t/b", 100, n.first)
			wait(2)
			gate.AddCredit(1)
			wait(10)
			free.AddCredit(1)
			time.Sleep(ms * time.Millisecond)
			small.start(100)
			wait(10)
			busy.AddCredit(5)
			wait(3)
			wantAccepted(t, senders)
			wantWhole(t, 1, gate, free)
		}))
	}
}

// A stream may be recalled for a worker that has just begun a later one, and that waits for it at a common
// subscriber. Its first worker must not begin a later one too, or it would have none left.
func TestTotalOrder_RecalledStreamKeepsItsPlace(t *testing.T) {
	slow.Matrix(t, 3)
	for _, other := range []string{"B", "E"} {
		t.Run(other, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, "edges")
			a := n.Router("A")
			gate, all := countWhole(n.session(a), "$share/gate/t/big", 0), countWhole(n.session(a), "t/#", 10)
			near, far := countWhole(n.session(a), "$share/s/t/#", 1), countWhole(n.session(n.Router(other)), "$share/s/t/#", 0)
			second := &streamSender{Sender: n.session(a).MustSender("t/big/x", rawclient.SenderOptions{KeepStates: true})}
			third := &streamSender{Sender: n.session(a).MustSender("t/big/x", rawclient.SenderOptions{KeepStates: true})}
			senders := n.streamFrom("t/big", file, a)
			wait(3) // it has chosen the near worker, and waits for the gate
			n.streamFrom("t/b", 100, a)
			wait(2)
			far.AddCredit(10)
			gate.AddCredit(1)
			time.Sleep(1300 * time.Millisecond) // until just before the sweep that recalls it
			second.start(file)
			wait(1)
			near.AddCredit(10)
			third.start(file)
			wait(40)
			wantAccepted(t, append(senders, second, third))
			wantWhole(t, 4, all)
			n.Idle()
		}))
	}
}

// A stream keeps its number if the network stalls just when GO is due, and a worker elsewhere is free.
func TestTotalOrder_RecallDoesNotReplaceGo(t *testing.T) {
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		m, link := bubble.NewMesh(t, topicOptions, "A", "B"), &bubble.Link{RTT: 200 * time.Millisecond, SocketBytes: 64 << 10}
		m.SetLink(link)
		m.Join("B", "A", 1)
		m.Settle()
		n := &filterNet{m, t, m.Router("A"), m.Router("B")}
		gate := countWhole(n.session(n.first), "$share/gate/t/a", 0)
		countWhole(n.session(n.last), "$share/s/t/a", 5)
		near := countWhole(n.session(n.first), "$share/s/t/a", 0)
		var others []*streamSender // fill the socket
		for i := range 12 {
			countWhole(n.session(n.last), fmt.Sprint("q", i), 5)
			wait(1)
			others = append(others, &streamSender{Sender: n.session(n.first).MustSender(fmt.Sprint("q", i), rawclient.SenderOptions{})})
		}
		wait(2)
		senders := n.streamFrom("t/a", 3<<20, n.first)
		wait(15)
		near.AddCredit(5)
		gate.AddCredit(1)
		time.Sleep(120 * time.Millisecond)
		link.StallUpstream(3 * time.Second)
		for _, s := range others {
			s.start(120 << 10)
		}
		wait(30)
		wantAccepted(t, senders)
	})
}

// A worker in the middle of a slow upload keeps nothing from a free one at another router, whatever its credit.
func TestTotalOrder_OccupiedWorkerKeepsNothing(t *testing.T) {
	slow.Matrix(t, 3)
	for _, c := range []struct{ busy, free, sender string }{{"A", "B", "A"}, {"B", "A", "A"}, {"B", "E", "E"}, {"F", "A", "B"}, {"E", "A", "E"}, {"E", "F", "A"}} {
		for source, target := range map[string]string{"$share/s/t/big": "t/big", "jobs": "jobs"} {
			t.Run(fmt.Sprint(c, target), sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, "edges")
				busy := countWhole(n.session(n.Router(c.busy)), source, 10)
				slow := n.session(n.Router("A")).MustSender(target, rawclient.SenderOptions{})
				wait(1)
				upload := &pausingReader{after: 2 << 20, resume: make(chan struct{})}
				go func() { _ = slow.Stream(3<<20, upload, false) }()
				wait(1)
				free := countWhole(n.session(n.Router(c.free)), source, 10)
				senders := n.streamFrom(target, 2<<20, n.Router(c.sender))
				senders = append(senders, n.streamFrom(target, 100, n.Router(c.sender))...)
				wait(4)
				wantAccepted(t, senders)
				wantWhole(t, 2, free)
				n.check(free.Detach())
				close(upload.resume)
				wait(1)
				senders = n.streamFrom(target, 100, n.Router(c.sender))
				time.Sleep(300 * time.Millisecond)
				wantAccepted(t, senders)
				wantWhole(t, 2, busy)
			}))
		}
	}
}

// A pausingReader is the body of a message, which pauses after so many bytes.
type pausingReader struct {
	after  int
	resume chan struct{}
}

func (r *pausingReader) Read(p []byte) (int, error) {
	if r.after -= len(p); r.after < 0 {
		<-r.resume
	}
	return len(p), nil
}
