package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// An edge router that has lost its uplink serves its own subscriptions, and each gets every message once.
func TestTopic_EdgePublishesAfterLosingItsUplink(t *testing.T) {
	for _, after := range []time.Duration{0, 20 * time.Second} {
		t.Run(after.String(), bubbles(func(t *testing.T) {
			n := newFanOutNet(t, "edges")
			plain := logNumbers(n.session(n.first), "t/a", rawclient.ReceiverOptions{Credit: 10})
			shared := logNumbers(n.session(n.first), "$share/s/t/a", rawclient.ReceiverOptions{Credit: 10})
			out := n.sender("t/a")
			wait(1)
			n.Router("A").Crash()
			time.Sleep(after)
			synctest.Wait()
			n.publish(out, 3, 100, false)
			wait(20)
			plain.want(t, "the receiver", 0, 1, 2)
			shared.want(t, "the subscription", 0, 1, 2)
			n.wantOutcomes(out, 3, 0)
		}))
	}
}

// Messages that wait for costly filters behind two edge routers keep their order.
func TestFilterBacklog_AcrossEdgeRouters(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}, {Prefix: "all", Distribution: config.Multicast}}}
	for name, c := range costlyCases {
		t.Run(name, bubbles(func(t *testing.T) {
			const count = 12
			n := newCostlyNet(t, o, "edges")
			logs := n.subscribeCostly(n.session(n.last), c, 0, 4)
			wait(1)
			out := n.sender(c.target)
			for i := range count {
				n.check(out.Send(costlyMessage(c.target, i, 10), false))
			}
			wait(2)
			for _, l := range logs {
				l.want(t, "a receiver", numbersBelow(count, 1, 2)...)
			}
			n.wantOutcomes(out, count, 0)
			n.Idle()
		}))
	}
}
