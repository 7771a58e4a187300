package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// wantBalance compares the sum over all routers: of one address, or of all if that is empty.
func wantBalance(n *network, address, want string) {
	n.T.Helper()
	n.Soon()
	var sum links.BalanceCounts
	for _, id := range []string{"A", "B", "E", "F"} {
		for _, a := range n.at(id).Inside().Traffic() {
			if address == "" || a.Name == address {
				sum.Add(a.Balance)
			}
		}
	}
	if got := balanceText(sum); got != want {
		n.T.Errorf("balance of %q:\n got %s\nwant %s", address, got, want)
	}
}

func balanceText(sum links.BalanceCounts) string {
	got := fmt.Sprint("received=", sum.Received)
	for f := range links.Fates {
		if sum.Ended[f] > 0 {
			got += fmt.Sprintf(" %v=%d", f, sum.Ended[f])
		}
	}
	if sum.FailedAttempts > 0 {
		got += fmt.Sprint(" failedAttempts=", sum.FailedAttempts)
	}
	return got
}

// balanceWays is ways for a sender that is attached to the address, and for an anonymous one.
func balanceWays(t *testing.T, address string, test func(n *network, to *bubble.Router, sender func() *topicSender)) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: "topic"}, {Prefix: "again", Redeliver: true}}}
	for i, target := range []string{address, ""} {
		for j, ends := range allWays {
			t.Run("target="+target, func(t *testing.T) {
				slow.Diagonal(t, 2, i, j)
				way(t, o, ends, func(n *network, from, to *bubble.Router) {
					test(n, to, func() *topicSender { return publishOn(from.Connect("out"), target) })
				})
			})
		}
	}
}

func TestBalance_OutcomesOutlastTheClients(t *testing.T) {
	slow.UnderRace(t)
	balanceWays(t, "q", func(n *network, to *bubble.Router, sender func() *topicSender) {
		in := to.Receiver("in", "q", 5)
		out := sender()
		out.send(false, addressedTo("q", "q", "q", "q")...)
		out.send(true, addressedTo("q")...)
		wantBalance(n, "q", "received=5 presettled=1")
		for i, outcome := range []messaging.DeliveryState{messaging.Accepted, messaging.Rejected(nil), messaging.Released, messaging.Modified(true, true, nil)} {
			in.Write(amqptest.Settle(uint32(i), outcome))
		}
		late := addressedTo("q")[0]
		late.Header = &messaging.Header{TTL: 500, HasTTL: true}
		out.send(false, late)
		wait(3)
		out.Drop()
		in.Drop()
		wait(70)
		wantBalance(n, "q", "received=6 released=1 expired=1 modified=1 presettled=1 accepted=1 rejected=1 failedAttempts=3")
	})
}

func TestBalance_ReceiverSettlesSecond(t *testing.T) {
	balanceWays(t, "q", func(n *network, to *bubble.Router, sender func() *topicSender) {
		in, a := to.Connect("in"), amqptest.Receiving("in", 0, "q")
		a.ReceiverSettleMode = amqp.ReceiverSettleSecond
		in.Attach(a)
		in.Write(amqptest.Flow(0, 0, 1))
		out := sender()
		out.send(false, addressedTo("q")...)
		in.Until("", "transfer")
		in.Write(&frames.Disposition{Role: amqp.RoleReceiver, State: messaging.Released})
		out.Until("", "disposition state=released")
		out.Write(&frames.Disposition{Role: amqp.RoleSender, Settled: true})
		wantBalance(n, "q", "received=1 released=1 failedAttempts=1")
	})
}

func TestBalance_CountsEachSubscription(t *testing.T) {
	balanceWays(t, "news.a", func(n *network, to *bubble.Router, sender func() *topicSender) {
		rejecting := to.Receiver("rejecting", "news.a", 5)
		accepting := []*amqptest.Peer{to.Receiver("exact", "news.a", 5), to.Receiver("wildcard", "news.#", 5), n.at("B").Receiver("shared", "$share/s/news.a", 5)}
		out := sender()
		out.send(false, addressedTo("news.a")...)
		out.send(true, addressedTo("news.a", "news.a")...)
		n.Soon()
		rejecting.Write(amqptest.Settle(0, messaging.Rejected(nil)))
		for _, p := range accepting {
			p.Write(amqptest.Accept(0))
		}
		wantBalance(n, "", "received=12 presettled=8 accepted=3 rejected=1 failedAttempts=1")
	})
}

