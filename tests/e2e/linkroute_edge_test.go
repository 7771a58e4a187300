package e2e

import (
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// edged returns an interior router A with an edge router E.
func edged(t *testing.T) (a, e *bubble.Router) {
	m := bubble.NewMesh(t, bubble.Options{}, "A")
	a, e = m.Router("A"), m.AddEdge(bubble.Options{}, "E")
	e.Join(a)
	m.Settle()
	return a, e
}

// carry sends a message over a routed link, and has it accepted.
func carry(client, broker *Peer, channel uint16) {
	client.T.Helper()
	client.Until("", "attach")
	broker.Write(On(channel, Flow(0, 0, 1)))
	client.Until("", "flow link-credit=1")
	client.Write(With(Transfer(0, 0), []byte("x")))
	broker.Until("", "transfer payload=1")
	broker.Write(On(channel, Accept(0)))
	client.Until("", "disposition settled state=accepted")
}

// A client of an edge router gets to a broker of the interior, and a client of the interior to
// one of an edge router.
func TestRouteThroughAnEdge(t *testing.T) {
	t.Run("up", bubbles(func(t *testing.T) {
		a, e := edged(t)
		addRoutes(t, a, orders...)
		broker := a.Broker("broker")
		p := e.Connect("client")
		p.Write(Sending("s", 0, "orders"))
		channel, asked := attachAt(broker)
		if asked.Name != "s" {
			t.Errorf("name %q", asked.Name)
		}
		carry(p, broker, channel)
		other := e.Connect("other")
		other.Write(Sending("s", 0, "elsewhere"))
		other.Want("it is no link route", "attach")
		other.WantIdle("and an address without receivers")
		broker.Drop()
		p.Want("", "detach closed ~routed-link-lost")
		p.Write(Detach(0, true), Sending("again", 0, "orders"))
		p.Want("", "attach")
		p.Want("there is a route, and nobody behind it", "detach ~qd:no-route-to-dest")
	}))
	t.Run("down", bubbles(func(t *testing.T) {
		a, e := edged(t)
		addRoutes(t, e, orders[:2]...) // one for $coordinator would be announced as unavailable
		broker := e.Broker("broker")
		p := a.Connect("client")
		p.Write(Sending("s", 0, "orders"))
		channel, _ := attachAt(broker)
		carry(p, broker, channel)
		broker.Drop()
		p.Want("", "detach closed ~routed-link-lost")
		if n := len(a.LinkRoutes()); n != 0 {
			t.Errorf("%d routes are left", n)
		}
	}))
	t.Run("from edge to edge", bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		e, f := m.AddEdge(bubble.Options{}, "E"), m.AddEdge(bubble.Options{}, "F")
		e.Join(m.Router("A"))
		f.Join(m.Router("B"))
		addRoutes(t, f, orders...)
		broker := f.Broker("broker")
		m.Settle()
		p := e.Connect("client")
		p.Write(Sending("s", 0, "orders"))
		channel, _ := attachAt(broker)
		carry(p, broker, channel)
	}))
}

// An edge router that gets no answer treats the address like any other, after a while.
func TestRouteWithoutAnswer(t *testing.T) {
	bubbles(func(t *testing.T) {
		u := newUplinked(t)
		for _, a := range []*frames.Attach{
			{Handle: 7, Role: amqp.RoleSender, Source: &messaging.Source{Address: "replies"}, HasInitialDeliveryCount: true},
			{Handle: 8, Role: amqp.RoleReceiver, Target: messaging.TargetField{Target: &messaging.Target{Address: "$management"}}},
			{Handle: 9, Role: amqp.RoleReceiver, Target: messaging.TargetField{Target: &messaging.Target{Address: "lookup"}}},
		} {
			a.Name, a.SenderSettleMode = u.asking[0], amqp.SenderSettleMixed
			u.asking = u.asking[1:]
			u.p.Write(On(1, a))
		}
		u.p.Write(On(1, Flow(9, 0, 10)))
		p := u.Connect("client")
		p.Write(Sending("s", 0, "orders"))
		u.p.Until("a question", "[1] transfer settled=true")
		p.WantIdle("it waits for the answer")
		time.Sleep(5 * time.Second)
		p.Until("", "attach")
	})(t)
}

// A client asks for links that match a pattern, and gets them on its connection.
func TestRouteToAClient(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		service := r.Connect("service")
		service.Write(Sending("requests", 0, "$management"))
		replies := Receiving("replies", 1, "")
		replies.Source.Dynamic = true
		var a frames.Attach
		service.Until("", "attach")
		service.Write(replies)
		service.Until("", "attach ~temp.").Decode(&a)
		service.Write(Flow(1, 0, 10))
		service.Write(With(Transfer(0, 0), encoded(t, &messaging.Message{
			Properties: &messaging.Properties{ReplyTo: a.Source.Address, CorrelationID: "1"},
			ApplicationProperties: encoding.Map{
				{Key: "operation", Value: "CREATE"}, {Key: "type", Value: "org.apache.qpid.dispatch.router.connection.linkRoute"}, {Key: "name", Value: "mine"},
			},
			Body: encoding.Map{{Key: "pattern", Value: "mine/#"}, {Key: "direction", Value: "in"}},
		})))
		m, err := messaging.DecodeMessage(service.Until("the reply", "transfer handle=1").Payload)
		if err != nil || len(m.ApplicationProperties) == 0 {
			t.Fatal(err)
		}
		if l := r.LinkRoutes(); len(l) != 1 || l[0].Container != "service" {
			t.Fatalf("routes %+v after reply %+v", l, m)
		}
		service.All("")
		p := r.Connect("client")
		p.Write(Sending("s", 0, "mine.a"))
		channel, _ := attachAt(service)
		carry(p, service, channel)
		service.Drop()
		p.Want("", "detach closed ~routed-link-lost")
		if n := len(r.LinkRoutes()); n != 0 {
			t.Errorf("%d routes are left", n)
		}
	})(t)
}
