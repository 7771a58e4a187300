package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// fanOutStallTimeout keeps the longest wait below the timeout of the raw client.
const fanOutStallTimeout = 2 * time.Second

// newFanOutNet returns two routers 20 ms apart, or edge routers of these. "t" is a topic and "all" multicast.
// Nothing is aborted on "t/big".
func newFanOutNet(t *testing.T, shape string) *filterNet {
	bubble.StreamAll(t)
	o := bubble.Options{Limits: config.Limits{SessionBytes: 256 << 10}, Addresses: []config.Address{
		{Prefix: "t", Distribution: config.Topic, StallTimeout: fanOutStallTimeout},
		{Prefix: "t/big", Distribution: config.Topic, StallTimeout: -1}, // never; 0 would get the default
		{Prefix: "all", Distribution: config.Multicast, StallTimeout: fanOutStallTimeout},
	}}
	ids := []string{"A", "B"}
	if shape == "three" {
		ids = []string{"A", "M", "B"}
	}
	m := bubble.NewMesh(t, o, ids...)
	m.SetRTT(20 * time.Millisecond)
	m.Line()
	n := &filterNet{m, t, m.Router("A"), m.Router("B")}
	if shape == "edges" {
		n.first, n.last = m.AddEdge(o, "E"), m.AddEdge(o, "F")
		n.first.Join(m.Router("A"))
		n.last.Join(m.Router("B"))
		m.Settle()
	}
	return n
}

// A wholeCounter is a receiver that counts the messages which were not aborted.
type wholeCounter struct {
	*rawclient.Receiver
	whole atomic.Int32
}

func countWhole(s *rawclient.Session, source string, credit uint32) *wholeCounter {
	c := new(wholeCounter)
	c.Receiver = s.MustReceiver(source, rawclient.ReceiverOptions{Frame: func(f *rawclient.Frame) {
		if f.Last && !f.Aborted {
			c.whole.Add(1)
		}
	}})
	c.AddCredit(credit)
	return c
}

func wantWhole(t *testing.T, want int, receivers ...*wholeCounter) {
	t.Helper()
	for _, in := range receivers {
		if got := int(in.whole.Load()); got != want {
			t.Fatalf("%s has %d messages, want %d", in.Address(), got, want)
		}
	}
}

// A streamSender sends one message in the background.
type streamSender struct{ *rawclient.Sender }

func (s *streamSender) Read(p []byte) (int, error) { return len(p), nil }

func (s *streamSender) start(size int64) {
	go func() { _ = s.Stream(size, s, false) }() // the outcome tells
}

// streamFrom has a sender at each router start a message at the same moment.
func (n *filterNet) streamFrom(target string, size int64, routers ...*bubble.Router) (senders []*streamSender) {
	for _, r := range routers {
		senders = append(senders, &streamSender{Sender: n.session(r).MustSender(target, rawclient.SenderOptions{KeepStates: true})})
	}
	wait(1)
	for _, s := range senders {
		s.start(size)
	}
	return senders
}

func outcomesOf(senders []*streamSender) map[messaging.StateKind]int {
	kinds := map[messaging.StateKind]int{}
	for _, s := range senders {
		for _, state := range s.Result().States {
			kinds[state.Kind]++
		}
	}
	return kinds
}

// Two streams that start at once, each beside one of two receivers, both arrive without a pause.
func TestFanOut_CrossingStreams(t *testing.T) {
	slow.Matrix(t, 3)
	slow.UnderRace(t)
	for _, c := range []struct {
		name, target, near, far string
		credit                  uint32
	}{
		{"multicast", "all", "all", "all", 10},
		{"wildcards", "t/a", "t/*", "t/#", 10},
		{"shared", "t/a", "$share/near/t/a", "$share/far/t/a", 10},
		{"multicast without spare credit", "all", "all", "all", 1},
		{"shared without spare credit", "t/a", "$share/near/t/a", "$share/far/t/a", 1},
	} {
		for _, shape := range []string{"two", "three", "edges"} {
			t.Run(c.name+"/"+shape, sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, shape)
				near, far := countWhole(n.session(n.first), c.near, c.credit), countWhole(n.session(n.last), c.far, c.credit)
				senders := n.streamFrom(c.target, 6<<20, n.first, n.last)
				for range 40 {
					time.Sleep(50 * time.Millisecond)
					for _, in := range []*wholeCounter{near, far} {
						if in.Messages() > 0 {
							in.SetCredit(1)
						}
					}
				}
				synctest.Wait()
				wantAccepted(t, senders)
				wantWhole(t, 2, near, far)
				wait(5)
				n.Idle()
			}))
		}
	}
}

