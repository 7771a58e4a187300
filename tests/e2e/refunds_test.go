package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A broker that cannot be drained would otherwise send messages that no receiver wants.
func TestDrainTakesBackTheCreditOfABroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker", In: true}}})
		broker, open := r.Accept(config.Connector{Role: config.RoleRouteContainer}), peer.Open("broker")
		open.Properties, _ = encoding.AppendAny(nil, encoding.Map{
			{Key: amqp.Symbol("product"), Value: "RabbitMQ"}, {Key: amqp.Symbol("version"), Value: "3.10.8"},
		})
		login(broker)
		broker.Write(open)
		answer(broker)
		in := r.Receiver("in", "q", 10)
		broker.Until("the receiver's credit", "flow link-credit=10")
		wait(1)
		in.Write(peer.Drain(peer.Flow(0, 0, 10)))
		wait(1)
		in.Want("the queue is empty", "flow delivery-count=10 link-credit=0")
		broker.Until("nobody wants a message now", "flow link-credit=0")
	})
}

func TestMessageThatExpiresBehindTheWindowReturnsItsCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, out := r.Receiver("in", "q", 0), newAnonymousClient(t, r)
		flow := peer.Flow(0, 0, 2)
		flow.HasNextIncomingID, flow.IncomingWindow = true, 1
		in.Write(flow)
		out.send("q", messaging.Header{})
		in.Want("the window takes one", "transfer")
		out.send("q", messaging.Header{HasTTL: true, TTL: 500})
		wait(2)
		out.send("q", messaging.Header{})
		flow.IncomingWindow = 10
		in.Write(flow)
		in.Want("the third takes the credit of the second", "transfer")
	})
}

func TestRoutedSenderGetsCreditWhenMemoryReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, MemoryLimit: 64 << 20})
		l := route(r, r.Broker("broker"), peer.Sending("s", 0, "orders"))
		charge := func(bytes int64) {
			for _, c := range r.Inside().All() {
				if c.Role == config.RoleNormal {
					c.Driver.Conn().Holder().Charge(bytes)
				}
			}
		}
		most := r.Memory().Share() * 2 / 3
		charge(most)
		l.says(peer.Flow(0, 0, 10))
		l.client.WantIdle("its connection holds too much")
		charge(-most)
		l.client.Until("nobody else says anything", "flow handle=0 link-credit=10")
	})
}
