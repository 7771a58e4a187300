package e2e

import (
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// delayingLink is the attach of an anonymous JMS producer.
func delayingLink() *frames.Attach {
	a := amqptest.Sending("out", 0, "")
	a.DesiredCapabilities = []amqp.Symbol{"DELAYED_DELIVERY"}
	return a
}

// scheduledFor returns a message with the annotation x-opt-delivery-KEY.
func scheduledFor(t *testing.T, to string, key amqp.Symbol, value any) []byte {
	return encoded(t, &messaging.Message{
		MessageAnnotations: encoding.Map{{Key: "x-opt-delivery-" + key, Value: value}},
		Properties:         &messaging.Properties{To: to}, Body: "m",
	})
}

func TestAnonymousDelay_ReachesBroker(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		broker, p := jmsBroker(last, "broker"), jmsClient(first, "app")
		if got := p.Attach(delayingLink()).OfferedCapabilities; !slices.Contains(got, "DELAYED_DELIVERY") {
			t.Fatalf("the link offers %v", got)
		}
		message := scheduledFor(t, "orders", "time", time.Now().Add(time.Hour).UnixMilli())
		p.Write(amqptest.With(amqptest.Transfer(0, 0), message))
		shortly()
		l := nextLink(broker)
		reply := answerTo(&l.asked)
		reply.OfferedCapabilities = l.asked.DesiredCapabilities
		l.says(reply)
		l.says(amqptest.Flow(0, 0, 1))
		if _, got, _ := broker.Message(""); !slices.Equal(got, message) {
			t.Errorf("the broker got %q", got)
		}
		l.says(amqptest.Accept(0))
		p.Until("", "disposition state=accepted")
	})
}

// Neither a plain address nor a broker without the capability gets a message before its time.
func TestAnonymousDelay_NeverEarly(t *testing.T) {
	overAnonymousPaths(t, orders, func(t *testing.T, first, last *bubble.Router) {
		plain, b := last.Receiver("plain", "q", 100), newStoringBroker(last, false)
		p := &relayClient{Peer: nmsClient(first), outcomes: map[uint32]string{}}
		p.Attach(delayingLink())
		now, later := time.Now().UnixMilli(), time.Now().Add(time.Hour).UnixMilli()
		for i, to := range []string{"q", "orders"} {
			id := uint32(6 * i)
			p.Write(
				amqptest.With(amqptest.Transfer(0, id), scheduledFor(t, to, "time", now)),
				amqptest.With(amqptest.Transfer(0, id+1), scheduledFor(t, to, "time", later)),
				amqptest.With(amqptest.Transfer(0, id+2), scheduledFor(t, to, "time", encoding.Timestamp(later))),
				amqptest.With(amqptest.Transfer(0, id+3), scheduledFor(t, to, "delay", int32(1000))),
				amqptest.With(amqptest.Transfer(0, id+4), messageFor(t, to, "m")),
				amqptest.With(amqptest.Settled(0, id+5), scheduledFor(t, to, "time", later)),
			)
			p.wantOutcome(id+1, id+3, "amqp:not-implemented")
		}
		b.wantStored(t, "orders", "m", "m")
		if got, lost := acceptTransfers(plain), droppedAt(first); got != 2 || lost != 2 {
			t.Errorf("the plain receiver got %d messages, and %d count as lost; want 2 each", got, lost)
		}
	})
}

func TestAnonymousDelay_FailsCommit(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		c, in := n.client(), n.near.Receiver("plain", "q", 10)
		l := c.attach(delayingLink())
		c.declare()
		c.sendEncoded(l, scheduledFor(t, "q", "delay", int64(60_000)))
		wantTxnError(t, c.discharge(false), "amqp:transaction:rollback", "delivery delay")
		in.WantIdle("the message is not delivered early")
	})
}
