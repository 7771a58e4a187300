package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

var noDatabase = messaging.Rejected(amqp.Errorf(amqp.CondInternalError, "no database"))

// settleArrived gives each message that has arrived the next outcome.
func settleArrived(in *peer.Peer, outcome func() messaging.DeliveryState) {
	for _, f := range in.All("transfer") {
		var transfer frames.Transfer
		f.Decode(&transfer)
		in.Write(peer.Settle(uint32(transfer.DeliveryID), outcome()))
	}
	synctest.Wait()
}

func settleArrivedAs(in *peer.Peer, outcome messaging.DeliveryState) {
	settleArrived(in, func() messaging.DeliveryState { return outcome })
}

// An anonymousClient sends messages that name their address.
type anonymousClient struct {
	*peer.Peer
	t    *testing.T
	sent uint32
}

func newAnonymousClient(t *testing.T, r *bubble.Router) *anonymousClient {
	return &anonymousClient{Peer: r.Sender("shop", ""), t: t}
}

func (c *anonymousClient) send(to string, h messaging.Header) {
	m := &messaging.Message{Header: &h, Properties: &messaging.Properties{To: to}, Body: "m"}
	c.Write(peer.With(peer.Transfer(0, c.sent), encoded(c.t, m)))
	c.sent++
	c.WantAnything()
}

// incidentSeconds is how long it may take until an incident at one message a second is reported.
const incidentSeconds = 35

func TestProblems_FailingReceiver(t *testing.T) {
	for text, outcome := range map[string]messaging.DeliveryState{
		"rejected the last one with amqp:internal-error: no database": noDatabase,
		"released the last one": messaging.Released,
		"modified the last one": messaging.Modified(true, false, nil),
	} {
		t.Run(outcome.Kind.String(), bubbles(func(t *testing.T) {
			n := edgeNetwork(t, bubble.Options{})
			in, out := n.f.Receiver("worker", "q", 1000), newAnonymousClient(t, n.e)
			n.Soon()
			work := func(outcome messaging.DeliveryState) {
				for range incidentSeconds {
					out.send("q", messaging.Header{})
					wait(1)
					settleArrivedAs(in, outcome)
				}
			}
			work(outcome)
			cause := wantProblem(t, n.f, measure.FailingMessages, "worker (user anonymous) "+text)
			effect := wantProblem(t, n.e, measure.FailingMessages, outcome.Kind.String(), "shop (user anonymous)")
			if !slices.Contains(cause.Explains, effect.Cause) || cause.Address != "q" || cause.Connection == 0 {
				t.Errorf("%+v does not explain %+v", cause, effect)
			}
			work(messaging.Accepted)
			for _, r := range n.Routers() {
				wantProblems(t, "the worker has recovered", r)
			}
		}))
	}
}

func TestProblems_FailingShortLivedClients(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		m.Settle()
		for range incidentSeconds {
			in, out := m.Router("B").Receiver("job", "q", 1), newAnonymousClient(t, m.Router("A"))
			wait(1)
			out.send("q", messaging.Header{})
			settleArrivedAs(in, noDatabase)
			in.Drop()
			out.Drop()
		}
		wantProblem(t, m.Router("B"), measure.FailingMessages, "job (user anonymous) rejected", "no database")
	})(t)
}

func TestProblems_CrashLoopBesideAHealthyWorker(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		healthy, out := r.Receiver("healthy", "q", 1000), newAnonymousClient(t, r)
		for range incidentSeconds / 2 {
			crashing := r.Receiver("crashing", "q", 1)
			for range 20 {
				out.send("q", messaging.Header{})
			}
			settleArrivedAs(healthy, messaging.Accepted)
			crashing.Drop()
			wait(2)
		}
		wantProblem(t, r, measure.FailingMessages, "crashing (user anonymous) left without settling")
	})(t)
}

