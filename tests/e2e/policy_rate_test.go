package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// openPolicy lets everybody use every address, in a group that change completes.
func openPolicy(change func(*config.Group)) []config.Vhost {
	return everybody(func(g *config.Group) {
		g.Sources, g.Targets, g.AllowAnonymousSender, g.AllowDynamicSource = []string{"*"}, []string{"*"}, true, true
		change(g)
	})
}

func ratePolicy(perSecond int) []config.Vhost {
	return openPolicy(func(g *config.Group) { g.MaxMessagesPerSecond = perSecond })
}

// A rateBed is a router with a rate limit. It has a receiver of "q", and a broker for "orders", which take everything.
type rateBed struct {
	*filterNet
	r      *bubble.Router
	broker *peer.Peer
}

func newRateBed(t *testing.T, perSecond int) *rateBed {
	r := bubble.New(t, bubble.Options{Vhosts: ratePolicy(perSecond), LinkRoutes: orders, Limits: config.Limits{LinkBytes: 64 << 10}})
	b := &rateBed{filterNet: &filterNet{r.Mesh(), t, r, r}, r: r, broker: jmsBroker(r, "broker")}
	b.session(r).MustReceiver("q", rawclient.ReceiverOptions{Credit: 1000})
	return b
}

// A flood counts the messages of a sender that sends whenever it has credit.
type flood struct{ sent atomic.Int64 }

func (f *flood) on(out *rawclient.Sender, settled bool) *flood {
	message := rawclient.Numbered(rawclient.To("q"), 8, 0)
	go func() {
		for out.Send(message, settled) == nil {
			f.sent.Add(1)
		}
	}()
	return f
}

func (b *rateBed) flood() *flood {
	return new(flood).on(b.session(b.r).MustSender("q", rawclient.SenderOptions{}), false)
}

// during returns how many messages are sent in the next seconds.
func (f *flood) during(seconds int) int {
	before := f.sent.Load()
	wait(seconds)
	return int(f.sent.Load() - before)
}

func wantAbout(t *testing.T, what string, got, want int) {
	t.Helper()
	if slack := max(want/20, 1); got < want-slack || got > want+slack {
		t.Errorf("%s: %d messages, want about %d", what, got, want)
	}
}

// A scriptedSender is a client that reads its credit from the router's flows.
type scriptedSender struct {
	*peer.Peer
	count, limit amqp.SequenceNo
	id           uint32
}

func (s *scriptedSender) credit() int {
	for _, f := range s.All("flow handle=0") {
		var flow frames.Flow
		f.Decode(&flow)
		limit := flow.DeliveryCount + amqp.SequenceNo(flow.LinkCredit)
		if limit.Less(s.limit) {
			s.T.Errorf("the limit fell from %d to %d", s.limit, limit)
		}
		s.limit = limit
	}
	return int(s.limit.Sub(s.count))
}

// flood sends for some seconds, and returns the number of messages. It empties the sockets of others meanwhile.
func (s *scriptedSender) flood(seconds int, others ...*peer.Peer) (sent int) {
	for end := time.Now().Add(time.Duration(seconds) * time.Second); time.Now().Before(end); {
		n := s.credit()
		for range n {
			s.Write(peer.With(peer.Settled(0, s.id), peer.Text("m")))
			s.id++
			s.count++
		}
		sent += max(n, 0)
		for _, p := range others {
			p.WantAnything()
		}
		if n <= 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
	return sent
}

func scripted(p *peer.Peer, address string) *scriptedSender {
	p.Write(peer.Sending("out", 0, address))
	return &scriptedSender{Peer: p}
}

func (b *rateBed) routed() (*scriptedSender, *routed) {
	l := route(b.r, b.broker, peer.Sending("s", 0, "orders"))
	l.says(peer.Flow(0, 0, 1_000_000))
	return &scriptedSender{Peer: l.client}, l
}

func TestRateLimit_Holds(t *testing.T) {
	for _, perSecond := range []int{1, 10, 1000} {
		for _, kind := range []string{"unsettled", "pre-settled", "anonymous"} {
			t.Run(fmt.Sprint(kind, " ", perSecond), bubbles(func(t *testing.T) {
				b := newRateBed(t, perSecond)
				wait(60) // which saves no more than one second's worth
				out := b.session(b.r).MustSender(map[bool]string{false: "q"}[kind == "anonymous"], rawclient.SenderOptions{})
				if got, want := out.Credit(), min(max(perSecond/2, 1), 250); out.WaitCredit(1) != nil || max(got, out.Credit()) != want {
					t.Errorf("the first credit is %d, want %d", out.Credit(), want)
				}
				f := new(flood).on(out, kind == "pre-settled")
				wait(1)
				wantAbout(t, "the first second, with savings", int(f.sent.Load()), 2*perSecond)
				wantAbout(t, "then", f.during(5), 5*perSecond)
				if r := out.Result(); r.Rejected+r.Released+r.Modified > 0 {
					t.Errorf("outcomes: %+v", r)
				}
			}))
		}
	}
}

// All links of a user share the allowance, and take turns.
func TestRateLimit_SharedByLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 100)
		floods := []*flood{b.flood(), b.flood(), b.flood()}
		s, _ := b.routed()
		s.flood(2, b.broker)
		for _, f := range floods {
			f.sent.Store(0)
		}
		wantAbout(t, "the link route", s.flood(8, b.broker), 200)
		for _, f := range floods {
			wantAbout(t, "a link", int(f.sent.Load()), 200)
		}
	})
}

