package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// limitedNet returns routers of which the last has a memory limit. In shape, a lower-case letter is an edge router.
func limitedNet(t *testing.T, shape string, limit int64, rtt time.Duration) *filterNet {
	o := topicOptions
	o.Limits = config.Default("test").Listeners[0].Limits
	o.Limits.IdleTimeout = 0
	m := bubble.NewMesh(t, o)
	if rtt > 0 {
		m.SetLink(&bubble.Link{RTT: rtt, Bandwidth: 100_000_000})
	}
	var line []*bubble.Router
	for i, id := range strings.Split(shape, "") {
		if i == len(shape)-1 {
			o.MemoryLimit = limit
		}
		switch edge := id == strings.ToLower(id); {
		case edge:
			if line = append(line, m.AddEdge(o, id)); i > 0 {
				line[i].Join(line[i-1])
			}
		case i == 0:
			line = append(line, m.Add(o, id))
		case line[i-1].ID == strings.ToLower(line[i-1].ID):
			line = append(line, m.Add(o, id))
			line[i-1].Join(line[i])
		default:
			line = append(line, m.Add(o, id))
			m.Join(line[i-1].ID, id, 1)
		}
	}
	wait(5)
	return &filterNet{m, t, line[0], line[len(line)-1]}
}

func shortageAt(r *bubble.Router) string {
	problems := r.Inside().Problems()
	if i := slices.IndexFunc(problems, func(p measure.Problem) bool { return p.Kind == measure.ShortMemory }); i >= 0 {
		return problems[i].Text
	}
	return ""
}

// A client hangs on many multicast addresses that are fed elsewhere. Its router stays within its limit, names it, and
// carries other multicast from there. Nothing is lost, and the throttling ends when the client goes on.
func TestMemoryLimit_SlowsNeighbours(t *testing.T) {
	slow.Matrix(t, 3)
	slow.Bulk(t)
	const addresses, offered, limit = 12, 4 << 20, 40 << 20
	for _, shape := range []string{"AB", "ABC", "aB", "Ab"} {
		for i, size := range []int{4000, 60_000, 300_000} {
			rtt := []time.Duration{0, 300 * time.Millisecond}[(i+len(shape))%2]
			t.Run(fmt.Sprint(shape, "/", size, "/", rtt), sampledBubbles(func(t *testing.T) {
				n, count := limitedNet(t, shape, limit, rtt), offered/size
				hung, other := n.namedSession(n.last, "hung"), countWhole(n.session(n.last), "all/other", 1000)
				var receivers []*wholeCounter
				for i := range addresses {
					receivers = append(receivers, countWhole(hung, fmt.Sprint("all/", i), 1))
				}
				wait(5)
				for i := range addresses {
					target, to := fmt.Sprint("all/", i), rawclient.To(fmt.Sprint("all/", i))
					if i%2 == 1 {
						target = ""
					}
					out, message := n.session(n.first).MustSender(target, rawclient.SenderOptions{}), rawclient.Numbered(to, size, 0)
					go func() {
						for sent := 0; sent < count && out.Send(message, i%4 < 2) == nil; sent++ {
						}
					}()
				}
				for range 150 {
					if time.Sleep(100 * time.Millisecond); n.last.Memory().Exhausted() {
						t.Fatalf("%d KiB are used beyond the limit", -n.last.Memory().Free()>>10)
					}
				}
				if text := shortageAt(n.last); !strings.Contains(text, "slow receiver hung") {
					t.Errorf("the problem is %q", text)
				}
				out := n.sender("all/other")
				wait(3)
				n.publish(out, min(out.Credit(), 200), 100, false) // without credit, it would wait for ever
				wait(10)
				wantWhole(t, 200, other)
				for _, in := range receivers {
					in.AddCredit(uint32(count))
				}
				for _, in := range receivers {
					timeUntil(t, in, count)
				}
				if wait(3); shortageAt(n.last) != "" {
					t.Errorf("the problem stays: %s", shortageAt(n.last))
				}
			}))
		}
	}
}

