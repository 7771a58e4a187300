package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const (
	onDemandLinks    = 128
	onDemandIdleTime = 30 * time.Second
)

// One link mixes routed and plain addresses, in one read. Each keeps its order, and each outcome comes back.
func TestAnonymousRouted_Mixed(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		plain := last.Receiver("plain", "q", 100)
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		var burst []any
		var want []string
		for i := range 30 {
			want = append(want, strconv.Itoa(i))
			for _, to := range []string{"orders.a", "q", "orders.b"} {
				burst = append(burst, p.frame(to == "q" || i%2 == 0, to, want[i]))
			}
		}
		p.Write(burst...)
		p.send("orders.a", "bad")
		p.send("nobody", "x")
		b.wantStored(t, "orders.a", want...)
		b.wantStored(t, "orders.b", want...)
		var got []string
		for _, m := range messagesAt(plain) {
			got = append(got, m.Body.(string))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the plain receiver has %q", got)
		}
		p.wantOutcome(89, 89, "accepted")
		p.wantOutcome(90, 90, "bad message")
		p.wantOutcome(91, 91, "released")
		b.wantAsked(t, "orders.a[]", "orders.b[]")
	})
}

// The broker sees the link that a JMS client would have attached, with the prefix of the route.
func TestAnonymousRouted_Terminus(t *testing.T) {
	routes := []config.LinkRoute{{Prefix: "orders", Direction: "in", ContainerID: "broker", AddExternalPrefix: "jms."}}
	overAnonymousPaths(t, routes, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		p.Write(p.frame(false, "orders", "1", 0), p.frame(false, "orders", "2", 1), p.frame(false, "orders", "3", 0), p.frame(false, "orders.x", "4", 9))
		p.wantOutcome(0, 3, "accepted")
		b.wantAsked(t, "jms.orders.x[]", "jms.orders[queue]", "jms.orders[topic]")
	})
}

// A batch whose messages need different links is split. The plain message before it must not get lost in that.
func TestAnonymousRouted_PlainMessageBeforeQueueAndTopic(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		plain, b, p := r.Receiver("plain", "q", 10), newStoringBroker(r, false), newRelayClient(r)
		p.Write(p.frame(true, "q", "0"), p.frame(false, "orders", "1", 0), p.frame(false, "orders", "2", 1))
		p.wantOutcome(1, 2, "accepted")
		b.wantAsked(t, "orders[queue]", "orders[topic]")
		if n := len(messagesAt(plain)); n != 1 {
			t.Errorf("the plain receiver has %d messages, want 1", n)
		}
	})(t)
}

// A route wins over plain receivers, as for a link with that target, also while it leads to nobody.
func TestAnonymousRouted_RouteWins(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders[:1]})
		plain, p := r.Receiver("plain", "orders", 10), newRelayClient(r)
		p.send("orders", "early")
		p.wantOutcome(0, 0, "released")
		b := newStoringBroker(r, false)
		p.send("orders", "late")
		b.wantStored(t, "orders", "late")
		plain.WantIdle("")
	})(t)
}

func TestAnonymousRouted_Refused(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		p.Write(p.frame(false, "orders.missing", "0"), p.frame(false, "orders.missing", "1"), p.frame(true, "orders.missing", "2"))
		p.Write(p.frame(false, "orders.mute", "3"), p.frame(false, "orders.a", "4"), p.frame(true, "orders.a", "bad"))
		p.wantOutcome(0, 1, string(amqp.CondNotFound))
		wantRefusal(t, first, "message", "orders.missing", string(amqp.CondNotFound))
		p.wantOutcome(3, 3, "")
		p.wantOutcome(4, 4, "accepted")
		if n := droppedAt(first); n != 2 {
			t.Errorf("%d pre-settled messages count as lost, want 2", n)
		}
		time.Sleep(40 * time.Second)
		p.wantOutcome(3, 3, "re") // released, or rejected by a router on the way
		b.want(t, "none is left", 0)
	})
}

// RabbitMQ refuses a message by ending its link or session. The sender gets that error, unless another message may
// have caused it.
func TestAnonymousRouted_MessageEndsLink(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		newStoringBroker(last, false)
		for _, refused := range []string{"detach", "end"} {
			p := newRelayClient(first)
			for i, step := range []struct{ body, want string }{
				{"hold", ""}, {refused, "modified"},
				{"good", "accepted"}, {refused, "wrong user"},
				{"bad", "bad message"}, {refused, "modified"},
				{refused, "wrong user"}, {"crash", "modified"}, {"good", "accepted"},
			} {
				p.send("orders.a", step.body)
				p.wantOutcome(uint32(i), uint32(i), step.want)
			}
			p.wantOutcome(0, 0, "modified")
		}
	})
}

// When the broker goes, every message gets an outcome, and the next one opens a new link.
func TestAnonymousRouted_BrokerLost(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		p.Write(p.frame(false, "orders.blocked", "0"), p.frame(false, "orders.blocked", "1"), p.frame(true, "orders.blocked", "2"))
		b.wantStored(t, "orders.blocked", "0")
		b.conns[0].Abort()
		p.wantOutcome(0, 0, "modified")
		p.wantOutcome(1, 1, "released")
		if n := droppedAt(first); n != 1 {
			t.Errorf("%d pre-settled messages count as lost, want 1", n)
		}
		time.Sleep(10 * time.Second)
		p.send("orders.a", "again")
		p.wantOutcome(3, 3, "accepted")
	})
}

