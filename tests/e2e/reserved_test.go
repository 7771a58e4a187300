package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/mesh"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
)

// managedBy returns the ID of the router that answers a new client of r at target.
func managedBy(t *testing.T, m *bubble.Mesh, r *bubble.Router, target string) string {
	t.Helper()
	p, replyTo := requester(r, "operator", 10, 100)
	p.Write(Sending("requests", 1, target))
	m.Soon()
	p.Until("management takes requests", "flow handle=1")
	p.Write(With(Settled(1, 0), encoded(t, &messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: replyTo},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: "QUERY"}, {Key: "entityType", Value: "org.apache.qpid.dispatch.router"}},
		Body:                  encoding.Map{{Key: "attributeNames", Value: []any{"id"}}},
	})))
	answer, err := messaging.DecodeMessage(p.Until("management answers", "transfer").Payload)
	if err != nil {
		t.Fatal(err)
	}
	p.Drop()
	rows, _ := answer.Body.(encoding.Map).Get("results")
	return strings.Trim(fmt.Sprint(rows), "[]")
}

// wantRefused attaches a receiver, and expects it to be refused with a condition.
func wantRefused(p *Peer, handle uint32, source, condition string) {
	p.T.Helper()
	p.Write(Receiving(fmt.Sprint("refused ", handle), handle, source))
	p.Until(source, "detach closed ~condition="+condition)
	p.Write(Detach(handle, true))
}

func bothWays(pattern string) []config.LinkRoute {
	return []config.LinkRoute{{Pattern: pattern, Direction: "in", ContainerID: "broker"}, {Pattern: pattern, Direction: "out", ContainerID: "broker"}}
}

func TestReserved_LinkRoutesDoNotApply(t *testing.T) {
	for _, at := range []string{"A", "E"} {
		for _, pattern := range []string{"$management/#", "*", "#"} {
			t.Run(at+" "+pattern, bubbles(func(t *testing.T) {
				m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
				m.AddEdge(bubble.Options{}, "E").Join(m.Router("A"))
				m.AddEdge(bubble.Options{}, "F").Join(m.Router("B"))
				addRoutes(t, m.Router(at), bothWays(pattern)...)
				broker := m.Router(at).Broker("broker")
				m.Settle()
				for _, id := range []string{"A", "B", "E", "F"} {
					for _, target := range []string{"$management", "/$management", "amqp://host/$management/", "$management.", "_local/$management"} {
						if got := managedBy(t, m, m.Router(id), target); got != id {
							t.Errorf("%s at %s is answered by %q", target, id, got)
						}
					}
					p := m.Router(id).Connect("client")
					for i, source := range []string{"$management", "_local/$management", qd.Lookup, "/" + qd.Lookup, qd.Tracking, qd.Heartbeat} {
						wantRefused(p, uint32(i), source, "amqp:not-allowed")
					}
				}
				if got := managedBy(t, m, m.Router("F"), "_topo/0/B/$management"); got != "B" {
					t.Errorf("B is answered for by %q", got)
				}
				broker.WantIdle("no link has been routed")
			}))
		}
	}
}

func TestReserved_BrokersKeepTheirNodes(t *testing.T) {
	for _, target := range []string{"$cbs", "queue/$management", "$management/queue", "$coordinator"} {
		t.Run(target, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
			m.AddEdge(bubble.Options{}, "E").Join(m.Router("B"))
			addRoutes(t, m.Router("A"), bothWays("#")...)
			broker := m.Router("A").Broker("broker")
			m.Settle()
			m.Router("E").Connect("client").Write(Sending("s", 0, target))
			m.Soon()
			if _, asked := attachAt(broker); asked.Target.Target.Address != target {
				t.Errorf("the broker got a link to %q", asked.Target.Target.Address)
			}
			broker.Drop()
		}))
	}
}

// A configuration built in Go is not checked as a file is.
func TestReserved_AutoLinksAndExchanges(t *testing.T) {
	for _, name := range []string{"$management", "_local/$management", qd.Lookup} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{
				AutoLinks: []config.AutoLink{{Address: name, ContainerID: "broker"}},
				Exchanges: []config.Exchange{{Name: "tap", Address: name}, {Name: "feed", Address: "feed"}},
				Bindings:  []config.Binding{{Exchange: "tap", Key: "#", NextHop: "copies"}, {Exchange: "feed", Key: "#", NextHop: name}},
			}, "A")
			r := m.Router("A")
			broker, copies := r.Broker("broker"), r.Receiver("copies", "copies", 10)
			edge := m.AddEdge(bubble.Options{}, "E")
			edge.Join(r)
			m.Settle()
			edge.Receiver("looked up", "orders", 1)
			for _, target := range []string{"$management", "_local/$management"} {
				if got := managedBy(t, m, r, target); got != "A" {
					t.Errorf("%s is answered by %q", target, got)
				}
			}
			broker.WantIdle("the auto-link is not attached")
			copies.WantIdle("the exchange gets nothing")
			if l := r.AutoLinks()[0]; !strings.Contains(l.LastError, "reserved") {
				t.Errorf("the auto-link's error is %q", l.LastError)
			}
			feed := r.Sender("feed", "feed")
			feed.Write(With(Transfer(0, 0), Text("m")))
			feed.Until("the binding leads nowhere", "disposition state=released")
		}))
	}
}

// Other routers may let their clients receive from these addresses, and announce them.
func TestReserved_AnnouncementsAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{})
		ignored := []string{"M0$management", "M0$cbs", "M0" + qd.Lookup, "HE/temp.x"}
		update := &mesh.MAU{ID: "QDR", MobileSeq: 2, Absolute: true, Exist: append([]string{"M0orders", "HE"}, ignored...)}
		neighbor(t, r).Write(With(Settled(0, 9), mesh.NewMessage("QDR", "amqp:/_topo/0/"+r.ID+"/qdrouter.ma", update).Append(nil)))
		wait(1)
		remote := func(key string) bool {
			a, _ := r.Inside().Address(key)
			return a.Remotes > 0
		}
		if !remote("M0orders") || !remote("HE") {
			t.Fatal("the announcement has not arrived")
		}
		for _, key := range ignored {
			if remote(key) {
				t.Errorf("%s leads to the other router", key)
			}
		}
	})
}

// A tenant's $management would be an ordinary address, from which anybody could receive.
func TestReserved_Tenants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{Listener: config.Listener{MultiTenant: true, PolicyVhost: "acme"}})
		p := logIn(r, issuer.Token("ada", nil))
		p.Attach(Sending("anonymous", 0, ""))
		for i, to := range []string{"$management", "/$management", qd.Lookup, "$cbs"} {
			reply(t, p, to, uint32(i), false)
			p.Until(to, "disposition ~state=rejected ~amqp:not-allowed")
		}
		wantRefused(p, 1, "$management", "amqp:not-allowed")
		p.Write(Sending("requests", 2, "$management"))
		p.Until("", "detach closed ~multiTenant")
		p.Attach(Receiving("queue", 3, "queue/$management"))
		p.WantIdle("this is an ordinary address")
	})
}