// However many streams cross, every receiver gets them all.
func TestFanOut_ManyCrossingStreams(t *testing.T) {
	slow.Matrix(t, 3)
	for _, shape := range []string{"two", "edges"} {
		t.Run(shape, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, shape)
			var receivers []*wholeCounter
			for i, r := range []*bubble.Router{n.first, n.last} {
				for _, source := range []string{"t/a", "t/*", fmt.Sprintf("$share/s%d/t/a", i)} {
					receivers = append(receivers, countWhole(n.session(r), source, 100))
				}
			}
			senders := n.streamFrom("t/a", 3<<20, n.first, n.last, n.first, n.last, n.first, n.last)
			wait(5)
			wantAccepted(t, senders)
			wantWhole(t, len(senders), receivers...)
			n.Idle()
		}))
	}
}

// beyondGathering sends more of a message than a router gathers, and then pauses.
func beyondGathering(out *peer.Peer) {
	transfer := peer.More(peer.Transfer(0, 0))
	for part := range slices.Chunk(peer.Message(make([]byte, 8<<20))[:1400<<10], 16_000) {
		out.Write(peer.With(transfer, part))
		transfer = peer.More(peer.Next(0))
		synctest.Wait()
		time.Sleep(20 * time.Millisecond) // for the session window to reopen
	}
}

// A sender that pauses in a shared subscription's message is aborted once another message waits.
func TestFanOut_StalledSender(t *testing.T) {
	slow.Matrix(t, 3)
	for _, shape := range []string{"two", "edges"} {
		t.Run(shape, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, shape)
			in := countWhole(n.session(n.last), "$share/s/t/a", 10)
			stalled := n.first.Connect("stalled")
			stalled.Write(peer.Sending("out", 0, "t/a"))
			wait(1)
			beyondGathering(stalled)
			wait(1)
			n.streamFrom("t/a", 100, n.first)
			wait(5)
			wantWhole(t, 1, in)
			stalled.Write(peer.With(peer.Next(0), []byte{0}))
			stalled.Until("", "disposition settled ~state=rejected")
		}))
	}
}

// Streams that block each other because a receiver has stopped are not deadlocked.
func TestFanOut_SlowReceiverAbortsNothing(t *testing.T) {
	slow.Matrix(t, 3)
	for _, c := range []struct {
		name, target, fast, slow string
	}{
		{"multicast", "all", "all", "all"},
		{"wildcards", "t/a", "t/*", "t/#"},
		{"shared", "t/a", "$share/fast/t/a", "$share/slow/t/a"},
	} {
		for _, slowIsNear := range []bool{true, false} {
			t.Run(fmt.Sprint(c.name, "/near=", slowIsNear), sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, "two")
				slowAt, fastAt := n.last, n.first
				if slowIsNear {
					slowAt, fastAt = fastAt, slowAt
				}
				fast, slow := countWhole(n.session(fastAt), c.fast, 10), countWhole(n.session(slowAt), c.slow, 0)
				var senders []*streamSender
				for range 3 {
					senders = append(senders, n.streamFrom(c.target, 4<<20, n.first)...)
				}
				wait(50)
				slow.AddCredit(10)
				wait(5)
				if got := outcomesOf(senders); got[messaging.StateAccepted] != 3 {
					t.Fatalf("the outcomes are %v, want three accepted", got)
				}
				wantWhole(t, 3, fast, slow)
				n.Idle()
			}))
		}
	}
}

