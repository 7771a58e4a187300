package e2e

import (
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// In a memory alarm, RabbitMQ gives new links credit, but no session window.
func TestLinkRoute_DepartedSendersHoldBackTheirTarget(t *testing.T) {
	const limit = 16 // links with one small message each fill the lowest mark
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		last.LeaveFree(4 << 20)
		attach := func(client *amqptest.Peer, target string) (l *jmsLink, hasCredit bool) {
			client.WantAnything()
			client.Write(amqptest.Sending("out", 0, target))
			l = &jmsLink{speaker: speaker{broker, broker.Until("", "begin").Channel}}
			broker.Want("", "attach").Decode(&l.asked)
			l.says(&frames.Begin{HasRemoteChannel: true, RemoteChannel: l.channel, HandleMax: 1}) // without a window
			l.accept().says(amqptest.Flow(0, 0, 10))
			return l, len(client.All("flow link-credit=10")) > 0
		}
		client := first.Connect("client")
		var left []*jmsLink
		for {
			l, hasCredit := attach(client, "orders")
			if !hasCredit || len(left) > limit {
				break
			}
			client.Write(amqptest.With(amqptest.Settled(0, uint32(len(left))), amqptest.Text("m")), amqptest.Detach(0, true))
			left = append(left, l)
		}
		if len(left) != limit {
			t.Fatalf("%d senders have left a message, want %d", len(left), limit)
		}
		if _, hasCredit := attach(first.Connect("other"), "orders.other"); !hasCredit {
			t.Error("a sender to another target waits too")
		}
		for _, l := range left {
			l.says(&frames.Flow{IncomingWindow: 10})
			broker.Want("nothing is lost", "transfer")
			broker.Until("", "end")
			l.says(&frames.End{})
		}
		wait(1)
		client.Until("the waiting sender goes on", "flow link-credit=10")
	})
}
