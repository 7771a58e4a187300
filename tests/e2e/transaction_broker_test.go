package e2e

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// The messages are far larger than a relay's queue and the broker's window, so most wait in stage one when the commit comes.
func TestCommitStaysBehindItsWork(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.window, n.broker.queues["orders.in"] = 2, []string{"request"}
		c := n.client()
		early := c.sender("orders.early")
		c.declare()
		in, out := c.receiver("orders.in"), c.sender("orders.out")
		c.take(in)
		c.send(out, "a", 200_000)
		c.send(early, "b", 200_000)
		c.send(out, "c", 10)
		c.commit()
		n.broker.has("orders.out", "a", "c")
		n.broker.has("orders.early", "b")
		n.finish()
		n.broker.has("orders.in")
	})
}

// The commit needs no outcome from the broker, unless the message has another session there.
func TestCommitWaitsOnlyForOutcomesOfOtherSessions(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.deferred = true
		c := n.client()
		early := c.sender("orders.early")
		c.declare().send(c.sender("orders.out"), "a", 10)
		c.commit()
		c.declare().send(early, "b", 10)
		c.Write(Detach(early.handle, true))
		commit := c.ask(dischargeBody(c.txn, false))
		n.settle()
		n.broker.has("orders.early")
		n.broker.Write(n.broker.owed...)
		if err := c.rejection(commit); err != nil {
			t.Fatal(err)
		}
		n.broker.has("orders.early", "b")
	})
}

// A commit waits for a message that has no credit, and a rollback does not.
func TestDischargeBehindMessageWithoutCredit(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		out := c.sender("orders.out")
		n.broker.grant(n.broker.latest("orders.out"), 0)
		n.settle()
		sent := c.send(out, "rolled back", 100_000)
		if err := c.discharge(true); err != nil {
			t.Fatal(err)
		}
		if got := c.outcome(sent); !bytes.Equal(got.Raw, inTxn(c.txn, messaging.Accepted).Raw) {
			t.Errorf("the message was %v", got.Kind)
		}
		c.declare().send(out, "committed", 10)
		commit := c.ask(dischargeBody(c.txn, false))
		if n.settle(); len(n.broker.open) != 1 {
			t.Fatal("the commit has overtaken the message")
		}
		n.broker.grant(n.broker.latest("orders.out"), 1)
		if err := c.rejection(commit); err != nil {
			t.Fatal(err)
		}
		n.broker.has("orders.out", "committed")
	})
}

func TestFailureFailsTheCommit(t *testing.T) {
	inCurrent := func(c *txnClient) messaging.DeliveryState { return inTxn(c.txn, messaging.DeliveryState{}) }
	for name, c := range map[string]struct {
		fail   func(*txnNetwork, *txnClient, *clientLink)
		reason string
	}{
		"rejected by the broker": {func(n *txnNetwork, c *txnClient, l *clientLink) {
			n.broker.reject = "b"
			c.outcome(c.send(l, "b", 10))
		}, "the queue is full"},
		"aborted": {func(_ *txnNetwork, c *txnClient, l *clientLink) {
			c.transfer(l, inCurrent(c), []byte("b"), true)
			c.Write(Abort(l.handle))
		}, "aborted"},
		"incomplete at a detach": {func(_ *txnNetwork, c *txnClient, l *clientLink) {
			c.transfer(l, inCurrent(c), []byte("b"), true)
			c.Write(Detach(l.handle, true))
		}, "incomplete"},
		"too large": {func(_ *txnNetwork, c *txnClient, l *clientLink) { c.send(l, "b", 60_000) }, "message-size-exceeded"},
		"tag too long": {func(_ *txnNetwork, c *txnClient, l *clientLink) {
			f := Transfer(l.handle, c.next)
			f.State, f.DeliveryTag = inCurrent(c), make([]byte, 33)
			c.next++
			c.Write(With(f, []byte("b")))
		}, "delivery-tag"},
		"without credit at a detach": {func(n *txnNetwork, c *txnClient, l *clientLink) {
			n.broker.grant(n.broker.latest("orders.other"), 0)
			n.settle()
			c.send(l, "b", 10)
			c.Write(Detach(l.handle, true))
		}, "not delivered"},
		"unanswered at the broker's detach": {func(n *txnNetwork, c *txnClient, l *clientLink) {
			n.broker.deferred = true
			c.send(l, "b", 10)
			n.settle()
			n.broker.detach(n.broker.latest("orders.other"), notFound)
			n.settle()
		}, "gone"},
		"sent across the broker's detach": {func(n *txnNetwork, c *txnClient, l *clientLink) {
			n.broker.detach(n.broker.latest("orders.other"), notFound)
			n.settle()
			c.send(l, "b", 10)
		}, "had ended"},
		"accepted across the broker's detach": {func(n *txnNetwork, c *txnClient, _ *clientLink) {
			n.broker.queues["orders.in"] = []string{"request"}
			in := c.receiver("orders.in")
			n.broker.detach(n.broker.latest("orders.in"), notFound)
			n.settle()
			c.take(in)
		}, "had ended"},
	} {
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, bubble.Options{Limits: config.Limits{MaxMessageSize: 50_000}}, func(t *testing.T, n *txnNetwork) {
				client := n.client().declare()
				out := client.sender("orders.out")
				client.send(out, "a", 10)
				c.fail(n, client, client.sender("orders.other"))
				wantTxnError(t, client.discharge(false), amqp.CondTransactionRollback, c.reason)
				client.declare().send(out, "next", 10)
				client.commit()
				n.broker.has("orders.out", "next")
				n.broker.has("orders.other")
			})
		})
	}
}