// Bytes are charged to their sender, and shown at the receiver that does not take them.
func TestMemoryByConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sent = 50 * 10_000
		n := limitedNet(t, "A", 0, 0)
		in := countWhole(n.namedSession(n.last, "hung"), "q", 0)
		n.publish(n.namedSession(n.last, "heavy").MustSender("q", rawclient.SenderOptions{}), 50, sent/50, true)
		want := func(heavy, hung string) {
			t.Helper()
			wait(3)
			var used, stalled string
			for _, id := range n.last.Inside().Connections() {
				c, _ := n.last.Inside().Connection(id)
				if c.MemoryBytes >= sent {
					used += c.Container
				}
				if c.StalledBytes >= sent {
					stalled += c.Container
				}
			}
			if used != heavy || stalled != hung {
				t.Errorf("the bytes are used by %q and wait for %q, want %q and %q", used, stalled, heavy, hung)
			}
		}
		want("heavy", "hung")
		in.AddCredit(50)
		want("", "")
	})
}

// Each sender leaves little, and they go. When the router has no memory left, it closes the receiver for which that waits.
func TestMemoryIsExhausted_TheStalledReceiverGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames, MemoryLimit: 16 << 20})
		n := &filterNet{r.Mesh(), t, r, r}
		hung, healthy := n.namedSession(n.last, "hung"), countWhole(n.session(n.last), "other", 10)
		stays := n.sender("other")
		for i := range 200 {
			countWhole(hung, fmt.Sprint("q", i), 0)
		}
		for i := 0; i < 200 && !n.last.Memory().Exhausted(); i++ {
			visitor := n.last.Sender("visitor", fmt.Sprint("q", i))
			transfer := Transfer(0, 0)
			transfer.Settled, transfer.HasSettled = true, true
			visitor.Write(With(transfer, Message(make([]byte, 100_000))))
			visitor.Write(&frames.Close{})
			time.Sleep(300 * time.Millisecond) // one that has more than its share is read in turns
			visitor.Until("the visitor leaves", "close")
			visitor.Drop()
		}
		wait(4)
		if n.last.Memory().Exhausted() {
			t.Fatal("nobody was closed")
		}
		if _, err := hung.Receiver("again", rawclient.ReceiverOptions{}); err == nil || !strings.Contains(err.Error(), "no memory left") {
			t.Errorf("the stalled receiver is told: %v", err)
		}
		n.publish(stays, 1, 100, false)
		if wantWhole(t, 1, healthy); n.last.Memory().Short() {
			t.Error("memory is still short")
		}
		wait(590)
		if p := r.Inside().Problems(); len(p) != 1 || p[0].Kind != measure.ClosedForMemory || !strings.Contains(p[0].Text, `1 connection of "hung"`) ||
			!strings.Contains(p[0].Text, "MiB waited for its stalled receivers") {
			t.Errorf("the problems are %+v", p)
		}
		wait(10)
		wantProblems(t, "ten minutes later", r)
	})
}

// A client's quota may be smaller than what the router gathers of a message. It must not wait for those bytes to leave.
func TestMemoryIsShort_LargeMessagesAreNotGathered(t *testing.T) {
	for _, to := range []string{"q", "all"} {
		synctest.Test(t, func(t *testing.T) {
			n := limitedNet(t, "A", 0, 0)
			for i := range 80 {
				n.last.Connect(fmt.Sprint("idle", i))
			}
			in := []*wholeCounter{countWhole(n.session(n.last), to, 10)}
			if to == "all" {
				in = append(in, countWhole(n.session(n.last), to, 10))
			}
			out := n.sender(to)
			defer shortOfMemory(n.last)()
			go func() {
				for range 3 {
					_ = out.Send(keyed(0, 1<<20), false)
				}
			}()
			wait(10)
			wantWhole(t, 3, in...)
		})
	}
}

// A router that has filled the memory gets one session window a second, whatever it would send, and all again afterwards.
func TestMemoryIsExhausted_RoutersAreRationed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, size = 2000, 15_000
		n := limitedNet(t, "AB", 0, 0)
		in := countWhole(n.session(n.last), "all", count)
		out := n.sender("all")
		n.last.Memory().SetLimit(16 << 20)
		trunk := neighbourOf(n.last)
		trunk.Charge(32 << 20)
		go func() {
			for sent := 0; sent < count && out.Send(keyed(0, size), false) == nil; sent++ {
			}
		}()
		wait(3)
		before := in.whole.Load()
		if wait(3); in.whole.Load() == before || in.whole.Load() > count/2 {
			t.Errorf("%d messages have passed in three seconds, and %d in six", before, in.whole.Load())
		}
		trunk.Charge(-32 << 20)
		wait(2)
		wantWhole(t, count, in)
	})
}