func wantAccepted(t *testing.T, senders []*streamSender) {
	t.Helper()
	if got := outcomesOf(senders); got[messaging.StateAccepted] != len(senders) {
		t.Fatalf("the outcomes are %v, want %d accepted", got, len(senders))
	}
}

// Each stream begins at one receiver and waits at another for the stream before it. The first waits
// for a slow receiver.
func TestFanOut_ChainBehindSlowReceiver(t *testing.T) {
	slow.Matrix(t, 3)
	slow.Bulk(t)
	for shape, placements := range map[string][]string{
		"two":   {"0000", "1111", "1000", "0100", "0010", "0101", "1010"},
		"edges": {"1000", "0101"},
	} {
		for _, placement := range placements {
			t.Run(shape+"/"+placement, sampledBubbles(func(t *testing.T) {
				n := newFanOutNet(t, shape)
				var in []*wholeCounter
				for i, source := range []string{"t/a/1", "t/a/*", "t/*/2", "t/b/*"} {
					at := []*bubble.Router{n.first, n.last}[placement[i]-'0']
					in = append(in, countWhole(n.session(at), source, uint32(min(i, 1)*10)))
				}
				var senders []*streamSender
				for _, topic := range []string{"t/a/1", "t/a/2", "t/b/2"} {
					senders = append(senders, n.streamFrom(topic, 6<<20, n.first)...)
				}
				senders = append(senders, n.streamFrom("t/b/3", 100, n.first)...)
				wait(40)
				in[0].AddCredit(1)
				wait(5)
				wantAccepted(t, senders)
				wantWhole(t, 2, in[1:]...)
				n.Idle()
			}))
		}
	}
}

// Small messages for a slow receiver fill the window to its router, so that a stream waits at the first one.
func TestFanOut_SlowReceiverFillsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "two")
		fast, slow := countWhole(n.session(n.first), "t/*", 2000), countWhole(n.session(n.last), "t/#", 0)
		for range 5 {
			n.publish(n.sender("t/a"), 210, 10, false)
		}
		senders := slices.Concat(n.streamFrom("t/a", 4<<20, n.first), n.streamFrom("t/a", 100, n.first))
		wait(50)
		slow.AddCredit(2000)
		wait(5)
		wantAccepted(t, senders)
		wantWhole(t, 1052, fast, slow)
	})
}

// Streams that cross are not deadlocked while a busy worker can still take one of them.
func TestFanOut_CrossingStreamsWithBusyWorker(t *testing.T) {
	slow.Matrix(t, 3)
	for _, at := range []string{"A", "M", "B"} {
		t.Run(at, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, "three")
			near, far := countWhole(n.session(n.first), "$share/near/t/a", 1), countWhole(n.session(n.last), "$share/far/t/a", 1)
			busy := countWhole(n.session(n.Router(at)), "$share/far/t/a", 0)
			senders := n.streamFrom("t/a", 6<<20, n.first, n.last)
			wait(45)
			busy.AddCredit(1)
			wait(3)
			near.AddCredit(1)
			wait(3)
			wantAccepted(t, senders)
			wantWhole(t, 1, far, busy)
		}))
	}
}

// Crossing streams that each have a choice of workers all arrive.
func TestFanOut_CrossingStreamsWithSeveralWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "two")
		for range 2 {
			countWhole(n.session(n.first), "$share/near/t/a", 10)
			countWhole(n.session(n.last), "$share/far/t/a", 10)
		}
		senders := n.streamFrom("t/a", 6<<20, n.first, n.first, n.last, n.last)
		wait(3)
		wantAccepted(t, senders)
	})
}

// The timeout is that of the topic, not that of the subscriptions.
func TestFanOut_TimeoutOfTopic(t *testing.T) {
	slow.Matrix(t, 3)
	for _, source := range []string{"t/#", "$share/s/t/#"} {
		t.Run("stalled sender/"+source, sampledBubbles(func(t *testing.T) {
			n := newFanOutNet(t, "two")
			in := countWhole(n.session(n.last), source, 10)
			stalled := n.first.Connect("stalled")
			stalled.Write(peer.Sending("out", 0, "t/big"))
			wait(1)
			beyondGathering(stalled)
			n.streamFrom("t/big", 100, n.first)
			wait(30)
			wantWhole(t, 0, in)
		}))
	}
}

