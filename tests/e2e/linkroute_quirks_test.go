package e2e

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/tests/harness/bubble"
)

func quarkusClient(r *bubble.Router) *amqptest.Peer {
	p, open := r.Dial(), amqptest.Open("quarkus")
	product := encoding.Map{{Key: amqp.Symbol("product"), Value: "vertx-amqp-client"}}
	open.Properties = orPanic(encoding.AppendAny(nil, product))
	p.Handshake(open)
	p.BeginSession(0, amqptest.Begin())
	return p
}

func TestLinkRoute_QuarkusRecovers(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, app := jmsBroker(last, "broker"), quarkusClient(first)
		subscribeAt(app, broker, amqptest.Receiving("in", 0, "orders"))
		broker.Drop()
		app.WantEnd("no detach comes first")

		app = quarkusClient(first)
		app.Write(amqptest.Receiving("in", 0, "orders"))
		time.Sleep(time.Second)
		app.Want("it would never retry an attach that a crash left unanswered", "attach ~orders")
		time.Sleep(10 * time.Second)
		app.Want("no detach follows", "close")

		app = quarkusClient(first)
		app.Write(amqptest.Receiving("in", 0, "orders"), amqptest.Flow(0, 0, 7))
		time.Sleep(4 * time.Second)
		app.Want("", "attach ~orders")
		broker = jmsBroker(last, "broker")
		l := nextLink(broker)
		reply := answerTo(&l.asked)
		reply.InitialDeliveryCount = 1000
		l.says(reply)
		broker.Until("the credit has waited", "flow link-credit=7")
		app.WantIdle("the link has had its answer")

		app.Write(amqptest.Receiving("second", 1, "orders"))
		nextLink(broker)
		broker.Drop()
		app.Want("a hang-up answers it too", "attach ~second")
		app.WantEnd("no detach follows")
	})
}

func TestLinkRoute_QuarkusHearsALateRefusal(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		app := quarkusClient(first)
		app.Write(amqptest.Receiving("in", 0, "orders"))
		time.Sleep(time.Second)
		app.Want("", "attach")
		nextLink(jmsBroker(last, "broker")).refuse(amqp.Errorf(amqp.CondNotFound, "no such queue"))
		app.Want("no second attach comes first", "detach ~amqp:not-found")
	})
}

// overrunWindow has a broker send one message, until it is so many frames beyond the session window. The client does
// not read meanwhile.
func overrunWindow(first, last *bubble.Router, beyond int64) (l *routed, size int) {
	l = route(first, jmsBroker(last, "broker"), amqptest.Receiving("in", 0, "orders"))
	l.client.Write(amqptest.Flow(0, 0, 2))
	part := make([]byte, 16000)
	for f := amqptest.Transfer(0, 0); l.broker.Window(l.channel) > -beyond; f = amqptest.Next(0) {
		l.sends(amqptest.More(f), part)
		size += len(part)
	}
	l.sends(amqptest.Next(0), nil)
	return l, size
}

// Qpid Broker-J looks at the window only before a message.
func TestLinkRoute_BrokerFinishesItsMessage(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		l, size := overrunWindow(first, last, 100)
		if _, payload, _ := l.client.Message("the excess has waited"); len(payload) != size {
			t.Errorf("%d of %d bytes arrived", len(payload), size)
		}
		l.client.Write(amqptest.Accept(0))
		l.broker.Until("", "disposition state=accepted")
		l.sends(amqptest.Settled(0, 1), amqptest.Text("next"))
		l.client.Message("the window is open again")
	})
}

func TestLinkRoute_OverrunIsBounded(t *testing.T) {
	const violation = "end ~condition=amqp:session:window-violation"
	t.Run("next message", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		l, _ := overrunWindow(r, r, 1)
		l.sends(amqptest.Transfer(0, 1), amqptest.Text("next"))
		l.broker.Until("only a message that has begun may go on", violation)
	}))
	t.Run("quota", bubbles(func(t *testing.T) {
		l := receiving(t, 1)
		for _, c := range l.Inside().All() {
			c.Driver.Do(func(c *transport.Conn) { c.MaxOverflow = 1 << 20 })
		}
		for f := amqptest.Transfer(0, 0); l.broker.Window(l.channel) > -100; f = amqptest.Next(0) {
			l.sends(amqptest.More(f), make([]byte, 16000))
		}
		l.broker.Until("the connection holds too much", violation)
	}))
}