// However low the limit for each address, one whose messages flow soon has many under way again.
func TestMemoryIsShort_FlowingAddressesKeepTheirRate(t *testing.T) {
	// An edge router that is short of memory grants a credit of about 106, and renews it when a quarter is used.
	const rtt, window = 300 * time.Millisecond, 75
	for _, shape := range []string{"AB", "aB", "Ab"} {
		for _, to := range []string{"q", "all"} {
			t.Run(shape+"/"+to, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := limitedNet(t, shape, 64<<20, rtt)
					n.session(n.last).MustReceiver(to, rawclient.ReceiverOptions{Credit: 1000})
					wait(3)
					out := n.sender(to)
					neighbour := neighbourOf(n.last)
					neighbour.Charge(n.last.Memory().Limit() * 9 / 10)
					for round := 1; round <= 8; round++ {
						start := time.Now()
						for range window {
							n.check(out.Send(keyed(0, 100), false))
						}
						n.check(out.WaitSettled(round * window))
						if took := time.Since(start); round > 4 && took > rtt*5/4 {
							t.Errorf("%d messages take %v in round %d", window, took, round)
						}
					}
					neighbour.Charge(-n.last.Memory().Limit() * 9 / 10)
				})
			})
		}
	}
}

// Hundreds of stalled connections leave small shares. A client whose messages flow gets its credit back, and one whose
// receiver has stalled does not.
func TestMemoryIsShort_FlowingClientsKeepTheirCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window = 100
		n := limitedNet(t, "A", 40<<20, 0)
		pool := n.last.Memory()
		for range 400 {
			h, bytes := pool.NewHolder(buffers.Client, nil), pool.Limit()/400
			h.Charge(bytes)
			defer h.Close()
			defer h.Charge(-bytes)
		}
		n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{Credit: 1000})
		n.session(n.last).MustReceiver("stalled", rawclient.ReceiverOptions{})
		flowing, stalled := n.sender("q"), n.sender("stalled")
		go func() {
			for stalled.Send(keyed(0, 100), false) == nil {
			}
		}()
		for round := 1; round <= 5; round++ {
			for range window {
				n.check(flowing.Send(keyed(0, 100), false))
			}
			n.check(flowing.WaitSettled(round * window))
		}
		synctest.Wait()
		if credit := flowing.Credit(); credit < window {
			t.Errorf("the client whose messages flow has a credit of %d", credit)
		}
		if sent := stalled.Result().Sent; sent > window/2 {
			t.Errorf("the stalled client has sent %d messages", sent)
		}
	})
}

// neighbourOf returns the holder of the one router that is connected to r.
func neighbourOf(r *bubble.Router) *buffers.Holder {
	all := r.Inside().All()
	return all[slices.IndexFunc(all, func(c *live.Connection) bool { return c.Role.BetweenRouters() })].Driver.Conn().Holder()
}

// Each throttled sender is listed with the receivers of its own messages.
func TestMemoryLimit_NamesEachSendersReceiver(t *testing.T) {
	for _, prefix := range []string{"q", "all/"} {
		t.Run(prefix, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := limitedNet(t, "A", 40<<20, 0)
				start := make(chan struct{}) // no link can attach once memory is short
				for _, id := range []string{"x", "y"} {
					hung, heavy := n.namedSession(n.last, "hung-"+id), n.namedSession(n.last, "heavy-"+id)
					var out []*rawclient.Sender
					var messages [][]byte
					for i := range 24 {
						to := fmt.Sprint(prefix, id, i)
						countWhole(hung, to, 1)
						out = append(out, heavy.MustSender(to, rawclient.SenderOptions{}))
						messages = append(messages, rawclient.Numbered(rawclient.To(to), 60_000, 0))
					}
					// The links take turns. One that ran ahead could fill the session's window, and so stop
					// the client before it has enough memory to be throttled.
					go func() {
						<-start
						for i := 0; i < 100*len(out) && out[i%len(out)].Send(messages[i%len(out)], true) == nil; i++ {
						}
					}()
				}
				close(start)
				for range 5 {
					wait(2)
					_, senders := n.last.Inside().Hoarders()
					if len(senders) != 2 {
						t.Fatalf("throttled: %v", senders)
					}
					for _, s := range senders {
						if want := strings.Replace(s.Peer, "heavy", "hung", 1); len(s.For) != 1 || !strings.HasPrefix(s.For[0], want) {
							t.Errorf("%v, want only %s", s, want)
						}
					}
				}
			})
		})
	}
}
