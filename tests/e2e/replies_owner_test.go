package e2e

import (
	"path"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
)

const unauthorizedAccess = "amqp:unauthorized-access"

func playEdge(r *bubble.Router, id string) *Peer { return r.DialEdgeFrom("10.0.0.1").Connect(id) }

func TestReplyAddress_OnlyItsOwnerReceives(t *testing.T) {
	generous := everybody(func(g *config.Group) {
		g.Sources, g.Targets, g.AllowDynamicSource, g.AllowAnonymousSender = []string{"*", "_topo/0/A/temp.*", "_local/temp.*"}, []string{"*"}, true, true
	})
	for name, vhosts := range map[string][]config.Vhost{"no policy": nil, "policy": generous} {
		for kind, create := range map[string]func(*bubble.Router) (*Peer, string){
			"dynamic source":  func(r *bubble.Router) (*Peer, string) { return requester(r, "owner", 10, 100) },
			"temporary queue": func(r *bubble.Router) (*Peer, string) { p := r.Connect("owner"); return p, temporaryQueue(p) },
		} {
			t.Run(name+", "+kind, bubbles(func(t *testing.T) {
				r := bubble.NewMesh(t, bubble.Options{Vhosts: vhosts}, "A").Router("A")
				owner, address := create(r)
				last := path.Base(address)
				for _, other := range []*Peer{r.Connect("owner"), playEdge(r, "E")} {
					for i, source := range []string{address, address + "/", "_local/" + last, "_edge/A/" + last, "//host/_topo/all/A/" + last} {
						wantRefused(other, uint32(i), source, unauthorizedAccess)
					}
				}
				service := r.Connect("service")
				service.Attach(Sending("replies", 0, ""))
				reply(t, service, address, 0, true)
				owner.Until("the reply", "transfer")
				owner.WantAnything()
				owner.Attach(Receiving("second", 5, "_local/"+last))
				owner.WantIdle("the owner may have more receivers")
				owner.Drop()
				wantRefused(service, 1, address, unauthorizedAccess)
				service.Attach(Receiving("named", 2, "_local/temp.sensor"))
				service.WantIdle("the router has not made this name")
			}))
		}
	}
}

func TestReplyAddress_AtAnEdgeRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		edge := m.AddEdge(bubble.Options{}, "E")
		first := edge.Join(m.Router("A"))
		m.Settle()
		edge.Join(m.Router("B"))
		owner, address := requester(edge, "owner", 10, 100)
		wantRefused(edge.Connect("other"), 0, address, unauthorizedAccess)

		impostor, downlink := playEdge(m.Router("B"), "F"), Receiving("down", 0, "E/"+path.Base(address))
		downlink.Source.Capabilities = []amqp.Symbol{qd.CapDownlink}
		impostor.Write(downlink)
		impostor.Until("no edge router has the name of a reply address", "detach closed ~amqp:invalid-field")

		service := m.Router("B").Connect("service")
		service.Attach(Sending("replies", 0, ""))
		reply(t, service, address, 0, true)
		m.Soon()
		owner.Until("the reply", "transfer")
		first.Cut()
		m.Settle()
		reply(t, service, address, 1, true)
		m.Soon()
		owner.Until("the reply after a failover", "transfer")
	})
}

// Management identifies the connection of a client's link route by the request's reply-to.
func TestReplyAddress_NoLinkRouteForAnotherConnection(t *testing.T) {
	for _, target := range []string{"$management", ""} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.NewMesh(t, bubble.Options{}, "A").Router("A")
			other, replyTo := requester(r, "other", 10, 100)
			edge := playEdge(r, "E")
			edge.Attach(Sending("requests", 0, target))
			edge.Until("", "flow")
			edge.Write(With(Settled(0, 0), encoded(t, &messaging.Message{
				Properties: &messaging.Properties{To: "$management", ReplyTo: replyTo},
				ApplicationProperties: encoding.Map{
					{Key: "operation", Value: "CREATE"}, {Key: "type", Value: "org.apache.qpid.dispatch.router.connection.linkRoute"}, {Key: "name", Value: "x"},
				},
				Body: encoding.Map{{Key: "pattern", Value: "a.#"}, {Key: "direction", Value: "in"}},
			})))
			other.Until("the refusal", "transfer")
			if routes := r.LinkRoutes(); len(routes) != 0 {
				t.Errorf("target %q: routes %+v", target, routes)
			}
		})
	}
}
