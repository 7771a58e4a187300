package e2e

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Proton and protonj2 attach their links before the coordinator, and use one session with and without transactions.

// wait lets seconds pass, in which everybody acts.
func (n *txnNetwork) wait(seconds int) {
	for range seconds {
		n.settle()
		time.Sleep(time.Second)
	}
	n.settle()
}

// jmsClient is a client whose transacted session uses all its links in transactions.
func (n *txnNetwork) jmsClient() *txnClient {
	n.containers++
	p, open := n.near.Dial(), Open(fmt.Sprint("client", n.containers))
	open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container"}
	p.Handshake(open)
	p.BeginSession(0, Begin())
	return n.adopt(p)
}

// store puts whole messages into a queue, as an auto-link needs them.
func (b *txnBroker) store(queue string, names ...string) {
	for _, name := range names {
		b.queues[queue] = append(b.queues[queue], string(newPosted(b.T, "", name, 0, 0)))
	}
}

// keeps is has for messages of store, and includes those that consumers have. Their order does not count.
func (b *txnBroker) keeps(queue string, names ...string) {
	b.T.Helper()
	var got []string
	for _, m := range b.queues[queue] {
		got = append(got, label([]byte(m)))
	}
	for _, l := range b.links {
		for _, m := range l.held {
			if l.queue == queue {
				got = append(got, label([]byte(m)))
			}
		}
	}
	if slices.Sort(got); !slices.Equal(got, names) {
		b.T.Errorf("the queue %s keeps %q, want %q", queue, got, names)
	}
}

// early attaches a link, and waits for the credit of the auto-links.
func (c *txnClient) early(attach func(string) *clientLink, address string) *clientLink {
	l := attach(address)
	c.net.wait(3)
	return l
}

func TestEarlyWaypointSender(t *testing.T) {
	onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
		c := n.client()
		out := c.early(c.sender, "stage")
		routed := c.declare().sender("orders.out")
		for _, name := range []string{"rolled back", "rejected", "committed"} {
			n.broker.reject = "rejected"
			sent := c.sendEncoded(out, newPosted(t, "ignored", name, 0, 0))
			c.sendEncoded(out, newPosted(t, "", "large", 0, 300_000))
			c.send(routed, name+" too", 10)
			switch err := c.discharge(name == "rolled back"); {
			case name == "rejected":
				wantTxnError(t, err, amqp.CondTransactionRollback, "the queue is full")
			case err != nil:
				t.Fatal(err)
			case string(c.outcome(sent).Raw) != string(inTxn(c.txn, messaging.Accepted).Raw):
				t.Errorf("the outcome is %x", c.outcome(sent).Raw)
			}
			c.declare()
		}
		c.outcome(c.transfer(out, noState, newPosted(t, "", "outside", 0, 0), false))
		n.broker.has("stage-queue", "committed", "large", "outside")
		n.broker.has("orders.out", "committed too")
	})
}

// The messages have arrived before the first declare.
func TestEarlyWaypointReceiver(t *testing.T) {
	for name, o := range map[string]bubble.Options{
		"default":   {},
		"redeliver": {Addresses: []config.Address{{Prefix: "stage.kept", EgressPhase: 1, Redeliver: true}}},
	} {
		address := "stage"
		if len(o.Addresses) > 0 {
			address = "stage.kept"
			o.AutoLinks = []config.AutoLink{{Address: address, ContainerID: "broker", ExternalAddress: "kept-queue", In: true, Phase: 1}}
		}
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
				queue := map[string]string{"stage": "stage-queue", "stage.kept": "kept-queue"}[address]
				n.broker.store(queue, "a", "b", "c")
				c := n.client()
				in := c.early(c.receiver, address)
				out := c.declare().sender("orders.out")
				c.take(in)
				c.send(out, "rolled back", 10)
				if err := c.discharge(true); err != nil {
					t.Fatal(err)
				}
				n.wait(1)
				n.broker.keeps(queue, "a", "b", "c")

				both := Settle(in.inbox[0].id, inTxn(c.declare().txn, messaging.Accepted))
				both.Last, both.HasLast, both.Settled = both.First+1, true, false
				in.inbox = in.inbox[2:]
				c.Write(both)
				c.send(out, "committed", 10)
				c.commit()
				n.broker.keeps(queue, "a")
				n.broker.has("orders.out", "committed")

				c.declare().take(in)
				n.crash(c)
				n.wait(1)
				n.broker.keeps(queue, "a")
			})
		})
	}
}

// An outcome other than accepted takes effect after the commit.
func TestEarlyWaypointReceiver_Releases(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.store("stage-queue", "a")
		c := n.client()
		in := c.early(c.receiver, "stage")
		c.Write(Settle(in.inbox[0].id, inTxn(c.declare().txn, messaging.Released)))
		if n.wait(1); len(in.inbox) != 1 {
			t.Fatal("the message has come again before the commit")
		}
		c.commit()
		if n.wait(1); len(in.inbox) != 2 {
			t.Fatal("the message has not come again")
		}
	})
}

