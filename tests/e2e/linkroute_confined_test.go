package e2e

import (
	"testing"

	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

// A confinedSite is the edge router shop, which may use only "orders", "plain" and transactions at the interior router office.
type confinedSite struct {
	office, shop *bubble.Router
	broker       *Peer  // at the office
	prefix       string // of the shop's addresses at the office
}

// onConfinedSites runs a test with a shop that is confined by its group, and with one that is also in the tenant acme.
func onConfinedSites(t *testing.T, test func(*testing.T, confinedSite)) {
	for name, prefix := range map[string]string{"group": "", "tenant": "acme/"} {
		t.Run(name, bubbles(func(t *testing.T) {
			vhosts := everybody(func(g *config.Group) {
				g.Sources, g.Targets = []string{"orders", "plain", "_edge/shop"}, []string{"orders", "plain", "$coordinator"}
				g.AllowAnonymousSender = true
			})
			vhosts[0].Hostname, vhosts[0].Tenant = "acme", prefix != ""
			vhosts = append(vhosts, everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"*"}, []string{"*"} })...)
			o := bubble.Options{Vhosts: vhosts, Configure: edgeListeners(func(l *config.Listener) { l.PolicyVhost = "acme" })}
			m := bubble.NewMesh(t, o, "office")
			s := confinedSite{office: m.Router("office"), shop: m.AddEdge(bubble.Options{}, "shop"), prefix: prefix}
			for _, to := range []string{prefix + "orders", prefix + "forbidden", "beta/plain"} {
				addRoutes(t, s.office, config.LinkRoute{Prefix: to, Direction: "in", ContainerID: "broker"},
					config.LinkRoute{Prefix: to, Direction: "out", ContainerID: "broker"})
			}
			addRoutes(t, s.office, orders[2])
			s.broker = s.office.Broker("broker")
			s.shop.Join(s.office)
			m.Settle()
			test(t, s)
		}))
	}
}

func TestConfinedSite_ConnectsWithoutRefusals(t *testing.T) {
	onConfinedSites(t, func(t *testing.T, s confinedSite) {
		if n := s.office.Inside().Shared.Refusals.Load(); n != 0 {
			t.Errorf("the office has refused %d links", n)
		}
		wantRefusals(t, s.office)
	})
}

func TestConfinedSite_LinksAreRouted(t *testing.T) {
	onConfinedSites(t, func(t *testing.T, s confinedSite) {
		p := s.shop.Connect("sender")
		p.Write(Sending("mine", 0, "orders"))
		channel, asked := attachAt(s.broker)
		if got := asked.Target.Target.Address; asked.Name != "mine" || got != s.prefix+"orders" {
			t.Fatalf("the broker got the link %q to %q", asked.Name, got)
		}
		carry(p, s.broker, channel)

		p = s.shop.Connect("receiver")
		p.Write(Receiving("mine too", 0, "orders"))
		if _, asked = attachAt(s.broker); asked.Name != "mine too" || asked.Source.Address != s.prefix+"orders" {
			t.Fatalf("the broker got the link %q from %q", asked.Name, asked.Source.Address)
		}
		p.Want("the answer has the short name", `attach ~address="orders"`)

		p = s.shop.Connect("transacted")
		coordinator := Sending("txn", 0, "")
		coordinator.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		p.Write(coordinator)
		if _, asked = attachAt(s.broker); asked.Target.Coordinator == nil {
			t.Fatalf("the broker got the link %q, which has no coordinator", asked.Name)
		}
		p.Want("", "attach")
	})
}

func TestConfinedSite_AnonymousMessagesAreRouted(t *testing.T) {
	onConfinedSites(t, func(t *testing.T, s confinedSite) {
		s.shop.Sender("sender", "").Write(With(Transfer(0, 0), messageFor(t, "orders", "m")))
		channel, asked := attachAt(s.broker)
		if got := asked.Target.Target.Address; got != s.prefix+"orders" {
			t.Fatalf("the broker got a link to %q", got)
		}
		s.broker.Write(On(channel, Flow(0, 0, 1)))
		s.broker.Until("", "transfer")
	})
}

func TestConfinedSite_RouteWithoutBrokerIsRefused(t *testing.T) {
	onConfinedSites(t, func(_ *testing.T, s confinedSite) {
		s.broker.Drop()
		p := s.shop.Connect("sender")
		p.Write(Sending("mine", 0, "orders"))
		p.Until("", "detach ~qd:no-route-to-dest")
	})
}

