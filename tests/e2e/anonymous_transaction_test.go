package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// newPosted returns a message with so many bytes in front of its address, and in its body.
func newPosted(t testing.TB, to, name string, front, size int) []byte {
	b, err := (&messaging.Message{
		MessageAnnotations: encoding.Map{{Key: amqp.Symbol("x-opt-pad"), Value: strings.Repeat("x", front)}},
		Properties:         &messaging.Properties{To: to}, Body: name + strings.Repeat(".", size),
	}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// sendTo sends a small message over an anonymous link in the client's transaction.
func (c *txnClient) sendTo(l *clientLink, to, name string) uint32 {
	c.T.Helper()
	return c.sendEncoded(l, newPosted(c.T, to, name, 0, 0))
}

func (c *txnClient) sendEncoded(l *clientLink, m []byte) uint32 {
	c.T.Helper()
	return c.transfer(l, inTxn(c.txn, messaging.DeliveryState{}), m, false)
}

// onEachAnonymousTxnPath adds an edge router that has to ask about each address.
func onEachAnonymousTxnPath(t *testing.T, f func(*testing.T, *txnNetwork)) {
	onEachTxnPath(t, bubble.Options{}, f)
	t.Run("an edge that asks", bubbles(func(t *testing.T) {
		n := newTxnNetwork(t, txnPaths[2], bubble.Options{})
		n.near.Inside().Shared.Routes.ResetBeyond(true)
		f(t, n)
		n.finish()
	}))
}

// One anonymous link sends to a link route, a waypoint and a plain address. All arrives with a commit, and nothing with a rollback.
func TestAnonymousTransaction_Atomic(t *testing.T) {
	onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
		c := n.client()
		l, in := c.sender(""), n.near.Receiver("plain", "q", 10)
		for _, rollback := range []bool{true, false, true} {
			c.declare()
			first := c.sendTo(l, "orders", "small")
			c.sendEncoded(l, newPosted(t, "orders", "large", 0, 500_000))
			c.sendEncoded(l, newPosted(t, "orders", "late address", 40_000, 0))
			c.sendTo(l, "stage", "staged")
			c.sendEncoded(l, newPosted(t, "q", "plain", 20_000, 0))
			in.WantIdle("a plain message waits for the commit")
			discharge := c.ask(dischargeBody(c.txn, rollback))
			if !rollback {
				n.settle()
				in.Message("")
				in.Write(Accept(0))
			}
			if err := c.rejection(discharge); err != nil {
				t.Fatal(err)
			}
			if got, want := c.outcome(first), inTxn(c.txn, messaging.Accepted); string(got.Raw) != string(want.Raw) {
				t.Errorf("the outcome is %x, want %x", got.Raw, want.Raw)
			}
		}
		n.broker.has("orders", "small", "large", "late address")
		n.broker.has("stage-queue", "staged")
		if got, want := n.broker.latest("orders").channel, n.broker.latest("").channel; got != want {
			t.Errorf("the link is on channel %d, and the coordinator on %d", got, want)
		}
	})
}

// The commit waits for the broker's outcomes, also of pre-settled messages, and one that is rejected fails it.
func TestAnonymousTransaction_Rejected(t *testing.T) {
	onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		l := c.sender("")
		n.broker.reject, n.broker.deferred = "bad", true
		c.sendTo(l, "orders", "good")
		bad := Settled(l.handle, c.next)
		bad.State = inTxn(c.txn, messaging.DeliveryState{})
		c.Write(With(bad, newPosted(t, "orders", "bad", 0, 0)))
		c.next, l.count = c.next+1, l.count+1
		commit := c.ask(dischargeBody(c.txn, false))
		if n.settle(); len(n.broker.events) > 0 {
			t.Fatalf("the broker has seen %q before it gave the outcomes", n.broker.events)
		}
		n.broker.Write(n.broker.owed...)
		wantTxnError(t, c.rejection(commit), amqp.CondTransactionRollback, "the queue is full")
		n.broker.has("orders")
	})
}

func TestAnonymousTransaction_LinkEndsInMidMessage(t *testing.T) {
	for _, front := range []int{0, 40_000} {
		t.Run(fmt.Sprint(front), func(t *testing.T) {
			onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
				c := n.client().declare()
				l := c.sender("")
				c.sendTo(l, "orders", "whole")
				c.transfer(l, inTxn(c.txn, messaging.DeliveryState{}), newPosted(t, "orders", "half", front, 100_000)[:30_000], true)
				c.Write(Detach(l.handle, true))
				wantTxnError(t, c.discharge(false), amqp.CondTransactionRollback, "message")
				n.broker.has("orders")
			})
		})
	}
}