// The first rejection comes too late for a rollback, but the commit is no success. The next one is waited for.
func TestRejectionCrossesTheCommit(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.reject = "b"
		for product, conditions := range map[string][]amqp.Condition{
			"other":   {amqp.CondInternalError, amqp.CondTransactionRollback},
			"QpidJMS": {amqp.CondTransactionRollback, amqp.CondPreconditionFailed},
		} {
			p, open := n.near.Dial(), Open(product)
			open.Properties = encodedMap("product", product)
			p.Handshake(open)
			p.BeginSession(0, Begin())
			c := n.adopt(p).declare()
			out := c.sender("orders." + product)
			for _, want := range conditions {
				c.send(out, "a", 10)
				c.send(out, "b", 10)
				wantTxnError(t, c.discharge(false), want, "the queue is full")
				c.declare()
			}
			n.broker.has("orders."+product, "a")
		}
	})
}

// The broker of these tests fails them if it sees a transaction that is not open.
func TestUnknownTransactionStaysAtTheRouter(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.queues["orders.in"] = []string{"request"}
		owner, c := n.client().declare(), n.client().declare()
		in, out := c.receiver("orders.in"), c.sender("orders.out")
		c.commit()
		for _, c.txn = range []string{c.txn, owner.txn, "never declared"} {
			wantTxnError(t, c.rejection(c.send(out, "a", 40_000)), amqp.CondTransactionUnknownID, "")
			wantTxnError(t, c.discharge(false), amqp.CondTransactionUnknownID, "")
			c.take(in) // the message is released, and comes again
		}
		wantTxnError(t, c.rejection(c.ask([]byte("no request"))), amqp.CondDecodeError, "")
		wantRefusal(t, n.near, "message", "$coordinator", string(amqp.CondTransactionUnknownID))
		wantRefusal(t, n.near, "message", "orders.out", string(amqp.CondTransactionUnknownID))
		owner.commit()
		n.finish()
		n.broker.has("orders.in", "request")
		n.broker.has("orders.out")
	})
}

// The states pass unchanged, also on each frame that the router cuts, and a request may come in pieces.
func TestTransactionKeepsStates(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newTxnNetwork(t, txnPaths[0], bubble.Options{})
		c := n.client().declare()
		out := c.sender("orders.out")
		sent := c.send(out, "a", 20_000)
		if got := c.outcome(sent); !bytes.Equal(got.Raw, inTxn(c.txn, messaging.Accepted).Raw) {
			t.Errorf("the outcome is %x", got.Raw)
		}
		body := dischargeBody(c.txn, false)
		commit := c.transfer(c.coordinator, messaging.DeliveryState{}, body[:5], true)
		c.Write(With(Next(c.coordinator.handle), body[5:]))
		if err := c.rejection(commit); err != nil {
			t.Fatal(err)
		}
		n.broker.has("orders.out", "a")
		c.Write(With(Settled(c.coordinator.handle, c.next), []byte(declareBody)))
		n.settle()
		wantTxnError(t, c.coordinator.refusal(), amqp.CondIllegalState, "settled")
		n.finish()
	})(t)
}