// The message is the second broker's, or its auto-link has ended. Nothing is committed.
func TestEarlyWaypointReceiver_OutcomeCannotJoin(t *testing.T) {
	o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "stage.other", ContainerID: "second", In: true, Phase: 1}}}
	for _, address := range []string{"stage.other", "stage"} {
		t.Run(address, func(t *testing.T) {
			onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
				from, queue := n.addBroker(n.far, "second"), address
				if address == "stage" {
					from, queue = n.broker, "stage-queue"
				}
				from.store(queue, "a")
				c := n.client()
				in := c.early(c.receiver, address)
				c.declare().send(c.sender("orders.out"), "reply", 10)
				if from == n.broker {
					from.detach(from.latest(queue), notFound)
					n.settle()
				}
				c.take(in)
				commit := c.ask(dischargeBody(c.txn, false))
				n.wait(11)
				wantTxnError(t, c.rejection(commit), amqp.CondTransactionRollback, "broker")
				n.broker.has("orders.out")
				from.keeps(queue, "a")
				c.declare().commit()
			})
		})
	}
}

// What routers say to each other about such outcomes has no effect when a client says it.
func TestEarlyWaypointReceiver_ClientImitatesRouter(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.store("stage-queue", "a")
		c := n.client()
		in := c.early(c.receiver, "stage")
		annotations := encodedMap("x-opt-sluice.retired", []byte(c.declare().txn))
		c.Write(Settle(in.inbox[0].id, messaging.Modified(true, false, annotations)))
		commit := c.ask(withTxnID(encoding.DescDischarge, []byte(amqpValue), c.txn, func(w *encoding.Composite) {
			w.Bool(false, true)
			w.Ulong(1, true)
		}))
		n.wait(11)
		wantTxnError(t, c.rejection(commit), amqp.CondTransactionRollback, "did not reach")
		n.broker.keeps("stage-queue", "a")
	})
}

// A second broker has the prefix "other" and the waypoint "stage.other". Only a client stands in for the waypoint "stage.own".
func TestSessionWithCoordinatorReachesOtherBrokers(t *testing.T) {
	o := bubble.Options{
		LinkRoutes: []config.LinkRoute{{Prefix: "other", Direction: "in", ContainerID: "second"}, {Prefix: "other", Direction: "out", ContainerID: "second"}},
		AutoLinks:  []config.AutoLink{{Address: "stage.other", ContainerID: "second"}},
	}
	onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
		second := n.addBroker(n.far, "second")
		second.queues["other.in"] = []string{"request"}
		c := n.client().declare()
		out, in, anonymous := c.sender("orders.out"), c.receiver("other.in"), c.sender("")
		if l := c.receiver("stage.own"); l.detach != nil {
			t.Errorf("the link to a waypoint without a broker has ended: %v", l.refusal())
		}
		uses := map[string]*clientLink{"other.out": c.sender("other.out"), "stage.other": c.early(c.sender, "stage.other"), "other.anonymous": anonymous}
		c.send(out, "committed", 10)
		for to, l := range uses {
			c.outcome(c.transfer(l, noState, newPosted(t, to, "outside", 0, 0), false))
		}
		c.commit()

		refused := func() {
			c.send(out, "rolled back", 10)
			wantTxnError(t, c.discharge(false), amqp.CondTransactionRollback, "broker")
		}
		for to, l := range uses {
			c.declare().sendEncoded(l, newPosted(t, to, "inside", 0, 0))
			refused()
			second.has(to, "outside")
		}
		c.declare().take(in)
		refused()
		second.keeps("other.in", "request")
		n.broker.has("orders.out", "committed")
	})
}

// Both brokers have a route for $coordinator. It stays with the link that was attached first.
func TestCoordinatorStaysWithEarlyLink(t *testing.T) {
	o := bubble.Options{LinkRoutes: []config.LinkRoute{
		{Prefix: "other", Direction: "in", ContainerID: "second"}, {Prefix: "$coordinator", Direction: "in", ContainerID: "second"},
	}}
	onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
		second := n.addBroker(n.far, "second")
		for range 2 {
			c := n.client()
			out := c.sender("orders.out")
			c.outcome(c.transfer(c.declare().sender("other.out"), noState, []byte("outside"), false))
			c.send(out, "inside", 10)
			c.commit()
		}
		n.broker.has("orders.out", "inside", "inside")
		second.has("other.out", "outside", "outside")
	})
}

// The broker has taken the message back before it reads the outcome. The client does not see that detach, so the commit has to tell.
func TestEarlyWaypointReceiver_OutcomeCrossesDetach(t *testing.T) {
	for name, condition := range map[string]amqp.Condition{"before the commit": amqp.CondTransactionRollback, "with the commit": amqp.CondInternalError} {
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
				n.broker.store("stage-queue", "a")
				c := n.client()
				in, autoLink := c.early(c.receiver, "stage"), n.broker.latest("stage-queue")
				c.declare().take(in)
				var commit uint32
				if name == "with the commit" {
					commit = c.ask(dischargeBody(c.txn, false))
				}
				synctest.Wait()
				n.broker.detach(autoLink, notFound)
				if n.settle(); name == "before the commit" {
					commit = c.ask(dischargeBody(c.txn, false))
				}
				wantTxnError(t, c.rejection(commit), condition, "auto-link")
				n.broker.keeps("stage-queue", "a")
			})
		})
	}
}

// The commit waits for an outcome that the client has not asked for.
func TestEarlyWaypointSender_Settled(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		c := n.client()
		out := c.early(c.sender, "stage")
		f := Settled(out.handle, c.declare().next)
		f.State = inTxn(c.txn, messaging.DeliveryState{})
		c.next++
		c.Write(With(f, newPosted(t, "", "settled", 0, 0)))
		c.commit()
		n.broker.has("stage-queue", "settled")
	})
}
