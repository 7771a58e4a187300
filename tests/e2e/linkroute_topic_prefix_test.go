package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Without the prefix that it announces, ActiveMQ Classic takes a topic for a queue.
func TestRouteAddsTheBrokersTopicPrefix(t *testing.T) {
	for _, c := range []struct {
		name, announced, configured string
		capability                  amqp.Symbol
		want                        string
	}{
		{"topic", "topic://", "", "topic", "topic://orders"},
		{"queue", "topic://", "", "queue", "orders"},
		{"configured prefix", "topic://", "topic://", "topic", "topic://orders"},
		{"other broker", "", "", "topic", "orders"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{LinkRoutes: []config.LinkRoute{
					{Prefix: "orders", Direction: "in", ContainerID: "broker", AddExternalPrefix: c.configured},
					{Prefix: "orders", Direction: "out", ContainerID: "broker", AddExternalPrefix: c.configured},
				}})
				broker, open := r.DialBroker(), amqptest.Open("broker")
				if c.announced != "" {
					open.Properties = encodedMap("topic-prefix", c.announced)
				}
				broker.Handshake(open)

				receiver := amqptest.Receiving("r", 0, "orders")
				receiver.Source.Capabilities = []amqp.Symbol{c.capability}
				if l := route(r, broker, receiver); l.asked.Source.Address != c.want || l.answered.Source.Address != "orders" {
					t.Errorf("source: the broker sees %q and the client %q", l.asked.Source.Address, l.answered.Source.Address)
				}
				sender := amqptest.Sending("s", 0, "orders")
				sender.Target.Target.Capabilities = []amqp.Symbol{c.capability}
				if l := route(r, broker, sender); l.asked.Target.Target.Address != c.want || l.answered.Target.Target.Address != "orders" {
					t.Errorf("target: the broker sees %q and the client %q", l.asked.Target.Target.Address, l.answered.Target.Target.Address)
				}
			})
		})
	}
}

// Clients of ActiveMQ Classic write the scheme themselves, so routes and permissions name it.
func TestRouteWithScheme(t *testing.T) {
	for _, r := range []config.LinkRoute{{Prefix: "topic://prices"}, {Prefix: "topic://"}, {Pattern: "topic://*.tea"}, {Pattern: "topic://#"}} {
		t.Run(r.Prefix+r.Pattern, bubbles(func(t *testing.T) {
			r.Direction, r.ContainerID = "in", "broker"
			o := bubble.Options{LinkRoutes: []config.LinkRoute{r}}
			m := bubble.NewMesh(t, o, "A", "B")
			m.Join("B", "A", 1)
			o.Vhosts = everybody(func(g *config.Group) { g.Targets, g.TargetPatterns = []string{"topic://prices.#"}, true })
			m.AddEdge(o, "E").Join(m.Router("A"))
			broker := jmsBroker(m.Router("B"), "broker")
			m.Settle()
			const name = "topic://prices.tea"
			if got := route(m.Router("E"), broker, amqptest.Sending("s", 0, name)).asked.Target.Target.Address; got != name {
				t.Errorf("the broker sees %q", got)
			}
			other := m.Router("E").Connect("other")
			other.Write(amqptest.Sending("s", 0, "topic://wages.tea"))
			other.Until("", "detach ~unauthorized-access")
		}))
	}
}