// Qpid JMS takes every outcome but rejected for a success.
func TestCommitInDoubtEndsTheCoordinatorLink(t *testing.T) {
	for name, lose := range map[string]func(*txnNetwork){
		"released":    func(n *txnNetwork) { n.broker.answer = &messaging.Released },
		"broker lost": func(n *txnNetwork) { n.broker.WantAnything(); n.broker.Drop(); n.brokers = nil },
	} {
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
				c := n.client().declare()
				commit := c.ask(dischargeBody(c.txn, false))
				lose(n)
				n.settle()
				if outcome, known := c.outcomes[commit]; known || c.coordinator.refusal() == nil {
					t.Errorf("the client has the outcome %v and the link error %v", outcome.Kind, c.coordinator.refusal())
				}
			})
		})
	}
}

// The consumer goes first, or the broker would give it the messages of the rollback.
func TestOpenTransactionIsRolledBack(t *testing.T) {
	for name, leave := range map[string]func(*txnNetwork, *txnClient){
		"the client is lost": (*txnNetwork).crash,
		"the session ends":   func(_ *txnNetwork, c *txnClient) { c.Write(&frames.End{}) },
		"a router is lost": func(n *txnNetwork, c *txnClient) {
			if n.cable != nil {
				n.cable.Cut()
			}
			n.crash(c)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
				n.broker.queues["orders.in"] = []string{"request"}
				c := n.client().declare()
				c.take(c.receiver("orders.in"))
				n.settle()
				leave(n, c)
				if n.settle(); !slices.Equal(n.broker.events, []string{"detach orders.in", "rollback", "detach"}) {
					t.Errorf("the broker has seen %q", n.broker.events)
				}
				n.broker.has("orders.in", "request")
			})
		})
	}
	t.Run("the declare is unanswered", func(t *testing.T) {
		onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
			c := n.client().declare()
			c.ask([]byte(declareBody))
			c.Write(Detach(c.coordinator.handle, true))
			if n.settle(); !slices.Equal(n.broker.events, []string{"rollback", "rollback", "detach"}) {
				t.Errorf("the broker has seen %q", n.broker.events)
			}
		})
	})
}

func TestWaypointInTransaction(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		wish := Sending("", 0, "stage")
		wish.Target.Target.Capabilities = []amqp.Symbol{"topic"}
		out := c.attach(wish)
		asked := n.broker.latest("stage-queue").attach
		if !slices.Equal(asked.Target.Target.Capabilities, []amqp.Symbol{"queue"}) || len(asked.DesiredCapabilities) > 0 {
			t.Errorf("the broker is asked for %s", frames.Format(0, asked.Append(nil)))
		}
		if out.reply.Target.Target.Address != "stage" || len(out.reply.OfferedCapabilities)+len(c.coordinator.reply.OfferedCapabilities) > 0 {
			t.Errorf("the client is answered with %s", frames.Format(0, out.reply.Append(nil)))
		}
		c.send(out, "rolled back", 10)
		_ = c.discharge(true)
		c.declare().send(out, "committed", 10)
		c.commit()
		n.broker.has("stage-queue", "committed")
		in := c.declare().receiver("stage")
		c.take(in)
		_ = c.discharge(true)
		if got := c.declare().take(in); got != "committed" {
			t.Errorf("after the rollback the client gets %q", got)
		}
		c.commit()
		n.finish()
		n.broker.has("stage-queue")
	})
}

func TestMulticastWaypointRefusesTransaction(t *testing.T) {
	o := bubble.Options{
		Addresses: []config.Address{{Prefix: "copies", EgressPhase: 1, Distribution: config.Multicast}},
		AutoLinks: []config.AutoLink{{Address: "copies", ContainerID: "broker"}},
	}
	onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		c.sendTo(c.sender("copies"), "copies", "a")
		wantTxnError(t, c.discharge(false), amqp.CondTransactionRollback, "multicast waypoint")
		n.broker.has("copies")
	})
}