// A blocked queue delays no other, and holds its sender by credit.
func TestAnonymousRouted_Backpressure(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		var want []string
		for i := range 249 {
			want = append(want, strconv.Itoa(i))
			p.Write(p.frame(true, "orders.blocked", want[i]))
		}
		p.send("orders.a", "x")
		p.wantOutcome(249, 249, "accepted")
		if n := first.Credit(0); n > 2 {
			t.Errorf("the sender has %d credits while its messages wait", n)
		}
		b.unblock()
		b.wantStored(t, "orders.blocked", want...)
		if n := first.Credit(0); n < 50 {
			t.Errorf("the sender has only %d credits afterwards", n)
		}
	})
}

// A message streams before it is complete, keeps its place among small ones, and may be aborted at any time.
func TestAnonymousRouted_Streams(t *testing.T) {
	bubble.StreamAll(t)
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		large := strings.Repeat("x", 3<<20)
		abort := func(to string) {
			f := p.frame(false, to, large)
			p.Write(With(More(Transfer(0, p.sent-1)), f.Payload[:16000]))
			for at := 16000; at < 100_000; at += 16000 {
				p.Write(With(More(Next(0)), f.Payload[at:at+16000]))
			}
			shortly()
			p.Write(Abort(0))
		}
		stream := func(to string) {
			f := p.frame(false, to, large)
			p.Stream(Transfer(0, p.sent-1), f.Payload, 16000)
		}
		stream("orders.a")
		p.send("orders.a", "small")
		abort("orders.a")
		stream("orders.missing")
		stream("orders.a")
		b.wantStored(t, "orders.a", large, "small", large)
		p.wantOutcome(3, 3, string(amqp.CondNotFound))
		p.wantOutcome(4, 4, "accepted")
	})
}

// A client that sends and goes at once loses nothing, also if its connection to the broker has to be dialed first.
func TestAnonymousRouted_ClientLeaves(t *testing.T) {
	for _, perClient := range []bool{false, true} {
		t.Run(fmt.Sprint("perClient=", perClient), func(t *testing.T) {
			overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
				plain := last.Receiver("plain", "q", 10)
				b := newStoringBroker(last, perClient)
				p := newRelayClient(first)
				p.Write(p.frame(true, "orders.blocked", "0"), p.frame(true, "orders.blocked", "1"), p.frame(false, "orders.blocked", "2"), p.frame(true, "q", "3"))
				p.Drop()
				time.Sleep(2 * onDemandIdleTime)
				if perClient {
					b.want(t, "the link waits on the client's connection", 0, 1)
				}
				b.unblock()
				b.wantStored(t, "orders.blocked", "0", "1", "2")
				b.want(t, "all has ended behind the last message", 0)
				wantFrames(plain, "transfer", 1)
			})
		})
	}
}

// More addresses than links take turns, in order, and a blocked one takes only its own link.
func TestAnonymousRouted_ManyAddresses(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p := newRelayClient(first)
		p.send("orders.blocked", "0")
		const queues = onDemandLinks + 20
		for _, body := range []string{"0", "1"} {
			var burst []any
			for i := range queues {
				burst = append(burst, p.frame(true, fmt.Sprint("orders.", i), body))
			}
			p.Write(burst...)
			if n := b.linkCounts()[0]; n > onDemandLinks {
				t.Errorf("%d links are open", n)
			}
		}
		b.with(func() {
			for i := range queues {
				if got := b.stored[fmt.Sprint("orders.", i)]; !slices.Equal(got, []string{"0", "1"}) {
					t.Errorf("queue %d has %q", i, got)
					return
				}
			}
		})
		time.Sleep(onDemandIdleTime + 2*time.Second)
		b.want(t, "idle links end", 1)
		b.unblock()
		p.wantOutcome(0, 0, "accepted")
	})
}

func TestAnonymousRouted_Rights(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := policed(t, func(g *config.Group) { g.Targets, g.AllowAnonymousSender = []string{"orders.open"}, true })
		addRoutes(t, r, orders...)
		b := newStoringBroker(r, false)
		p := newRelayClient(r)
		p.send("orders.secret", "0")
		p.send("orders.open", "1")
		p.wantOutcome(0, 0, string(amqp.CondUnauthorizedAccess))
		p.wantOutcome(1, 1, "accepted")
		b.wantAsked(t, "orders.open[]")
	})(t)
}

func TestAnonymousRouted_Tenant(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			Listener:   config.Listener{MultiTenant: true, PolicyVhost: "acme"},
			LinkRoutes: []config.LinkRoute{{Prefix: "acme/orders", Direction: "in", ContainerID: "broker"}, {Prefix: "other", Direction: "in", ContainerID: "broker"}},
		})
		b := newStoringBroker(r, false)
		p := newRelayClient(r)
		p.send("orders", "0")
		p.send("other/orders", "1")
		b.wantStored(t, "acme/orders", "0")
		p.wantOutcome(1, 1, "released")
	})(t)
}

// An edge router is told the patterns as they come and go, so that it need not ask about other addresses.
func TestAnonymousRouted_EdgeKnowsPatterns(t *testing.T) {
	bubbles(func(t *testing.T) {
		a, e := edged(t)
		routes := e.Inside().Shared.Routes
		if routes.AnyInbound() {
			t.Fatal("the edge router asks although there are no routes")
		}
		addRoutes(t, e, orders[1]) // on which clients receive
		other := bubble.Route(t, config.LinkRoute{Pattern: "*.eu.#", Direction: "in", ContainerID: "broker"})
		id, err := a.CreateLinkRoute(other)
		if err != nil {
			t.Fatal(err)
		}
		if shortly(); !routes.MayRoute("orders.eu") || routes.MayRoute("orders.us") {
			t.Error("the edge router does not know the pattern")
		}
		if err := a.DeleteLinkRoute(id); err != nil {
			t.Fatal(err)
		}
		if shortly(); routes.AnyInbound() {
			t.Error("the edge router keeps the pattern")
		}
	})(t)
}
