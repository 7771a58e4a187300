package e2e

import (
	"slices"
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A broker keeps a transaction, and the messages accepted in it, until it gets a discharge. So nothing may hold the rollback
// up until the router gives up the coordinator link.
func TestAbandonedTransactionIsRolledBackDespiteItsMessage(t *testing.T) {
	slow.Test(t)
	for _, to := range []string{"orders.early", "stage", ""} {
		for name, abandon := range map[string]func(*txnClient, *clientLink, []byte){
			"no outcome, the client is lost": func(c *txnClient, l *clientLink, m []byte) {
				c.sendEncoded(l, m)
				c.net.settle()
				c.net.crash(c)
			},
			"no outcome, the session ends at once": func(c *txnClient, l *clientLink, m []byte) {
				f := Transfer(l.handle, c.next)
				f.State = inTxn(c.txn, messaging.DeliveryState{})
				c.Write(With(f, m), &frames.End{})
			},
			"no outcome, the coordinator link ends": func(c *txnClient, l *clientLink, m []byte) {
				c.sendEncoded(l, m)
				c.ask(dischargeBody(c.txn, false))
				c.net.settle()
				c.Write(Detach(c.coordinator.handle, true))
			},
			"incomplete, the coordinator link ends": func(c *txnClient, l *clientLink, m []byte) {
				c.transfer(l, inTxn(c.txn, messaging.DeliveryState{}), m[:len(m)-1], true)
				c.net.settle()
				c.Write(Detach(c.coordinator.handle, true))
			},
		} {
			t.Run(to+"/"+name, func(t *testing.T) {
				onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
					n.broker.deferred, n.broker.queues["orders.in"] = true, []string{"request"}
					c := n.client()
					l := c.early(c.sender, to)
					c.declare().take(c.receiver("orders.in"))
					abandon(c, l, newPosted(t, "orders.out", "reply", 0, 1000))
					if n.wait(2*30 + 25); !slices.Contains(n.broker.events, "rollback") { // each router in turn
						t.Fatalf("the broker has seen %q, want a rollback", n.broker.events)
					}
					n.broker.keeps("orders.in", "request")
				})
			})
		}
	}
}

// The message leaves the router only after the client's detach has come.
func TestCommitDoesNotWaitForEverForDetachedSender(t *testing.T) {
	onEachTxnPath(t, bubble.Options{}, func(t *testing.T, n *txnNetwork) {
		n.broker.deferred = true
		c := n.client()
		l := c.sender("orders.early")
		f := Transfer(l.handle, c.declare().next)
		f.State = inTxn(c.txn, messaging.DeliveryState{})
		c.next++
		c.Write(With(f, []byte("a")), Detach(l.handle, true))
		commit := c.ask(dischargeBody(c.txn, false))
		n.wait(21)
		wantTxnError(t, c.rejection(commit), amqp.CondTransactionRollback, "no answer")
	})
}
