package e2e

import (
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// attachWithWindow attaches a sender, to which the broker gives credit and a session window of so many frames.
func attachWithWindow(client, broker *amqptest.Peer, target string, window uint32) (l *jmsLink, hasCredit bool) {
	client.WantAnything()
	client.Write(amqptest.Sending("out", 0, target))
	l = &jmsLink{speaker: speaker{broker, broker.Until("", "begin").Channel}}
	broker.Want("", "attach").Decode(&l.asked)
	l.says(&frames.Begin{HasRemoteChannel: true, RemoteChannel: l.channel, HandleMax: 1, IncomingWindow: window})
	credit := amqptest.Flow(0, 0, 10)
	credit.IncomingWindow = window
	l.accept().says(credit)
	return l, len(client.All("flow link-credit=10")) > 0
}

// In a memory alarm, RabbitMQ gives new links credit, but no session window.
func TestLinkRoute_NewSenderWaitsForABlockedBroker(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		client := first.Connect("client")
		l, hasCredit := attachWithWindow(client, jmsBroker(last, "broker"), "orders", 0)
		if hasCredit {
			t.Fatal("the sender has credit during the alarm")
		}
		l.says(&frames.Flow{IncomingWindow: 10})
		client.Until("the alarm has ended", "flow link-credit=10")
	})
}

// The broker is slow: it takes one of each sender's two messages.
func TestLinkRoute_DepartedSendersHoldBackTheirTarget(t *testing.T) {
	const limit = 16 // links with one small message each fill the lowest mark
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		last.LeaveFree(4 << 20)
		client := first.Connect("client")
		var left []*jmsLink
		for {
			l, hasCredit := attachWithWindow(client, broker, "orders", 1)
			if !hasCredit || len(left) > limit {
				break
			}
			for i := range 2 {
				client.Write(amqptest.With(amqptest.Settled(0, uint32(2*len(left)+i)), amqptest.Text("m")))
			}
			client.Write(amqptest.Detach(0, true))
			left = append(left, l)
		}
		if len(left) != limit {
			t.Fatalf("%d senders have left a message, want %d", len(left), limit)
		}
		if _, hasCredit := attachWithWindow(first.Connect("other"), broker, "orders.other", 1); !hasCredit {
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