func TestRateLimit_EachUserHasItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{Vhosts: ratePolicy(100)})
		in := logIn(r, issuer.Token("reader", nil))
		in.Attach(peer.Receiving("in", 0, "q"))
		in.Write(peer.Flow(0, 0, 10_000))
		for _, user := range []string{"ada", "bob"} {
			wantAbout(t, user, scripted(logIn(r, issuer.Token(user, nil)), "q").flood(1, in), 200)
		}
		wantAbout(t, "bob again", scripted(logIn(r, issuer.Token("bob", nil)), "q").flood(1, in), 100)
	})
}

// A user who leaves gets no fresh allowance by coming back, and is forgotten when that makes no difference.
func TestRateLimit_Reconnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 100)
		buckets := &b.r.Inside().Shared.RateLimits
		sent := 0
		for range 5 {
			s := scripted(b.r.Connect("out"), "q")
			sent += s.flood(1)
			s.Drop()
			synctest.Wait()
		}
		wantAbout(t, "five connections", sent, 600)
		s, _ := b.routed()
		s.flood(1, b.broker)
		s.Drop()
		if synctest.Wait(); buckets.Len() != 1 {
			t.Errorf("%d buckets just after the user has left", buckets.Len())
		}
		if wait(2); buckets.Len() != 0 {
			t.Errorf("%d buckets remain", buckets.Len())
		}
	})
}

// Credit that a sender gives up or leaves behind costs its user nothing.
func TestRateLimit_RefundsUnusedCredit(t *testing.T) {
	for _, target := range []string{"q", "orders"} {
		t.Run(target, bubbles(func(t *testing.T) {
			b := newRateBed(t, 100)
			s := new(scriptedSender)
			if target == "q" {
				s = scripted(b.r.Connect("out"), "q")
			} else {
				s, _ = b.routed()
			}
			for range 50 {
				if s.credit() == 0 {
					t.Fatal("the user has paid for credit that it has given up")
				}
				s.count = s.limit
				s.Write(peer.Flow(0, uint32(s.count), 0))
			}
			s.Drop()
			for range 50 {
				s := scripted(b.r.Connect("out"), "q")
				if got := s.credit(); got != 50 {
					t.Fatalf("a new link has credit for %d", got)
				}
				s.Drop()
				synctest.Wait()
			}
		}))
	}
}

// attachCrowd attaches n links on one connection. They send nothing.
func (b *rateBed) attachCrowd(n uint32) *peer.Peer {
	crowd := b.r.Connect("crowd")
	for i := range n {
		crowd.Write(peer.Sending(fmt.Sprint(i), i, "q"))
	}
	return crowd
}

// grants returns the credit that each link has been granted since the last call, by handle.
func grants(p *peer.Peer) map[uint32]uint32 {
	credit := make(map[uint32]uint32)
	for _, f := range p.All("flow") {
		var flow frames.Flow
		f.Decode(&flow)
		if flow.LinkCredit > 0 {
			credit[flow.Handle] = flow.LinkCredit
		}
	}
	return credit
}

// A link does not go on waiting behind links that have ended.
func TestRateLimit_QueueShortens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		crowd := b.attachCrowd(50)
		wait(1)
		for i := range uint32(50) {
			crowd.Write(peer.With(peer.Settled(i, i), peer.Text("m")))
		}
		crowd.WantAnything()
		f := b.flood()
		wantAbout(t, "behind the crowd", f.during(2), 0)
		crowd.Drop()
		wantAbout(t, "while the user pays for the crowd's messages", f.during(45), 0)
		wait(3)
		wantAbout(t, "afterwards", f.during(20), 20)
	})
}