// The sender hears of the lost stream, which outweighs the other outcome. That copy is delivered all the same.
func TestBalance_CountsAcceptedBesideALostStream(t *testing.T) {
	bubble.StreamAll(t)
	balanceWays(t, "news.a", func(n *network, to *bubble.Router, sender func() *topicSender) {
		accepting, failing := to.Receiver("wildcard", "news.#", 5), n.at("B").Receiver("shared", "$share/s/news.a", 5)
		out := sender()
		read := func() {
			n.Soon()
			accepting.All("transfer")
			failing.All("transfer")
		}
		payload := rawclient.Numbered(rawclient.To("news.a"), 300_000, 0)
		transfer := amqptest.Transfer(0, 0)
		for frame := range slices.Chunk(payload, 16_000) {
			out.Write(amqptest.With(amqptest.More(transfer), frame))
			transfer = amqptest.Next(0)
			read()
		}
		out.Write(transfer)
		read()
		accepting.Write(amqptest.Accept(0))
		failing.Write(amqptest.Settle(0, messaging.Modified(true, true, nil)))
		wantBalance(n, "", "received=2 accepted=1 rejected=1 failedAttempts=1")
	})
}

func TestBalance_NamesTopicsWithoutSubscribers(t *testing.T) {
	balanceWays(t, "news.a", func(n *network, _ *bubble.Router, sender func() *topicSender) {
		out := sender()
		out.send(false, addressedTo("news.a")...)
		out.send(true, addressedTo("news.a", "news.a")...)
		wantBalance(n, "news.a", "received=3 discarded=3")
		wantBalance(n, "", "received=3 discarded=3")
	})
}

func TestBalance_NamesAddressesThatDoNotExist(t *testing.T) {
	for name, o := range map[string]bubble.Options{"nobody": {}, "acme/nobody": acmeListener} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := edgeNetwork(t, o)
			for _, id := range []string{"A", "E"} {
				out := publishOn(n.at(id).Connect("out"), "")
				out.send(false, addressedTo("nobody")...)
				out.send(true, addressedTo("nobody")...)
			}
			wantBalance(n, name, "received=4 dropped=2 released=2")
		}))
	}
}

func TestBalance_ShowsRedeliveredAttempts(t *testing.T) {
	balanceWays(t, "again", func(n *network, to *bubble.Router, sender func() *topicSender) {
		crashing, patient := to.Receiver("crashing", "again", 1), to.Receiver("patient", "again", 0)
		sender().send(false, addressedTo("again")...)
		crashing.Until("", "transfer")
		crashing.Drop()
		patient.Write(amqptest.Flow(0, 0, 1))
		wantBalance(n, "again", "received=1 failedAttempts=1")
		patient.Write(amqptest.Accept(0))
		wantBalance(n, "again", "received=1 accepted=1 failedAttempts=1")
	})
}

func TestBalance_UncollectedReplyIsDropped(t *testing.T) {
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *amqptest.Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 2, 10)
		want := "received=4 dropped=2 accepted=2" // the service's router has counted what it was told
		if at.Inside().Balance().Received > 0 {
			want = "received=2 dropped=2"
		}
		client.Drop()
		wait(3)
		wantBalance(n, address, want)
	})
}

func TestBalance_LinkRouteFromABroker(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "q", Direction: "out", ContainerID: "broker"}}})
		p := n.at("B").Broker("broker")
		n.Settle()
		l := route(n.e, p, amqptest.Receiving("in", 0, "q"))
		l.client.Write(amqptest.Flow(0, 0, 2))
		p.Want("credit", "flow")
		l.sends(amqptest.Transfer(0, 0), amqptest.Text("poison"))
		l.sends(amqptest.Transfer(0, 1), amqptest.Text("poison"))
		n.Soon()
		l.client.Write(amqptest.Settle(0, messaging.Rejected(&amqp.Error{Condition: "test:no", Description: strings.Repeat("x", 1000)})))
		wantBalance(n, "q", "received=2 rejected=1 failedAttempts=1")
		got := n.e.Inside().Traffic()[0].LastFailure
		if got.Outcome != "rejected" || got.User != "anonymous" || len(got.Error) != 256 || !strings.HasPrefix(got.Error, "test:no") {
			t.Errorf("the last failure is %+v", got)
		}
		l.client.Drop()
		wantBalance(n, "q", "received=2 modified=1 rejected=1 failedAttempts=2")
	})(t)
}

func TestBalance_LinkRouteToABroker(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{LinkRoutes: orders})
		p := n.at("B").Broker("broker")
		n.Settle()
		l := route(n.e, p, amqptest.Sending("out", 0, "orders.new"))
		l.says(amqptest.Flow(0, 0, 10))
		l.client.Until("credit", "flow")
		out := &topicSender{Peer: l.client}
		out.send(false, addressedTo("", "", "")...)
		out.send(true, addressedTo("")...)
		wantBalance(n, "orders.new", "received=4 presettled=1")
		l.says(amqptest.Accept(0))
		l.says(amqptest.Settle(1, messaging.Released))
		n.Soon()
		out.Drop()
		wantBalance(n, "orders.new", "received=4 released=1 modified=1 presettled=1 accepted=1 failedAttempts=1")
		wait(620)
		wantBalance(n, "orders.new", "received=0")
	})(t)
}

