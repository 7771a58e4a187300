package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

var acmeListener = bubble.Options{Listener: config.Listener{MultiTenant: true, PolicyVhost: "acme"}}

// serviceSpellings are addresses of services in the mesh of newImplicitNet.
func serviceSpellings() (list []string) {
	for _, router := range []string{"_local/", "_topo/0/A/", "_topo/0/B/", "_topo/all/B/", "_topo/0/all/", "_edge/E/", "_edge/F/"} {
		for _, service := range []string{"$management", "$management.denied", "$cbs", qd.Lookup, qd.Tracking, qd.Heartbeat, "$sluice.1/tap"} {
			to := router + service
			list = append(list, to, "/"+to+".", "amqp:/"+to, "amqp://host/"+to+"/", to+"//")
		}
	}
	return list
}

func TestTenant_ServicesAreRefused(t *testing.T) {
	for _, at := range []string{"A", "E"} {
		t.Run(at, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, acmeListener, acmeListener)
			for _, to := range serviceSpellings() {
				p := n.Router(at).Sender("tenant", "")
				reply(t, p, to, 0, false)
				p.Until(to, "disposition ~state=rejected ~amqp:not-allowed")
				p.Write(Sending("requests", 1, to))
				p.Until(to, "detach closed ~amqp:not-allowed")
				wantRefused(p, 2, to, "amqp:")
				p.Drop()
			}
		}))
	}
}

func TestTenant_ServicesInTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTxnNetwork(t, txnPaths[1], acmeListener).client().declare()
		request := encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "_topo/0/A/$management"}, Body: "request"})
		c.transfer(c.sender(""), inTxn(c.txn, messaging.DeliveryState{}), request, false)
		wantTxnError(t, c.discharge(false), "amqp:transaction:rollback", "multiTenant")
	})
}

// A tenant's dynamic node reaches only the tenant's link routes, by its short name or its full one.
func TestTenant_DynamicNodeIsRouted(t *testing.T) {
	o := acmeListener
	o.LinkRoutes = []config.LinkRoute{
		{Pattern: "#/orders", Direction: "in", ContainerID: "broker"},
		{Pattern: "#/orders", Direction: "out", ContainerID: "broker"},
	}
	for text, want := range map[string]string{"orders": "acme/orders", "acme/orders": "acme/orders", "beta/orders": "acme/beta/orders"} {
		source, target := Receiving("source", 0, ""), Sending("target", 0, "")
		source.Source.Dynamic, source.Source.DynamicNodeProperties = true, encodedMap(qd.PropAddress, text)
		target.Target.Target.Dynamic, target.Target.Target.DynamicNodeProperties = true, encodedMap(qd.PropAddress, text)
		for _, a := range []*frames.Attach{source, target} {
			t.Run(a.Name+"/"+text, bubbles(func(t *testing.T) {
				r := bubble.New(t, o)
				asked := asks(r, r.Broker("broker"), a).asked
				got := qd.NodeAddress(asked.Source.DynamicNodeProperties) + qd.NodeAddress(asked.Target.Target.DynamicNodeProperties)
				if got != want {
					t.Errorf("the broker is asked for a node at %q, want %q", got, want)
				}
			}))
		}
	}
}

// managementAnswers reports whether a request on a link to target gets a reply. Its to field and annotation name another address.
func managementAnswers(t *testing.T, n *requestNet, at, target, to string, annotated bool) bool {
	t.Helper()
	s := n.at(at)
	in := s.MustReceiver("", rawclient.ReceiverOptions{Name: "replies", Credit: 10, Attach: func(a *frames.Attach) { a.Source.Dynamic = true }})
	out, err := s.Sender(target, rawclient.SenderOptions{})
	n.Soon()
	if err != nil || out.Credit() == 0 {
		return false
	}
	request := &messaging.Message{
		Properties:            &messaging.Properties{To: to, ReplyTo: in.Address()},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: "GET-MGMT-NODES"}},
		Body:                  encoding.Map{},
	}
	if annotated {
		request.Properties.To = "orders"
		request.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-qd.to"), Value: to}}
	}
	n.check(out.Send(encoded(t, request), false))
	n.Soon()
	return in.Messages() > 0
}

// The next router must route a message by the target of its link, which was checked, and not by what the message says.
func TestTenant_MessageCannotOverrideTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := acmeListener
		o.Limits.StripAnnotations = config.StripNone
		n := newImplicitNet(t, o, o)
		for _, at := range []string{"A", "E"} {
			for _, target := range []string{"", "_local/_edge", "_topo/0/B", "_topo/0/B/x", "_topo/0/B/temp.x", "_edge/F", "_edge/G/x", "_edge/G/_edge"} {
				for _, to := range []string{"$management", "_local/$management", "_topo/0/B/$management"} {
					if managementAnswers(t, n, at, target, to, false) || managementAnswers(t, n, at, target, to, true) {
						t.Errorf("at %s, a link to %q reaches %s", at, target, to)
					}
				}
			}
		}
	})
}

// The clients of a tenant's edge router manage that router only, and the operator still reaches it.
func TestTenant_EdgeRouterCannotManageOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tenant := edgeListeners(func(l *config.Listener) { l.MultiTenant, l.PolicyVhost = true, "acme" })
		n := newImplicitNet(t, bubble.Options{Configure: tenant}, bubble.Options{})
		for _, to := range []string{"_topo/0/A/$management", "_topo/0/B/$management", "_edge/F/$management", "_edge/E/$management"} {
			for _, target := range []string{"", to} {
				if got := managementAnswers(t, n, "E", target, to, false); got != (to == "_edge/E/$management") {
					t.Errorf("%s answers the tenant on a link to %q: %v", to, target, got)
				}
				if !managementAnswers(t, n, "B", target, to, false) {
					t.Errorf("%s does not answer the operator on a link to %q", to, target)
				}
			}
		}
	})
}

func TestTenant_RepliesArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newImplicitNet(t, acmeListener, acmeListener)
		for _, at := range []string{"A", "E"} {
			p, replyTo := requester(n.Router(at), "requester", 10, 100)
			for _, from := range []string{"A", "B", "E", "F"} {
				for _, target := range []string{"", replyTo} {
					out := n.at(from).MustSender(target, rawclient.SenderOptions{})
					n.Soon()
					n.check(out.Send(rawclient.Numbered(rawclient.To(replyTo), 10, 1), true))
					n.Soon()
					p.Until("the reply from "+from, "transfer")
				}
			}
		}
	})
}
