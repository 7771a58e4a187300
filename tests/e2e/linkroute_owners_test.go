package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Clients with the same name in two tenants have subscriptions of their own, also at the same time.
func TestJMSRoute_Tenants(t *testing.T) {
	o := bubble.Options{Listener: config.Listener{MultiTenant: true}, LinkRoutes: []config.LinkRoute{{Pattern: "*/orders", Direction: "out", ContainerID: "broker"}}}
	for _, at := range []string{"A", "B", "E"} {
		t.Run(at, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, o, "A", "B").Line()
			m.AddEdge(o, "E").Join(m.Router("B"))
			m.Settle()
			broker := jmsBroker(m.Router("A"), "broker")
			subscribe := func(tenant string, a *frames.Attach) *Peer {
				p, open := m.Router(at).Dial(), Open("app")
				open.Hostname = tenant
				p.Handshake(open)
				p.BeginSession(0, Begin())
				p.Write(a)
				return p
			}
			var clients []*Peer
			for _, c := range []struct{ tenant, want string }{{"a", "sub@app%:a"}, {"b", "sub@app%:b"}, {"old", "sub@app"}} {
				p := subscribe(c.tenant, durableLink("sub"))
				existed := c.tenant == "old"
				if answerLookup(broker, "sub@app", "sub@app", existed); existed {
					answerLookup(broker, "sub@app%:old", "", false)
				}
				if asked := nextLink(broker).accept().asked; asked.Name != c.want || len(asked.DesiredCapabilities) > 0 {
					t.Errorf("the link of tenant %s is %q with %v, want %q", c.tenant, asked.Name, asked.DesiredCapabilities, c.want)
				}
				p.Want("", "attach ~orders")
				clients = append(clients, p)
			}
			for _, p := range clients {
				p.WantIdle("no link has replaced another")
			}

			global := durableLink("sub|global", "shared", "global")
			global.DesiredCapabilities = []amqp.Symbol{"SHARED-SUBS", "sluice.tenant:b"}
			subscribe("a", global)
			if name := nextLink(broker).accept().asked.Name; name != "sub@%:a|global" {
				t.Errorf("the global subscription is %q", name)
			}
		}))
	}
}

// A former name with @ and % keeps its backlog unless it may be another user's. Then the client is told.
func TestJMSRoute_ContestedNames(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		for _, c := range []struct {
			link         *frames.Attach
			queue, fresh string
		}{
			{durableLink("me@home 50%|1", "shared"), "me@home 50%", "me@home 50%@app|1"},
			{durableLink("a@b%c|d"), "a@b%c|d@app", "a@b%c@app|d"},
		} {
			p, former := first.Connect("app"), c.link.Name+"@app"
			p.Write(c.link)
			answerLookup(broker, former, c.queue, true)
			answerLookup(broker, c.fresh, "", false)
			if name := nextLink(broker).accept().asked.Name; name != former {
				t.Errorf("the link %q is %q at the broker", c.link.Name, name)
			}
			p.Want("", "attach ~orders")
		}

		p := first.Connect("other")
		p.Write(durableLink("sub@app%alice|1"))
		answerLookup(broker, "sub@app%alice|1@other", "sub@app%alice", true)
		answerLookup(broker, "sub@app%alice@other|1", "", false)
		p.Until("the broker has cut the name", "detach ~amqp:not-allowed")
		for _, name := range []string{"sub@app%alice|1", "sub@%alice|1", "sub@app%:acme|1"} {
			p = first.Connect("other")
			p.Write(durableLink(name, "shared"))
			p.Until(name, "detach ~amqp:not-allowed")
			broker.WantIdle(name)
		}
	})
}

// A container is not asked for a subscription unless its policy lets it serve the route.
func TestJMSRoute_UnsubscribeUnderContainerPolicy(t *testing.T) {
	for target, asked := range map[string]bool{"other": false, "orders": true, "orders.*": true, "*": true} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders, Vhosts: everybody(func(g *config.Group) { g.Targets = []string{target} })})
			broker, jms := jmsBroker(r, "broker"), jmsClient(r, "app")
			if asked {
				subscribeAt(jms, broker, unsubscribeLink("sub"))
				return
			}
			jms.Write(unsubscribeLink("sub"))
			broker.WantIdle("it may not serve the route")
			jms.Until("", "detach ~amqp:unauthorized-access")
		})
	}
}