func TestRateLimit_IdleLinksHoldUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 10)
		f := b.flood()
		wait(2)
		crowd := b.attachCrowd(200)
		wantAbout(t, "a busy link", f.during(3), 30)
		if got := len(grants(crowd)); got != 200 {
			t.Errorf("%d of 200 idle links have credit", got)
		}
		wantAbout(t, "a later link, beside the busy one", b.flood().during(4), 20)
	})
}

func TestRateLimit_IdleLinksHoldUpNobodyAfterAReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 10)
		f := b.flood()
		wait(2)
		b.attachCrowd(200)
		wait(3)
		for _, perSecond := range []int{12, 8} {
			loadPolicy(t, b.r, ratePolicy(perSecond))
			wait(1)
			wantAbout(t, fmt.Sprint("limit ", perSecond), f.during(5), 5*perSecond)
		}
	})
}

// New links get their first credit on loan, but only until that has put their user in debt.
func TestRateLimit_NewLinksGainLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 20)
		crowd, sent := b.attachCrowd(300), uint32(0)
		used := make(map[uint32]bool)
		for range 300 {
			for handle := range grants(crowd) {
				if !used[handle] {
					used[handle] = true
					crowd.Write(peer.With(peer.Settled(handle, sent), peer.Text("m")))
					sent++
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		if sent < 30 || sent > 90 {
			t.Errorf("%d links have sent a message in 3 s, want 30 to 90", sent)
		}
	})
}

func TestRateLimit_IdleLinksSaveLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 64)
		var got []int
		for range 10 {
			got = append(got, scripted(b.r.Connect("out"), "q").credit())
			wait(1)
		}
		if want := []int{32, 16, 8, 4, 2, 1, 1, 1, 1, 1}; !slices.Equal(got, want) {
			t.Errorf("the links have the credit %v, want %v", got, want)
		}
	})
}

func TestRateLimit_Reload(t *testing.T) {
	for _, target := range []string{"q", "orders"} {
		t.Run(target, bubbles(func(t *testing.T) {
			b := newRateBed(t, 0)
			s := new(scriptedSender)
			if target == "q" {
				s = scripted(b.r.Connect("out"), "q")
			} else {
				s, _ = b.routed()
			}
			for _, perSecond := range []int{100, 1, 200, 10} { // added, lowered, raised, lowered
				s.credit()
				loadPolicy(t, b.r, ratePolicy(perSecond))
				s.flood(1, b.broker) // the credit that it holds, and its savings
				wantAbout(t, fmt.Sprint("limit ", perSecond), s.flood(3, b.broker), 3*perSecond)
			}
			loadPolicy(t, b.r, ratePolicy(0))
			if got := s.credit(); got < 250 {
				t.Errorf("credit for %d without a limit", got)
			}
			if wait(2); b.r.Inside().Shared.RateLimits.Len() != 0 {
				t.Error("the bucket remains")
			}
		}))
	}
}

// A broker's drain passes a link route although the sender has to wait for its credit.
func TestRateLimit_DrainOfALinkRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		l := route(b.r, b.broker, peer.Sending("s", 0, "orders"))
		l.says(peer.Flow(0, 0, 10))
		l.client.Until("", "flow link-credit=1")
		l.client.Write(peer.With(peer.Settled(0, 0), peer.Text("m")))
		b.broker.Message("")
		l.says(peer.Drain(peer.Flow(0, 1, 9)))
		wait(1)
		l.client.Until("its turn has come", "flow link-credit=1 drain")
		l.client.Write(peer.Drain(peer.Flow(0, 2, 0)))
		b.broker.Until("the drain has ended", "flow delivery-count=10 link-credit=0")
	})
}

func TestRateLimit_SendingWithoutCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		out := b.r.Sender("out", "q")
		out.Write(peer.With(peer.Settled(0, 0), peer.Text("m")), peer.With(peer.Settled(0, 1), peer.Text("m")))
		out.Until("", "detach ~transfer-limit-exceeded")
	})
}

// A sender with an initial-delivery-count of 1 may exceed each grant by one message, and pays for that too.
func TestRateLimit_SpareCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		out, attach := b.r.Connect("out"), peer.Sending("out", 0, "q")
		attach.InitialDeliveryCount = 1
		out.Write(attach)
		sent := uint32(0)
		for range 20 {
			if len(out.All("flow handle=0 link-credit=1")) > 0 {
				out.Write(peer.With(peer.Settled(0, sent), peer.Text("m")), peer.With(peer.Settled(0, sent+1), peer.Text("m")))
				sent += 2
			}
			wait(1)
		}
		wantAbout(t, "in 20 s", int(sent), 21)
	})
}