// A second broker has the prefix "other" and the waypoint "stage.other", but no route for $coordinator.
func TestTransactionDoesNotSpanBrokers(t *testing.T) {
	o := bubble.Options{
		LinkRoutes: []config.LinkRoute{{Prefix: "other", Direction: "in", ContainerID: "second"}},
		AutoLinks:  []config.AutoLink{{Address: "stage.other", ContainerID: "second"}},
	}
	onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
		second := n.addBroker(n.far, "second")
		c := n.jmsClient()
		early := c.sender("other.early")
		c.declare().send(c.sender("orders.out"), "a", 10)
		wantTxnError(t, c.sender("other.late").refusal(), amqp.CondNotAllowed, "two brokers")
		wantTxnError(t, c.sender("stage.other").refusal(), amqp.CondNotAllowed, "two brokers")
		wantTxnError(t, c.rejection(c.send(early, "b", 10)), amqp.CondNotAllowed, "another broker")
		wantTxnError(t, c.discharge(false), amqp.CondTransactionRollback, "another broker")
		n.broker.has("orders.out")
		second.has("other.early")
	})
}

// Both brokers have a route for $coordinator, and take turns at it. Each client needs only the second one.
func TestTransactionMovesToTheBrokerOfItsFirstLink(t *testing.T) {
	routes := []config.LinkRoute{
		{Prefix: "other", Direction: "in", ContainerID: "second"}, {Prefix: "other", Direction: "out", ContainerID: "second"},
		{Prefix: "$coordinator", Direction: "in", ContainerID: "second"},
	}
	check := func(t *testing.T, n *txnNetwork, second *txnBroker, address string) {
		second.queues["other.in"] = []string{"1", "2", "3", "4"}
		var want []string
		for i := range 4 {
			c := []func() *txnClient{n.client, n.jmsClient}[i/2]().declare()
			name, fail := fmt.Sprint("message", i), i%2 == 1
			sent := c.send(c.sender(address), name, 20_000)
			c.take(c.receiver("other.in"))
			if got := c.outcome(sent); !bytes.Equal(got.Raw, inTxn(c.txn, messaging.Accepted).Raw) {
				t.Errorf("the outcome %q is not of the transaction %q", got.Raw, c.txn)
			}
			if l := c.sender("orders.out"); i >= 2 {
				wantTxnError(t, l.refusal(), amqp.CondNotAllowed, "two brokers")
			}
			if err := c.discharge(fail); err != nil {
				t.Fatal(err)
			}
			if c.declare().commit(); !fail {
				want = append(want, name)
			}
			n.finish()
		}
		if second.has(address, want...); len(second.queues["other.in"]) != 2 || n.broker.txns == 0 {
			t.Errorf("%q are left, and the first broker has declared %d transactions", second.queues["other.in"], n.broker.txns)
		}
	}
	o := bubble.Options{LinkRoutes: routes, AutoLinks: []config.AutoLink{{Address: "stage.other", ContainerID: "second"}}}
	for _, address := range []string{"other.out", "stage.other"} {
		t.Run(address, func(t *testing.T) {
			onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) { check(t, n, n.addBroker(n.far, "second"), address) })
		})
	}
	t.Run("at another router", bubbles(func(t *testing.T) {
		n := newTxnNetwork(t, txnPaths[1], bubble.Options{})
		other := n.mesh.Add(bubble.Options{LinkRoutes: routes}, "C")
		n.mesh.Join("A", "C", 1)
		n.mesh.Settle()
		check(t, n, n.addBroker(other, "second"), "other.out")
	}))
	t.Run("the commit follows an anonymous message at once", func(t *testing.T) {
		onEachTxnPath(t, o, func(t *testing.T, n *txnNetwork) {
			second := n.addBroker(n.far, "second")
			for _, name := range []string{"a", "b", "c"} {
				c := n.client().declare()
				m, _ := (&messaging.Message{Properties: &messaging.Properties{To: "other.out"}, Body: name}).Append(nil)
				c.transfer(c.sender(""), inTxn(c.txn, messaging.DeliveryState{}), m, false)
				commit := c.ask(dischargeBody(c.txn, false))
				c.declare().commit()
				if err := c.rejection(commit); err != nil {
					t.Fatal(err)
				}
			}
			second.has("other.out", "a", "b", "c")
		})
	})
	t.Run("the client leaves meanwhile", func(t *testing.T) {
		onEachTxnPath(t, o, func(_ *testing.T, n *txnNetwork) {
			n.addBroker(n.far, "second")
			for steps := range 8 {
				c := n.client().declare()
				c.links["late"] = new(clientLink)
				c.Write(Sending("late", 9, "other.out"))
				for range steps / 2 {
					n.step()
				}
				n.finish()
			}
		})
	})
}

