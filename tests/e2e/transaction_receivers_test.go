package e2e

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

var receiverSections = []config.Address{
	{Prefix: "fast", WithoutReceiver: "release"}, {Prefix: "spare", Fallback: true}, {Prefix: "tasks", WorkQueue: true},
}

// A poster sends one message in the client's transaction.
type poster func(c *txnClient, to string)

func eachPoster(t *testing.T, test func(*testing.T, poster)) {
	for name, post := range map[string]poster{
		"named":     func(c *txnClient, to string) { c.post(c.producer(to), to, 1, 10) },
		"anonymous": func(c *txnClient, to string) { c.post(c.producer(""), to, 1, 10) },
		"closed before the commit": func(c *txnClient, to string) {
			l := c.producer(to)
			c.outcome(c.post(l, to, 1, 10))
			c.Write(amqptest.Detach(l.handle, true))
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, post) })
	}
}

func TestBrokersCommitNeedsAReceiver(t *testing.T) {
	eachPoster(t, func(t *testing.T, post poster) {
		onEachTxnPath(t, bubble.Options{Addresses: receiverSections}, func(t *testing.T, n *txnNetwork) {
			for _, to := range []string{"q", "fast", "spare", "tasks"} {
				client, worker := n.client().declare(), n.farClient()
				in := worker.consumer(to)
				post(client, to)
				commit := client.ask(dischargeBody(client.txn, false))
				wantNumbers(t, worker.settleAll(in, messaging.Accepted), 1)
				if err := client.rejection(commit); err != nil {
					t.Fatalf("%s with a receiver: %v", to, err)
				}

				client.declare().send(client.sender("orders"), "order", 10)
				post(client, to)
				n.pass(time.Second)
				n.crash(worker)
				n.pass(time.Second)
				wantTxnError(t, client.discharge(false), amqp.CondTransactionRollback, "no receiver")
				n.broker.has("orders")
			}
		})
	})
}

// An edge router has not heard of the receivers yet when the commit comes right behind the first message.
func TestCommitWaitsForDiscovery(t *testing.T) {
	onEachTxnPath(t, bubble.Options{Addresses: receiverSections}, func(t *testing.T, n *txnNetwork) {
		client, fallback := n.client().declare(), n.far.Connect("fallback")
		a := amqptest.Receiving("in", 0, "spare")
		a.Source.Capabilities = []amqp.Symbol{"qd.fallback"}
		fallback.Write(a, amqptest.Flow(0, 0, 1))
		out := client.producer("")
		wantTxnError(t, client.rejection(client.sendAndCommit(out, "nobody", "m")), amqp.CondTransactionRollback, "no receiver")

		commit := client.declare().sendAndCommit(out, "spare", "m")
		n.pass(time.Second)
		fallback.Until("", "transfer")
		fallback.Write(amqptest.Accept(0))
		if err := client.rejection(commit); err != nil {
			t.Fatal(err)
		}
	})
}

func TestBrokersCommitWaitsForAPollingConsumer(t *testing.T) {
	eachPoster(t, func(t *testing.T, post poster) {
		for _, then := range []string{"returns", "stays away"} {
			t.Run(then, bubbles(func(t *testing.T) {
				n := newTxnNetwork(t, txnPaths[0], bubble.Options{})
				client, poller := n.client().declare(), queueWorker(n.near, "poller", "q", 1)
				n.near.Sender("earlier", "q").Write(amqptest.With(amqptest.Settled(0, 0), amqptest.Text("m")))
				post(client, "q")
				poller.Write(amqptest.Accept(0), amqptest.Detach(0, true))
				commit := client.ask(dischargeBody(client.txn, false))
				client.wantOpen(commit, "the consumer may poll again")
				if then == "stays away" {
					n.pass(3 * time.Second)
					wantTxnError(t, client.rejection(commit), amqp.CondTransactionRollback, "no receiver")
					return
				}
				worker := n.client()
				wantNumbers(t, worker.settleAll(worker.consumer("q"), messaging.Accepted), 1)
				if err := client.rejection(commit); err != nil {
					t.Fatal(err)
				}
			}))
		}
	})
}

func TestLocalCommitFailsFast(t *testing.T) {
	o := localOptions(config.Limits{})
	o.Addresses = receiverSections
	eachPoster(t, func(t *testing.T, post poster) {
		ways(t, o, func(mesh *network, from, to *bubble.Router) {
			n := &txnNetwork{mesh: mesh.Mesh, near: from, far: to}
			client := n.client().declare()
			post(client, "fast")
			wantTxnError(mesh.T, client.discharge(false), amqp.CondTransactionRollback, "no receiver")

			busy := to.Receiver("busy", "fast", 0)
			post(client.declare(), "fast")
			commit := client.ask(dischargeBody(client.txn, false))
			client.wantOpen(commit, "a busy receiver is a receiver")
			busy.Drop()
			n.pass(2 * time.Second)
			wantTxnError(mesh.T, client.rejection(commit), amqp.CondTransactionRollback, "no receiver")
		})
	})
}