func TestProblems_NameTheBroker(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		l := route(r, jmsBroker(r, "broker"), peer.Sending("out", 0, "orders"))
		l.broker.Write(peer.On(l.channel, peer.Flow(0, 0, 100)))
		wait(1)
		for id := range uint32(incidentSeconds) {
			l.client.Write(peer.With(peer.Transfer(0, id), peer.Text("m")))
			l.broker.Until("", "transfer")
			l.broker.Write(peer.On(l.channel, peer.Settle(id, messaging.Rejected(nil))))
			wait(1)
		}
		wantProblem(t, r, measure.FailingMessages, "a broker has failed")

		wait(120)
		for range 3 {
			l.broker.WantAnything()
			r.Connect("client").Write(peer.Receiving("in", 0, "orders"))
			nextLink(l.broker).refuse(amqp.Errorf(amqp.CondNotFound, "no such queue"))
			wait(6)
		}
		if p := wantProblem(t, r, measure.PersistentRefusal, "no such queue"); !strings.Contains(p.Advice, "at the broker") {
			t.Errorf("the advice is %q", p.Advice)
		}
	})(t)
}

func TestProblems_UndeliveredMessages(t *testing.T) {
	slow.UnderRace(t)
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Topic}}}
	fixed := func(name string) func(*bubble.Router, int) string {
		return func(*bubble.Router, int) string { return name }
	}
	for name, c := range map[string]struct {
		to   func(r *bubble.Router, i int) string
		want string
	}{
		"no address":    {fixed("orders"), "released), and it knows no receiver"},
		"ttl":           {fixed("slow"), "expired)"},
		"no subscriber": {fixed("news/a"), ""},
		"many names":    {func(_ *bubble.Router, i int) string { return fmt.Sprint("orders/", i) }, `such as "orders/`},
		"late replies": {func(r *bubble.Router, _ int) string {
			p, replyTo := requester(r, "impatient", 1, 100)
			p.Drop()
			return replyTo
		}, "replies to addresses such as"},
	} {
		for _, at := range []string{"A", "E"} {
			t.Run(name+" at "+at, bubbles(func(t *testing.T) {
				n := edgeNetwork(t, o)
				n.f.Receiver("busy", "slow", 0)
				n.Soon()
				out := newAnonymousClient(t, n.at(at))
				for i := range incidentSeconds {
					out.send(c.to(n.f, i), messaging.Header{TTL: 500, HasTTL: true})
					wait(1)
				}
				if c.want == "" {
					wantProblems(t, name, n.at(at))
					return
				}
				wantProblem(t, n.at(at), measure.FailingMessages, c.want, "shop (user anonymous)")
			}))
		}
	}
}

// The delivery-count shows a poison message, however small its share of the traffic.
func TestProblems_PoisonMessage(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, queue := r.Receiver("worker", "q", 10_000), newAnonymousClient(t, r)
		for count := range uint32(incidentSeconds) {
			for range 20 {
				queue.send("q", messaging.Header{})
				settleArrivedAs(in, messaging.Accepted)
			}
			queue.send("q", messaging.Header{DeliveryCount: count})
			settleArrivedAs(in, messaging.Modified(true, false, nil))
			wait(1)
		}
		wantProblem(t, r, measure.FailingMessages, `poison message keeps returning to "q"`, "worker (user anonymous)")
	})(t)
}

func TestProblems_PoisonMessageOnLinkRoute(t *testing.T) {
	for _, outcome := range []messaging.DeliveryState{messaging.Modified(true, false, nil), inTxn("t", messaging.Accepted)} {
		poisonMessageOnLinkRoute(t, outcome)
	}
}

func poisonMessageOnLinkRoute(t *testing.T, outcome messaging.DeliveryState) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		l := route(r, r.Broker("broker"), peer.Receiving("in", 0, "orders"))
		l.client.Write(peer.Flow(0, 0, 100))
		for count := range uint32(incidentSeconds) {
			l.broker.WantAnything()
			m := &messaging.Message{Header: &messaging.Header{DeliveryCount: count}, Body: "m"}
			l.broker.Write(peer.With(peer.Transfer(0, count), encoded(t, m)).On(l.channel))
			settleArrivedAs(l.client, outcome)
			wait(1)
		}
		wantProblem(t, r, measure.FailingMessages, `poison message keeps returning to "orders"`, "client (user anonymous)")
	})(t)
}