// Clients move messages between queues, and commit, roll back, abort or crash at random, while the broker lags. Each
// transaction takes effect completely or not at all, as its client is told.
func TestRandomTransactions(t *testing.T) {
	for seed := range uint64(slow.Size(8, 16)) {
		t.Run(fmt.Sprint(seed), bubbles(func(t *testing.T) {
			n := newTxnNetwork(t, txnPaths[seed%4], bubble.Options{})
			run := randomTxns{rand: rand.New(rand.NewPCG(seed, 0)), net: n}
			n.broker.window = 1 + run.rand.Uint32N(8)
			for i := range 200 {
				n.broker.queues["orders.in"] = append(n.broker.queues["orders.in"], fmt.Sprint("request", i))
			}
			workers := []*txnWorker{run.worker(), run.worker(), run.worker()}
			for range 120 {
				if i := run.rand.IntN(len(workers)); !run.act(workers[i]) {
					workers[i] = run.worker()
				}
			}
			n.finish()
			run.check(t)
		}))
	}
}

type randomTxns struct {
	rand *rand.Rand
	net  *txnNetwork
	all  []*txnHistory
	sent int
}

// A txnHistory is what a client has done in a transaction, and may believe of it.
type txnHistory struct {
	sent, taken                 []string
	aborted, committed, inDoubt bool
}

type txnWorker struct {
	*txnClient
	in      *clientLink
	outs    []*clientLink
	current *txnHistory
}

func (r *randomTxns) worker() *txnWorker {
	w := &txnWorker{txnClient: r.net.client()}
	w.outs = append(w.outs, w.sender("orders.early"))
	r.begin(w)
	w.in, w.outs = w.receiver("orders.in"), append(w.outs, w.sender("orders.out"), w.sender("stage"))
	return w
}

func (r *randomTxns) begin(w *txnWorker) {
	w.declare()
	w.current = new(txnHistory)
	r.all = append(r.all, w.current)
}

// act does one thing, and returns false if the client has crashed.
func (r *randomTxns) act(w *txnWorker) bool {
	h, out := w.current, w.outs[r.rand.IntN(len(w.outs))]
	switch n := r.rand.IntN(40); {
	case n < 22:
		r.sent++
		h.sent = append(h.sent, fmt.Sprint("message", r.sent))
		w.send(out, h.sent[len(h.sent)-1], []int{1, 1, 1000, 20_000, 120_000}[r.rand.IntN(5)])
	case n < 28:
		if len(w.in.inbox) > 0 {
			h.taken = append(h.taken, w.take(w.in))
		}
	case n < 29:
		w.transfer(out, inTxn(w.txn, messaging.DeliveryState{}), make([]byte, 40_000), true)
		w.until("the session window", func() bool { return w.Window(0) > 0 })
		w.Write(Abort(out.handle))
		h.aborted = true
	case n < 38:
		fail := n >= 36
		err := w.discharge(fail)
		if h.committed = !fail && err == nil; (err != nil) != (h.aborted && !fail) {
			w.T.Fatalf("the discharge of %+v returns %v", h, err)
		}
		r.begin(w)
	default:
		if h.inDoubt = n == 39; h.inDoubt {
			w.ask(dischargeBody(w.txn, false))
		}
		r.net.crash(w.txnClient)
		return false
	}
	return true
}