// An older edge router leaves its stalled sender to the interior router.
func TestFanOut_StalledSenderAtOlderEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "two")
		in := countWhole(n.session(n.last), "$share/s/t/a", 10)
		edge := n.first.DialEdge().Connect("E")
		edge.Write(peer.Sending("out", 0, "t/a"))
		wait(1)
		beyondGathering(edge)
		n.streamFrom("t/a", 100, n.first)
		wait(6)
		wantWhole(t, 1, in)
	})
}

// A stream for one address keeps its turn for a stream link among those of a multicast.
func TestFanOut_StreamLinksInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "two")
		slow, in := countWhole(n.session(n.last), "all", 0), countWhole(n.session(n.last), "q", 10)
		countWhole(n.session(n.first), "all", 100)
		var senders []*streamSender
		for _, target := range slices.Concat(slices.Repeat([]string{"all"}, 26), []string{"q", "all", "all", "all"}) {
			senders = append(senders, &streamSender{Sender: n.session(n.first).MustSender(target, rawclient.SenderOptions{})})
		}
		wait(1)
		for _, s := range senders {
			s.start(200_000)
			time.Sleep(100 * time.Millisecond)
		}
		wantWhole(t, 0, in)
		slow.AddCredit(1)
		wait(1)
		wantWhole(t, 1, in)
	})
}

// subscribeMany attaches receivers of different subscriptions that match wideTopic.
func (n *filterNet) subscribeMany(count int, shared bool) (receivers []*wholeCounter) {
	s := n.session(n.last)
	for i := range count {
		source := "t" + strings.NewReplacer("0", "/a", "1", "/*").Replace(fmt.Sprintf("%05b", i+1))
		if shared {
			source = fmt.Sprintf("$share/s%d/%s", i, wideTopic)
		}
		receivers = append(receivers, countWhole(s, source, 100))
	}
	wait(1)
	return receivers
}

const wideTopic = "t/a/a/a/a/a"

// The connections of these routers have 26 stream links each.
func TestFanOut_MoreBranchesThanStreamLinks(t *testing.T) {
	slow.Matrix(t, 3)
	slow.UnderRace(t)
	for _, shared := range []bool{false, true} {
		for _, shape := range []string{"two", "edges"} {
			run := func(name string, test func(*testing.T, *filterNet)) {
				t.Run(fmt.Sprint(name, "/", shape, "/shared=", shared), sampledBubbles(func(t *testing.T) {
					n := newFanOutNet(t, shape)
					test(t, n)
					n.Idle()
				}))
			}
			run("moderate message", func(t *testing.T, n *filterNet) {
				receivers := n.subscribeMany(30, shared)
				senders := n.streamFrom(wideTopic, 300_000, n.first)
				wait(3)
				if got := outcomesOf(senders); got[messaging.StateAccepted] != 1 {
					t.Fatalf("the outcomes are %v", got)
				}
				wantWhole(t, 1, receivers...)
			})
			run("huge message", func(t *testing.T, n *filterNet) {
				receivers := n.subscribeMany(30, shared)
				senders := n.streamFrom(wideTopic, 4<<20, n.first)
				wait(12)
				if got := outcomesOf(senders); got[messaging.StateRejected] != 1 {
					t.Fatalf("the outcomes are %v", got)
				}
				wantWhole(t, 0, receivers...)
			})
			run("senders take turns", func(t *testing.T, n *filterNet) {
				receivers := n.subscribeMany(10, shared)
				var senders []*streamSender
				for range 3 {
					senders = append(senders, &streamSender{Sender: n.session(n.first).MustSender(wideTopic, rawclient.SenderOptions{KeepStates: true})})
				}
				wait(1)
				for _, s := range senders {
					s.start(1200 << 10)
					time.Sleep(time.Millisecond) // they all wait for the first credit
				}
				wait(50)
				wantAccepted(t, senders)
				wantWhole(t, 3, receivers...)
			})
		}
	}
}

