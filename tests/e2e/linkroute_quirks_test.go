package e2e

import (
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/control/config"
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

// nmsClient follows the JMS mapping, and names no product.
func nmsClient(r *bubble.Router) *amqptest.Peer {
	p, open := r.Dial(), amqptest.Open("nms")
	open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container", "SHARED-SUBS"}
	p.Handshake(open)
	p.BeginSession(0, amqptest.Begin())
	return p
}

func TestLinkRoute_QuarkusRecovers(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		recoverByReconnecting(last, func() *amqptest.Peer { return quarkusClient(first) })
	})
}

func TestLinkRoute_NMSRecovers(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		recoverByReconnecting(last, func() *amqptest.Peer { return nmsClient(first) })
	})
}

func TestLinkRoute_ClientRecovery(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Listener: config.Listener{ClientRecovery: "reconnect"}})
		recoverByReconnecting(r, func() *amqptest.Peer { return r.Connect("unknown") })

		command := r.Connect("sluice-receive-1")
		command.Write(amqptest.Receiving("in", 0, "orders"))
		command.Until("a command shows the refusal", "detach ~qd:no-route-to-dest")
	})(t)
}

// shareDuringOutage attaches a shared consumer as NMS does, and expects the answer although no broker is connected.
func shareDuringOutage(r *bubble.Router, a *frames.Attach) *amqptest.Peer {
	app := nmsClient(r)
	app.T.Helper()
	app.Write(a, amqptest.Flow(0, 0, 7))
	time.Sleep(time.Second)
	var answer frames.Attach
	app.Want("NMS cannot restore a consumer that is answered late", "attach").Decode(&answer)
	if !slices.Contains(answer.OfferedCapabilities, "SHARED-SUBS") {
		app.T.Errorf("the client is offered %v", answer.OfferedCapabilities)
	}
	return app
}

// plainBroker is like jmsBroker, but offers nothing in its open.
func plainBroker(r *bubble.Router, id string) *amqptest.Peer {
	p := r.DialBroker()
	p.Handshake(amqptest.Open(id))
	time.Sleep(3 * time.Second)
	return p
}

func TestLinkRoute_NMSSharesASubscription(t *testing.T) {
	for name, c := range map[string]struct {
		connect func(*bubble.Router, string) *amqptest.Peer
		onLink  []amqp.Symbol
	}{
		"offer in the open":   {jmsBroker, nil},
		"offer in the attach": {plainBroker, []amqp.Symbol{"SHARED-SUBS"}},
	} {
		t.Run(name, func(t *testing.T) {
			overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
				app := shareDuringOutage(first, durableLink("sub", "topic", "shared"))
				time.Sleep(10 * time.Second)
				app.Want("no detach follows", "close")

				app = shareDuringOutage(first, durableLink("sub", "topic", "shared"))
				l := nextLink(c.connect(last, "broker"))
				reply := answerTo(&l.asked)
				reply.OfferedCapabilities = c.onLink
				l.says(reply)
				l.peer.Until("the credit has waited", "flow link-credit=7")
				l.peer.Write(amqptest.Frame{Channel: l.channel, Body: amqptest.Transfer(0, 0), Payload: amqptest.Text("news")})
				app.Want("no second attach comes first", "transfer")
			})
		})
	}
}

func TestLinkRoute_BrokerLacksPromisedSharing(t *testing.T) {
	volatile := amqptest.Receiving("sub|volatile1", 0, "orders")
	volatile.Source.Capabilities = []amqp.Symbol{"topic", "shared"}
	for name, c := range map[string]struct {
		attach   *frames.Attach
		atBroker string
	}{
		"durable":  {durableLink("sub", "topic", "shared"), "detach !closed"},
		"volatile": {volatile, "detach closed"},
	} {
		t.Run(name, func(t *testing.T) {
			overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
				app := shareDuringOutage(first, c.attach)
				l := nextLink(plainBroker(last, "broker")).accept()
				app.Want("the offer is taken back", "detach closed ~amqp:not-implemented ~SHARED-SUBS")
				app.WantIdle("the client stays connected")
				l.peer.Want("the broker gets no credit, and keeps a durable subscription", c.atBroker)
			})
		})
	}
}

// The router takes back only what it has offered itself.
func TestLinkRoute_NothingPromised(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		shared := durableLink("sub", "topic", "shared")
		jms := jmsClient(first, "jms")
		jms.Write(shared)
		time.Sleep(time.Second)
		jms.WantIdle("Qpid JMS waits for the broker's answer")
		broker := plainBroker(last, "broker")
		nextLink(broker).accept()
		jms.Want("", "attach !offered-capabilities")
		jms.WantIdle("the client decides")

		nms := nmsClient(first)
		subscribeAt(nms, broker, shared)
		nms.WantIdle("so does NMS while the broker is connected")
	})
}

func TestLinkRoute_NMSWaitsForADynamicNode(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		app, a := nmsClient(r), amqptest.Receiving("temporary", 0, "")
		node := encoding.Map{{Key: amqp.Symbol("x-opt-qd.address"), Value: "orders"}}
		a.Source.Dynamic, a.Source.DynamicNodeProperties = true, orPanic(encoding.AppendAny(nil, node))
		app.Write(a)
		time.Sleep(time.Second)
		app.WantIdle("only the broker can name the node")
	})(t)
}

func TestLinkRoute_NMSUnsubscribesDuringAnOutage(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		app := nmsClient(r)
		app.Write(unsubscribeLink("sub"))
		time.Sleep(time.Second)
		app.WantIdle("an answer without a source would be a refusal")
	})(t)
}

// recoverByReconnecting takes a client that never restores a detached link through the outages of a broker at last.
func recoverByReconnecting(last *bubble.Router, connect func() *amqptest.Peer) {
	broker, app := jmsBroker(last, "broker"), connect()
	subscribeAt(app, broker, amqptest.Receiving("in", 0, "orders"))
	broker.Drop()
	app.WantEnd("no detach comes first")

	app = connect()
	app.Write(amqptest.Receiving("in", 0, "orders"))
	time.Sleep(time.Second)
	app.Want("it would never retry an attach that a crash left unanswered", "attach ~orders")
	time.Sleep(10 * time.Second)
	app.Want("no detach follows", "close")

	app = connect()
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
