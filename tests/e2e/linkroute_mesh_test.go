package e2e

import (
	"fmt"
	"strings"
	"testing"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// attachAt has the broker take on the next link that it is asked for, and returns the channel.
func attachAt(broker *Peer) (channel uint16, asked *frames.Attach) {
	broker.T.Helper()
	channel, asked = began(broker), new(frames.Attach)
	broker.Want("", "attach").Decode(asked)
	broker.Write(On(channel, answerTo(asked)))
	return channel, asked
}

// Only the router with the broker has the route in its configuration. A client two hops away
// gets there, and everything passes as on one router.
func TestRouteOverAMesh(t *testing.T) {
	t.Run("sending", bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		addRoutes(t, m.Router("C"), orders...)
		broker := m.Router("C").Broker("broker")
		m.Soon()
		a := everything(false)
		p := m.Router("A").Connect("client")
		p.Write(a)
		channel, asked := attachAt(broker)
		sameAttach(t, "", asked, a)
		p.Want("", "attach")
		broker.Write(On(channel, Flow(0, 4711, 2)))
		p.Want("", "flow delivery-count=4711 link-credit=2")
		p.Write(With(Transfer(0, 0), []byte("x")), Transfer(0, 1))
		broker.Want("", "transfer delivery-tag=0x00000000 payload=1")
		broker.Want("", "transfer delivery-tag=0x00000001 payload=0")
		broker.Write(On(channel, Settle(0, messaging.Released)), On(channel, Accept(1)))
		p.Want("", "disposition first=0 settled state=released")
		p.Want("", "disposition first=1 settled state=accepted")
		p.Write(Detach(0, false))
		p.Want("", "detach !closed")
		broker.Want("", "detach !closed")
		broker.Write(On(channel, Detach(0, false)))
		broker.Want("", "end")
	}))
	t.Run("receiving", bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		addRoutes(t, m.Router("C"), orders...)
		broker := m.Router("C").Broker("broker")
		m.Soon()
		p := m.Router("A").Connect("client")
		p.Write(Receiving("r", 0, "orders"))
		channel, _ := attachAt(broker)
		p.Want("", "attach")
		p.Write(Drain(Flow(0, 0, 5)))
		broker.Want("", "flow link-credit=5 drain")
		broker.Write(With(Transfer(0, 0), []byte("x")).On(channel), On(channel, Drain(Flow(0, 5, 0))))
		p.Want("", "transfer")
		p.Want("", "flow delivery-count=5 link-credit=0 drain")
		p.Write(Accept(0))
		broker.Want("", "disposition settled state=accepted")
		broker.Write(On(channel, &frames.End{Error: notFound}))
		p.Want("", `detach closed error={condition=amqp:not-found description="gone"}`)
	}))
}

// A route that nobody serves any more is forgotten everywhere.
func TestRouteWithdrawnFromAMesh(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		addRoutes(t, m.Router("B"), orders...)
		broker := m.Router("B").Broker("broker")
		m.Soon()
		p := m.Router("A").Connect("client")
		p.Write(Receiving("r", 0, "orders"))
		attachAt(broker)
		p.Want("", "attach")
		broker.Drop()
		p.Want("", "detach closed ~routed-link-lost")
		m.Soon()
		p.Write(Detach(0, true), Receiving("again", 0, "orders"))
		p.Want("it is an address like any other", "attach source={address=\"orders\" expiry-policy=link-detach}")
	})(t)
}

// The connection between the routers is lost: each end of the link hears of it.
func TestRouteOverALostTrunk(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
		cable := m.Join("A", "B", 1)
		m.Settle()
		addRoutes(t, m.Router("B"), orders...)
		broker := m.Router("B").Broker("broker")
		m.Soon()
		p := m.Router("A").Connect("client")
		p.Write(Sending("s", 0, "orders"))
		attachAt(broker)
		p.Want("", "attach")
		cable.Cut()
		p.Want("", "detach closed ~routed-link-lost")
		broker.Want("", "detach closed !error")
	})(t)
}

// Brokers at several routers: those that are near go first, and others take turns. Links of a
// transaction stay together on every hop.
func TestRouteToSeveralRouters(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C")
		m.Join("A", "B", 1)
		m.Join("A", "C", 1)
		m.Settle()
		var brokers []*Peer
		for _, id := range []string{"B", "C"} {
			addRoutes(t, m.Router(id), orders...)
			brokers = append(brokers, m.Router(id).Broker("broker"), m.Router(id).Broker("broker"))
		}
		m.Soon()
		coordinator := Sending("txn", 0, "")
		coordinator.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		for i := range 4 {
			p := m.Router("A").Connect(fmt.Sprint("client", i))
			p.Write(coordinator, Sending("s", 1, "orders"), Receiving("r", 2, "orders"))
		}
		for i, b := range brokers {
			var links, sessions int
			for _, f := range b.All("") {
				switch {
				case strings.Contains(f.Text, "] attach"):
					links++
				case strings.Contains(f.Text, "] begin"):
					sessions++
				}
			}
			if links != 3 || sessions != 1 {
				t.Errorf("broker %d has %d links in %d sessions", i, links, sessions)
			}
		}
		near := m.Router("B").Connect("near")
		near.Write(Sending("s", 0, "orders"))
		if len(brokers[0].All("attach"))+len(brokers[1].All("attach")) != 1 {
			t.Error("the brokers of this router go first")
		}
	})(t)
}

// addRoutes adds link routes to a router that runs.
func addRoutes(t *testing.T, r *bubble.Router, list ...config.LinkRoute) {
	t.Helper()
	for _, l := range list {
		if _, err := r.CreateLinkRoute(bubble.Route(t, l)); err != nil {
			t.Fatal(err)
		}
	}
}