// A transaction pays for each message once, and not for its own requests.
func TestRateLimit_Transactions(t *testing.T) {
	o := localOptions(config.Limits{})
	o.Vhosts = ratePolicy(2)
	for _, coordinator := range []string{"local", "broker"} {
		t.Run(coordinator, bubbles(func(t *testing.T) {
			var n *txnNetwork
			if coordinator == "local" {
				n = localNetwork(t, o)
			} else {
				n = newTxnNetwork(t, txnPaths[0], o)
			}
			receiver, client := n.farClient(), n.client().declare()
			in, out := receiver.consumer("q"), client.producer("q")
			began := time.Now()
			for i := range 6 {
				for n.near.Credit(n.near.Incomings()-1) == 0 {
					n.pass(100 * time.Millisecond)
				}
				client.post(out, "", i, 10)
				n.settle()
			}
			if took := time.Since(began); took < 1500*time.Millisecond || took > 2500*time.Millisecond {
				t.Errorf("six messages took %v", took)
			}
			began = time.Now()
			commit := client.ask(dischargeBody(client.txn, false))
			if n.settle(); len(in.inbox) != 6 || time.Since(began) > 100*time.Millisecond {
				t.Errorf("the commit has forwarded %d messages in %v", len(in.inbox), time.Since(began))
			}
			wantNumbers(t, receiver.settleAll(in, messaging.Accepted), 6)
			if err := client.rejection(commit); err != nil {
				t.Fatal(err)
			}
		}))
	}
}

// An edge router limits its clients, and is not limited itself.
func TestRateLimit_EdgeRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Vhosts: ratePolicy(1), LogLevels: logging.AtLeast(logging.Warning)}, "A")
		n := &filterNet{m, t, m.AddEdge(bubble.Options{Vhosts: ratePolicy(100)}, "E"), m.Router("A")}
		n.first.Join(n.last)
		n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{Credit: 1000})
		m.Settle()
		for _, target := range []string{"", "q"} { // these take different links to the interior router
			out := n.session(n.first).MustSender(target, rawclient.SenderOptions{})
			new(flood).on(out, false)
			wait(5)
			wantAbout(t, "accepted", out.Result().Accepted, 600)
			n.check(out.Detach())
			wait(2)
		}
		wantLogged(t, n.last, "maxMessagesPerSecond does not limit an edge router")
	})
}

func wantLogged(t *testing.T, r *bubble.Router, text string) {
	t.Helper()
	if lines := fmt.Sprint(r.Logs().Recent(100)); !strings.Contains(lines, text) {
		t.Errorf("the log lacks %q:\n%s", text, lines)
	}
}

// Management still answers a user at its limit, and shows who is slowed.
func TestRateLimit_IsVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		b.flood()
		s, _ := b.routed()
		s.flood(3, b.broker)
		wait(0)
		for s.credit() > 0 {
			s.flood(1, b.broker)
		}
		began := time.Now()
		limited := slices.DeleteFunc(queryWaits(t, b.r), func(w string) bool { return w != "rate-limit/rate" })
		if len(limited) != 2 || time.Since(began) > 0 {
			t.Errorf("after %v, management shows %q", time.Since(began), limited)
		}
		if got := b.r.Inside().Snapshot().PeersAll.RateLimited; got != 2 {
			t.Errorf("the metric counts %d links", got)
		}
	})
}

// Requests to a broker's transaction coordinator are not messages of the user.
func TestRateLimit_SparesARoutedCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 1)
		attach := peer.Sending("control", 0, "")
		attach.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		l := route(b.r, b.broker, attach)
		l.says(peer.Flow(0, 0, 10))
		l.client.Until("", "flow link-credit=10")
	})
}

func TestRateLimit_TrafficCountsTheLimitedSenders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newRateBed(t, 10)
		limited := func() (n int) {
			for _, row := range b.r.Inside().Traffic() {
				n += row.RateLimited
			}
			return n
		}
		b.session(b.r).MustSender("q", rawclient.SenderOptions{})
		wait(5)
		if n := limited(); n != 0 {
			t.Errorf("%d senders are limited while nobody sends", n)
		}
		// The router samples its links at whole seconds. A sender that gets credit at that instant is not waiting.
		time.Sleep(33 * time.Millisecond)
		b.flood()
		wait(5)
		if n := limited(); n != 1 {
			t.Errorf("%d senders are limited, want 1", n)
		}
	})
}