func TestBalance_ReleasedReplyIsStillDropped(t *testing.T) {
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *amqptest.Peer, service *topicSender, address string) {
		a := jmsConsumer(1, address, "temporary-queue")
		client.Write(a, amqptest.Flow(1, 0, 1))
		n.Soon()
		sendAcceptedReplies(service, address, 1, 10)
		client.Write(amqptest.Settle(0, messaging.Released))
		n.Soon()
		client.Drop()
		wait(3)
		if b := at.Inside().Balance(); b.Ended[links.FateDropped] != 1 || b.UnderWay() != 0 {
			n.T.Errorf("balance: %s", balanceText(b))
		}
	})
}

func TestBalance_FinishedReplyIsNotListed(t *testing.T) {
	withTemporaryQueue(t, func(n *network, _ *bubble.Router, client *amqptest.Peer, service *topicSender, address string) {
		consumeTemporary(client, address, "temporary-queue")
		sendAcceptedReplies(service, address, 1, 10)
		client.Write(amqptest.Accept(0))
		n.Soon()
		client.Drop()
		service.Drop()
		wantBalance(n, "", "received=0")
	})
}

func TestBalance_CountsTransactionsFromTheCommit(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		worker, c := n.farClient(), n.client()
		in := worker.consumer("work")
		out := c.producer("work")
		c.declare()
		c.post(out, "", 0, 10)
		if err := c.discharge(true); err != nil {
			t.Fatal(err)
		}
		c.declare()
		c.post(out, "", 1, 10)
		c.post(out, "", 2, 10)
		commit := c.ask(dischargeBody(c.txn, false))
		wantNumbers(t, worker.settleAll(in, messaging.Accepted), 2)
		c.outcome(commit)
		if got := balanceText(n.near.Inside().Balance()); got != "received=2 accepted=2" {
			t.Errorf("balance: %s", got)
		}
	})
}

func TestBalance_TapKeepsTheSendersOutcome(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		tap := tapAt(t, r, "t/a")
		publishOn(r.Connect("out"), "t/a").send(false, addressedTo("t/a")...)
		if got := tap.read(time.Second).messages; len(got) != 1 || got[0].Outcome != "accepted" || got[0].CountedAs != "discarded" {
			t.Errorf("the tap shows %#v", got)
		}
	})(t)
}

// Only the subscriber's router knows whether a message is delivered, also after its sender has left.
func TestBalance_SenderLeavesBeforeExpiry(t *testing.T) {
	balanceWays(t, "news.a", func(n *network, to *bubble.Router, sender func() *topicSender) {
		in := to.Receiver("in", "news.a", 0)
		m := addressedTo("news.a")[0]
		m.Header = &messaging.Header{TTL: 30_000, HasTTL: true}
		for range 10 { // more than the window between two routers
			out := sender()
			out.send(false, slices.Repeat([]*messaging.Message{m}, 200)...)
			n.Soon()
			out.Drop()
		}
		n.Soon()
		in.Write(amqptest.Flow(0, 0, 1000))
		for range 35 {
			settleArrivedAs(in, messaging.Accepted)
			wait(1)
		}
		var sum links.BalanceCounts
		for _, r := range n.Routers() {
			sum.Add(r.Inside().Shared.Table.Ledger.Each(func(string, links.BalanceCounts, *links.Failure) {}))
		}
		if sum.Received != 2000 || sum.Ended[links.FateExpired] != 1000 {
			n.T.Errorf("%s, want 1000 of 2000 expired", balanceText(sum))
		}
	})
}

// A batch for several subscriptions is taken apart where selectors judge its messages.
func TestBalance_CountsDiscardsWithinABatch(t *testing.T) {
	for _, size := range []int{100, 15_000} {
		t.Run(fmt.Sprint(size), bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			selector := withSelector("k = 3 OR padding = '" + strings.Repeat("x", 3500) + "'")
			worker := asJMS(selector, "shared", "global")
			worker.Name = "work|global"
			logNumbers(n.connect("B").MustSession(), "news", asJMS(selector))
			logNumbers(n.connect("M").MustSession(), "news", worker)
			n.Soon()
			batch := addressedTo(slices.Repeat([]string{"news"}, 50)...)
			for i, m := range batch {
				m.ApplicationProperties, m.Body = encoding.Map{{Key: "k", Value: int32(i)}}, make([]byte, size)
			}
			publishOn(n.Router("A").Connect("out"), "news").send(true, batch...)
			wait(2)
			if got := n.countedFailures(); got != 49 {
				t.Errorf("%d are discarded, want 49", got)
			}
		}))
	}
}