// Messages for which the broker gives no credit keep no rollback waiting, and never arrive.
func TestAnonymousTransaction_RollbackWithoutCredit(t *testing.T) {
	onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		l := c.sender("")
		c.outcome(c.sendTo(l, "orders", "first"))
		n.broker.grant(n.broker.latest("orders"), 0)
		n.settle()
		c.sendTo(l, "orders", "stuck")
		rollback := c.ask(dischargeBody(c.txn, true))
		n.settle()
		time.Sleep(2 * time.Second)
		if err := c.rejection(rollback); err != nil {
			t.Fatal(err)
		}
		c.declare().sendTo(l, "orders", "next")
		c.commit()
		n.broker.has("orders", "next")
	})
}

func TestAnonymousTransaction_ClientCrashes(t *testing.T) {
	onEachAnonymousTxnPath(t, func(t *testing.T, n *txnNetwork) {
		c := n.client().declare()
		c.sendTo(c.sender(""), "orders", "lost")
		n.crash(c)
		n.settle()
		n.broker.has("orders")
	})
}

// A transaction of the router cannot reach a broker.
func TestAnonymousTransaction_Local(t *testing.T) {
	overAnonymousPaths(t, orders[:1], func(t *testing.T, first, last *bubble.Router) {
		n := &txnNetwork{near: first}
		b := n.addBroker(last, "broker")
		time.Sleep(5 * time.Second)
		c := n.client().declare()
		c.sendTo(c.sender(""), "orders", "refused")
		wantTxnError(t, c.discharge(false), amqp.CondTransactionRollback, "is at a broker")
		if n.settle(); len(b.links) > 0 {
			t.Error("the broker has got a link")
		}
	})
}

// sendAndCommit sends a message and the commit in one write, and returns the id of the commit.
func (c *txnClient) sendAndCommit(l *clientLink, to, name string) uint32 {
	c.T.Helper()
	c.until("credit", func() bool { return l.count < l.limit })
	message, commit := Transfer(l.handle, c.next), Transfer(c.coordinator.handle, c.next+1)
	message.State = inTxn(c.txn, noState)
	c.Write(With(message, newPosted(c.T, to, name, 0, 0)), With(commit, dischargeBody(c.txn, false)))
	c.next, l.count, c.coordinator.count = c.next+2, l.count+1, c.coordinator.count+1
	return c.next - 1
}

// The commit of a local transaction waits until the router knows where each message belongs.
func TestAnonymousTransaction_LocalCommitStaysBehindItsMessages(t *testing.T) {
	overAnonymousPaths(t, orders[:1], func(t *testing.T, first, last *bubble.Router) {
		n := &txnNetwork{near: first}
		n.addBroker(last, "broker")
		in := n.client().consumer("q")
		time.Sleep(5 * time.Second)
		c := n.client().declare()
		l := c.sender("")
		wantTxnError(t, c.rejection(c.sendAndCommit(l, "orders", "refused")), amqp.CondTransactionRollback, "is at a broker")

		commit := c.declare().sendAndCommit(l, "q", "plain")
		c.wantOpen(commit, "the receiver has not accepted the message")
		if len(in.inbox) != 1 {
			t.Fatalf("the receiver has %d messages, want 1", len(in.inbox))
		}
		n.clients[0].Write(Accept(in.inbox[0].id))
		if err := c.rejection(commit); err != nil {
			t.Fatal(err)
		}
	})
}

// What has arrived of a message before its address counts as memory of the connection.
func TestAnonymousTransaction_ChargesMessageWithoutAddress(t *testing.T) {
	bubbles(func(t *testing.T) {
		const size = 30_000
		n := localNetwork(t, localOptions(config.Limits{}))
		c := n.client().declare()
		l := c.sender("")
		before := buffers.Charged()
		c.transfer(l, inTxn(c.txn, noState), newPosted(t, "q", "half", 2*size, 0)[:size], true)
		n.settle()
		if got := buffers.Charged() - before; got < size {
			t.Errorf("%d bytes are charged for %d", got, size)
		}
		c.Write(Detach(l.handle, true))
		n.settle()
		if got := buffers.Charged() - before; got > 0 {
			t.Errorf("%d bytes are charged after the link has ended", got)
		}
		n.finish()
	})(t)
}