func (r *randomTxns) check(t *testing.T) {
	stored := map[string]int{}
	for _, name := range slices.Concat(slices.Collect(maps.Values(r.net.broker.queues))...) {
		stored[name]++
	}
	consumed := map[string]bool{}
	for _, h := range r.all {
		if h.inDoubt && len(h.sent) == 0 { // nothing shows which way it went
			for _, name := range h.taken {
				consumed[name] = consumed[name] || stored[name] == 0
			}
			continue
		}
		want := 0
		if h.committed || h.inDoubt && !h.aborted && stored[h.sent[0]] > 0 {
			want = 1
		}
		for _, name := range h.sent {
			if stored[name] != want {
				t.Errorf("%s is stored %d times, in %+v", name, stored[name], h)
			}
		}
		for _, name := range h.taken {
			consumed[name] = consumed[name] || want == 1
		}
	}
	for i := range 200 {
		if name := fmt.Sprint("request", i); stored[name] > 1 || (stored[name] == 0) != consumed[name] {
			t.Errorf("%s is stored %d times; consumed by a commit: %v", name, stored[name], consumed[name])
		}
	}
}

// The client has gone, and the broker answers neither its rollback nor a message that its commit waits for.
func TestBrokerDoesNotAnswerAbandonedTransaction(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.deferred = true
		c, other := n.client(), n.client().declare()
		early := c.sender("orders.early")
		c.declare().send(early, "a", 10)
		c.ask(dischargeBody(c.txn, false))
		n.settle()
		n.broker.silent = other.txn
		n.crash(c)
		n.crash(other)
		if n.wait(19); len(n.broker.events) != 1 {
			t.Fatalf("the broker has seen %q, want one rollback", n.broker.events)
		}
		n.wait(2)
		n.broker.has("orders.early")
		if slices.ContainsFunc(n.broker.links, func(l *txnLink) bool { return l.queue == "orders.early" }) {
			t.Error("the link still waits for the outcome")
		}
		n.wait(3 * 30) // each router in turn; then the coordinator links must have gone
	})
}

// The broker is lost during a commit. Messages for plain addresses go on only if it may have committed.
func TestHeldMessagesFollowTheLostCommit(t *testing.T) {
	for name, left := range map[string]bool{"the commit has left": true, "the commit waits for a message": false} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newTxnNetwork(t, txnPaths[0], bubble.Options{})
			in, c := n.client().consumer("q"), n.client().declare()
			out, plain := c.sender("orders.out"), c.sender("q")
			if !left {
				n.broker.grant(n.broker.latest("orders.out"), 0)
				n.settle()
			}
			c.send(out, "a", 10)
			c.sendTo(plain, "q", "held")
			c.ask(dischargeBody(c.txn, false))
			n.broker.All("")
			n.broker.Drop()
			n.brokers = nil
			if n.wait(1); (len(in.inbox) == 1) != left || c.coordinator.refusal() == nil {
				t.Errorf("the receiver has %d messages, and the coordinator link the error %v", len(in.inbox), c.coordinator.refusal())
			}
			n.clients[0].settleAll(in, messaging.Accepted)
			n.settle()
			n.finish()
		}))
	}
}

// Time stands still in these transactions unless the test lets it pass, so whatever arrives has waited for no timer.
func TestTransactedMessagesGoInBatches(t *testing.T) {
	const messages = 90
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		out := c.sender("orders.out")
		for range messages {
			c.outcome(c.send(out, "awaited", 1000))
		}
		c.commit()

		c.declare()
		n.broker.deferred = true
		writes := 0
		for range messages {
			if c.send(out, "pipelined", 1000); n.broker.step() {
				writes++
			}
		}
		if c.commit(); writes > messages/4 || len(n.broker.queues["orders.out"]) != 2*messages {
			t.Errorf("the broker was written to %d times, and has %d messages", writes, len(n.broker.queues["orders.out"]))
		}

		c.declare()
		n.broker.deferred = false
		pauses := 0
		for range messages / 2 { // a client with a window of two
			c.send(out, "first", 10)
			last := c.send(out, "second", 10)
			if n.settle(); c.outcomes[last].Kind == messaging.StateNone {
				pauses++
				time.Sleep(2 * time.Millisecond)
			}
			c.outcome(last)
		}
		if c.commit(); pauses > 4 {
			t.Errorf("the client was delayed %d times", pauses)
		}
	})
}
