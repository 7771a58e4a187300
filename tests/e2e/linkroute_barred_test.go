package e2e

import (
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A container that the policy bars from a link route draws no links from other routers.
func TestLinkRoute_BarredContainerIsNotAnnounced(t *testing.T) {
	sources := func(names ...string) []config.Vhost {
		return everybody(func(g *config.Group) { g.Sources = names })
	}
	for _, edge := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "q", Direction: "in", ContainerID: "broker"}}}
			m := bubble.NewMesh(t, o, "A", "B").Line()
			var running config.Config
			o.Vhosts, o.Configure = sources("other"), func(c *config.Config) { running = *c }
			var r *bubble.Router
			if edge {
				r = m.AddEdge(o, "C")
				r.Join(m.Router("A"))
			} else {
				r = m.Add(o, "C")
				m.Join("A", "C", 1)
			}
			m.Settle()
			allow := func(names ...string) {
				next := running
				next.Vhosts = sources(names...)
				if _, err := r.Reload(&next); err != nil {
					t.Fatal(err)
				}
				m.Settle()
			}
			attach := func(client string, broker *Peer) {
				t.Helper()
				p := m.Router("A").Connect(client)
				p.Write(Sending("out", 0, "q.1"))
				nextLink(broker).accept()
				p.Until(client, "attach ~q.1")
			}
			barred, good := r.Broker("broker"), m.Router("B").Broker("broker")
			m.Settle()
			for _, client := range []string{"a", "b", "c"} {
				attach(client, good)
			}

			allow("q.*")
			allow("other")
			for _, client := range []string{"d", "e"} {
				attach(client, good)
			}

			allow("q.*")
			good.Drop()
			m.Settle()
			attach("f", barred)
		})
	}
}