// A polling consumer takes one message of a backlog, releases the rest of its prefetch, and leaves.
func TestProblems_NoneForPollingConsumers(t *testing.T) {
	bubbles(func(t *testing.T) {
		const prefetch = 20
		r := bubble.New(t, bubble.Options{})
		queue := newAnonymousClient(t, r)
		for count := range uint32(2 * incidentSeconds) {
			in := r.Receiver("poller", "q", prefetch)
			for range prefetch {
				queue.send("q", messaging.Header{DeliveryCount: count}) // some brokers count releases
			}
			next := messaging.Accepted
			settleArrived(in, func() (outcome messaging.DeliveryState) {
				outcome, next = next, messaging.Released
				return outcome
			})
			in.Drop()
			wait(1)
			wantProblems(t, "each poll gets its message", r)
		}
	})(t)
}

// Ten minutes with clients that come and go, 1 % of rejections and a rolling restart.
func TestProblems_NoneWhileHealthy(t *testing.T) {
	slow.Test(t)
	bubbles(func(t *testing.T) {
		n, rng := edgeNetwork(t, bubble.Options{}), rand.New(rand.NewPCG(1, 2))
		routers := []*bubble.Router{n.e, n.Router("A"), n.Router("B"), n.f}
		outcomes := map[messaging.StateKind]int{}
		decide := func() messaging.DeliveryState {
			outcome := messaging.Accepted
			if rng.IntN(100) == 0 {
				outcome = noDatabase
			}
			outcomes[outcome.Kind]++
			return outcome
		}
		join := func(r *bubble.Router) *peer.Peer {
			p := r.Connect("worker")
			p.Attach(peer.Receiving("in", 0, "q"))
			p.Write(peer.Flow(0, 0, 10_000))
			return p
		}
		workers := []*peer.Peer{2: join(routers[2]), 3: join(routers[3])}
		for second := range 600 {
			out := newAnonymousClient(t, routers[rng.IntN(len(routers))])
			for range 4 {
				out.send("q", messaging.Header{})
			}
			wait(1)
			for i := 2; i < len(workers); i++ {
				if rng.IntN(10) == 0 { // with what it has prefetched
					workers[i].Drop()
					workers[i] = join(routers[i])
				}
				settleArrived(workers[i], decide)
			}
			out.Drop()
			if i := second/20 - 10; second%20 == 0 && i >= 0 && i < len(routers) {
				routers[i].Stop()
				routers[i] = routers[i].Restart()
				n.Settle()
				if workers[i] != nil {
					workers[i] = join(routers[i])
				}
			}
			for _, r := range routers {
				if got := problems(r); len(got) > 0 {
					t.Fatalf("after %d s, router %s reports %+v", second, r.ID, r.Inside().Problems())
				}
			}
		}
		if outcomes[messaging.StateAccepted] < 1800 || outcomes[messaging.StateRejected] < 10 {
			t.Errorf("the workers' outcomes are only %v", outcomes)
		}
	})(t)
}

func TestProblems_NameNoHiddenAddress(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Addresses: sensorTopics.Addresses})
		newStoringBroker(r, false)
		in, out := r.Receiver("in", "sensors/#", 100), newRelayClient(r)
		for range incidentSeconds {
			out.send("orders.a", "bad")
			out.send("sensors/a", "m")
			wait(1)
			settleArrivedAs(in, noDatabase)
			out.WantAnything()
		}
		got := problems(r)
		for _, want := range []string{"failing-messages orders.a", "failing-messages sensors/#"} {
			if text := strings.Join(got, ","); strings.Count(text, want) != 1 || strings.Contains(text, "$sluice") {
				t.Errorf("the problems are %q, want %s and no hidden address", got, want)
			}
		}
	})(t)
}