// With the default limits, a router gathers less than this message. The branches that wait for a stream link must take all of
// it, or the others never finish and free theirs.
// A message that does not fit is rejected after the stall timeout.
func TestFanOut_PendingBranchesTakeAWholeMessage(t *testing.T) {
	for size, want := range map[int64]messaging.StateKind{1_500_000: messaging.StateAccepted, 6 << 20: messaging.StateRejected} {
		synctest.Test(t, func(t *testing.T) {
			o := topicOptions
			o.Limits = config.Default("test").Listeners[0].Limits
			o.Limits.MaxSessions, o.Limits.IdleTimeout = 64, 0 // 26 stream links
			o.Addresses = slices.Clone(o.Addresses)
			o.Addresses[0].WholeBytes = 4 << 20
			m := bubble.NewMesh(t, o, "A", "B").Line()
			n := &filterNet{m, t, m.Router("A"), m.Router("B")}
			receivers := n.subscribeMany(30, true)
			senders := n.streamFrom(wideTopic, size, n.first)
			wait(25)
			if got := outcomesOf(senders); got[want] != 1 {
				t.Fatalf("the outcomes of %d bytes are %v, want %v", size, got, want)
			}
			wantWhole(t, outcomesOf(senders)[messaging.StateAccepted], receivers...)
		})
	}
}

// Without stream links the second branch of a message keeps all of it, so its size is limited.
func TestFanOut_NeighbourWithoutStreamLinks(t *testing.T) {
	slow.Matrix(t, 3)
	bubble.StreamAll(t)
	for _, c := range []struct {
		branches int
		size     int64
		want     messaging.StateKind
	}{{2, 4 << 20, messaging.StateAccepted}, {2, 40 << 20, messaging.StateRejected}, {1, 40 << 20, messaging.StateAccepted}} {
		t.Run(fmt.Sprint(c), sampledBubbles(func(t *testing.T) {
			n := newLongNet(t, &bubble.Link{RTT: time.Millisecond}, "A", "B")
			for _, trunk := range n.first.Inside().Network.Status().Neighbors[0].Trunks {
				trunk.Way().NoStreams()
			}
			receivers := n.subscribeMany(c.branches, false)
			receivers = append(receivers, countWhole(n.session(n.first), "t/#", 10))
			senders := n.streamFrom(wideTopic, c.size, n.first)
			wait(10)
			if got := outcomesOf(senders); got[c.want] != 1 {
				t.Fatalf("the outcomes are %v, want %v", got, c.want)
			}
			if c.want == messaging.StateAccepted {
				wantWhole(t, 1, receivers...)
			}
			n.Idle()
		}))
	}
}

// The same with the 2,000 stream links of the default limits.
func TestFanOut_ThousandsOfBranches(t *testing.T) {
	if os.Getenv("SLUICE_FULL") == "" {
		t.Skip(`runs with "make test-full"`)
	}
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Limits = config.Limits{MaxSessions: 1 << 15, MaxLinks: 4096}
		m := bubble.NewMesh(t, o, "A", "B").Line()
		n := &filterNet{m, t, m.Router("A"), m.Router("B")}
		receivers := n.subscribeMany(2001, true)
		senders := n.streamFrom(wideTopic, 1_000_000, n.first)
		wait(5)
		if got := outcomesOf(senders); got[messaging.StateAccepted] != 1 {
			t.Fatalf("the outcomes are %v", got)
		}
		wantWhole(t, 1, receivers...)
	})
}

// The filters of a stream's subscriptions run before its branches are forwarded.
func TestFanOut_StreamWithFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "two")
		s := n.session(n.first)
		even, odd := logNumbers(s, "t/*", withSelector("k = 0")), logNumbers(s, "t/#", withSelector("k = 1"))
		remote := logNumbers(n.session(n.last), "t/a", withSelector("k < 2"))
		out := n.sender("t/a")
		n.publish(out, 3, 200_000, false)
		wait(1)
		n.wantOutcomes(out, 3, 0)
		even.want(t, "t/*", 0)
		odd.want(t, "t/#", 1)
		remote.want(t, "t/a", 0, 1)
		n.Idle()
	})
}