// An address that the site may not use looks like one without a route, and so works among the site's own clients.
func TestConfinedSite_LearnsNothingOfOtherRoutes(t *testing.T) {
	onConfinedSites(t, func(t *testing.T, s confinedSite) {
		if known := s.shop.Inside().Shared.Routes; known.MayRoute("forbidden") != known.MayRoute("unheard-of") {
			t.Error("the shop can tell which other addresses have routes")
		}
		for _, to := range []string{"plain", "forbidden", "beta/plain"} {
			in := s.shop.Receiver("in", to, 1)
			wait(1)
			sendAtOnce(s.shop, to)
			in.Until(to, "transfer")
		}
		s.broker.WantIdle("no link was routed")
	})
}

// The edge router of a tenant asks about the addresses of anonymous messages only while some route may match in its tenant.
func TestConfinedSite_TenantHearsOnlyOfItsOwnRoutes(t *testing.T) {
	for pattern, want := range map[string]bool{
		"acme/orders": true, "acme/#": true, "*/orders": true, "#/orders": true, "beta/#": false, "acme-eu/orders": false, "orders": false,
	} {
		t.Run(pattern, bubbles(func(t *testing.T) {
			tenant := edgeListeners(func(l *config.Listener) { l.MultiTenant, l.PolicyVhost = true, "acme" })
			m := bubble.NewMesh(t, bubble.Options{Configure: tenant}, "office")
			shop := m.AddEdge(bubble.Options{}, "shop")
			shop.Join(m.Router("office"))
			addRoutes(t, m.Router("office"), config.LinkRoute{Pattern: pattern, Direction: "in", ContainerID: "broker"})
			m.Settle()
			if got := shop.Inside().Shared.Routes.MayRoute("orders"); got != want {
				t.Errorf("the shop expects a route: %v, want %v", got, want)
			}
		}))
	}
}

// An edge router announces its own link routes through management, so it needs that right.
func TestConfinedSite_OwnRoutesNeedManagement(t *testing.T) {
	for target, want := range map[string]int{"$management": 1, "orders": 0} {
		t.Run(target, bubbles(func(t *testing.T) {
			vhosts := everybody(func(g *config.Group) {
				g.Sources, g.Targets, g.AllowDynamicSource = []string{"orders", "_edge/shop"}, []string{target}, true
			})
			m := bubble.NewMesh(t, bubble.Options{Vhosts: vhosts}, "office")
			office, shop := m.Router("office"), m.AddEdge(bubble.Options{LinkRoutes: orders[:1], LogLevels: logging.AtLeast(logging.Warning)}, "shop")
			shop.Broker("broker")
			shop.Join(office)
			m.Settle()
			if got := len(office.LinkRoutes()); got != want {
				t.Errorf("the office has %d routes, want %d", got, want)
			}
			if want == 0 {
				wantLogged(t, shop, "the interior router refused a link route")
			}
			wantRefusals(t, office)
		}))
	}
}

// A link without a source has no address that could be confined, so it does not reach the broker.
func TestConfinedSite_DurableSubscriptionStaysInTenant(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := bubble.Options{LinkRoutes: []config.LinkRoute{{Pattern: "*/orders", Direction: "out", ContainerID: "broker"}}}
		o.Configure = edgeListeners(func(l *config.Listener) { l.MultiTenant, l.PolicyVhost = true, "acme" })
		m := bubble.NewMesh(t, o, "office")
		shop := m.AddEdge(bubble.Options{}, "shop")
		shop.Join(m.Router("office"))
		broker := jmsBroker(m.Router("office"), "broker")

		p := shop.Connect("app")
		p.Write(durableLink("sub"))
		answerLookup(broker, "sub@app", "", false)
		if name := nextLink(broker).accept().asked.Name; name != "sub@app%:acme" {
			t.Errorf("the subscription is %q at the broker", name)
		}
		p.Want("", "attach ~orders")

		jms := jmsClient(shop, "other")
		jms.Write(unsubscribeLink("sub"))
		jms.Until("", "detach ~amqp:not-found")
		broker.WantIdle("the broker is not asked")
	})(t)
}
