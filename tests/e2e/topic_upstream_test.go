package e2e

import (
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// In the tests of this file, the edge router shop has logged in to the tenant acme at the provider's router. The provider's
// subscriptions span all tenants.

const auditAll = "$share/audit/*/t/#"

func providerOptions() bubble.Options {
	o := bubble.Options{Addresses: []config.Address{{Pattern: "*/t/#", Distribution: config.Topic}}}
	o.Vhosts = shopRules(true, "*")
	o.Vhosts[1].Hostname, o.Vhosts[1].Tenant = "acme", true
	g := &o.Vhosts[1].Groups[0]
	g.Sources, g.SourcePatterns = []string{"*", "_edge/shop"}, false
	g.AllowDynamicSource, g.AllowAnonymousSender = true, true
	o.Configure = func(c *config.Config) {
		for i := range c.Listeners {
			if c.Listeners[i].Role == config.RoleEdge {
				c.Listeners[i].PolicyVhost = "acme"
			}
		}
	}
	return o
}

func newProvider(t *testing.T) (*bubble.Mesh, *bubble.Router) {
	m := bubble.NewMesh(t, providerOptions(), "provider")
	return m, m.Router("provider")
}

func newProviderAndShop(t *testing.T, declared ...config.Address) (provider, shop *bubble.Router, line *bubble.Cable) {
	m, provider := newProvider(t)
	shop = m.AddEdge(bubble.Options{Addresses: append(declared, topicOptions.Addresses...)}, "shop")
	line = shop.Join(provider)
	wait(11)
	return provider, shop, line
}

// acceptAll accepts the first n messages of a worker.
func acceptAll(worker *Peer, n uint32) {
	worker.Write(Disposition(amqp.RoleReceiver, 0, n-1, true, messaging.Accepted))
	wait(1)
}

func TestUpstream_CutLosesNothing(t *testing.T) {
	bubbles(func(t *testing.T) {
		provider, shop, line := newProviderAndShop(t)
		audit := durableTill(provider, auditAll)
		billing := provider.Receiver("billing", "$share/billing/acme/t/#", 10) // has the same upstream subscription
		archive := provider.Receiver("archive", "$share/archive/acme/t/a", 10) // has another, which overlaps
		live := shop.Receiver("live", "t/#", 10)
		wait(1)
		line.Cut()
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wait(60)
		wantTopics(live, "t/a")
		acceptAll(live, 1)
		wantFrames(out.Peer, "disposition", 0)

		shop.Join(provider)
		wait(5)
		for _, worker := range []*Peer{archive, billing, audit} {
			wantTopics(worker, "acme/t/a")
			wantFrames(out.Peer, "disposition", 0)
			acceptAll(worker, 1)
		}
		wantFrames(out.Peer, "disposition ~accepted", 1)

		out.send(false, addressedTo("")...)
		wait(1)
		for _, worker := range []*Peer{archive, billing, audit} {
			wantTopics(worker, "acme/t/a")
		}
		wantTopics(live, "t/a")
	})(t)
}

// The time may end at either router, but at the shop it does not run during a cut. The publisher must not learn the subscription's name.
func TestUpstream_KeepTimeEnds(t *testing.T) {
	for name, cut := range map[string]bool{"after a cut": true, "without a worker": false} {
		t.Run(name, bubbles(func(t *testing.T) {
			provider, shop, line := newProviderAndShop(t)
			audit, counts := durableTill(provider, auditAll), provider
			if cut {
				line.Cut()
				counts = shop
			}
			audit.Goodbye()
			out := publishOn(shop.Connect("out"), "t/a")
			out.send(false, addressedTo("")...)
			if cut {
				wait(700)
				shop.Join(provider)
			}
			wait(290)
			wantFrames(out.Peer, "disposition", 0)
			wait(20)
			wantFrames(out.Peer, "disposition ~sluice:subscription-abandoned ~outside", 1)
			if lost := counts.Inside().Shared.Table.Topics.TotalLost(); lost != 1 {
				t.Errorf("%s has counted %d losses, want 1", counts.ID, lost)
			}
		}))
	}
}

func TestUpstream_EndsWithItsLastMember(t *testing.T) {
	bubbles(func(t *testing.T) {
		provider, shop, line := newProviderAndShop(t)
		audit := durableTill(provider, auditAll)
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wait(1)
		wantTopics(audit, "acme/t/a")
		acceptAll(audit, 1)
		audit.Write(Detach(0, true))
		wait(1)
		line.Cut()
		out.send(false, addressedTo("")...)
		wait(1)
		wantFrames(out.Peer, "disposition ~accepted", 2)
	})(t)
}

func TestUpstream_DeclaredOutlastsOfflineRestart(t *testing.T) {
	bubbles(func(t *testing.T) {
		m, provider := newProvider(t)
		audit := durableTill(provider, "$share/audit/*/t/#")
		declared := config.Address{Pattern: "$share/$upstream/t/#"}
		shop := m.AddEdge(bubble.Options{Addresses: []config.Address{declared, topicOptions.Addresses[0]}}, "shop")
		wait(11)
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wait(400)
		wantFrames(out.Peer, "disposition", 0)
		shop.Join(provider)
		wait(5)
		wantTopics(audit, "acme/t/a")
	})(t)
}

// The shop has accepted the messages for a subscription that is merely shared, and stops while their worker is away.
func TestUpstream_JobsAreHandedOver(t *testing.T) {
	bubbles(func(t *testing.T) {
		provider, shop, line := newProviderAndShop(t)
		provider.Receiver("audit", auditAll, 0).Goodbye()
		wait(1)
		line.Cut()
		out := publishOn(shop.Connect("out"), "")
		out.send(false, addressedTo("t/a", "t/b")...)
		wait(1)
		provider.Stop() // a router that has just started takes the jobs only in a handover
		provider = provider.Restart()
		audit := provider.Receiver("audit", auditAll, 10)
		shop.Join(provider)
		wait(1)
		wantTopics(audit)
		shop.Stop()
		wait(3)
		wantTopics(audit, "acme/t/a", "acme/t/b")
		if lost := shop.Inside().Shared.Table.Topics.TotalLost(); lost != 0 {
			t.Errorf("the shop has lost %d messages", lost)
		}
	})(t)
}

func TestUpstream_TenantLearnsAndGainsNothing(t *testing.T) {
	bubbles(func(t *testing.T) {
		provider, shop, line := newProviderAndShop(t)
		audit := durableTill(provider, auditAll)
		provider.Receiver("other", "$share/secret/other/t/#", 10)
		wait(1)
		var known []subscription.Spec
		for name := range shop.Inside().Shared.Table.Topics.Roster.All() {
			s, _ := subscription.Parse(name)
			known = append(known, s)
		}
		if len(known) != 1 || known[0].Public() != "$share/$upstream/t/#" || known[0].ClientID()+known[0].Filter != "" {
			t.Fatalf("the shop knows %+v", known)
		}

		line.Cut()
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wantTopics(shop.Receiver("namesake", "$share/$upstream/t/#", 10))
		lookup, p := Receiving("$upstream|global", 0, ""), shop.Connect("lookup")
		lookup.Source = nil
		p.Write(lookup)
		p.Until("no client can end it", "detach ~condition=amqp:not-found")

		edge := provider.DialEdge()
		edge.Handshake(asSluice(Open("shop")))
		edge.BeginSession(0, Begin())
		edge.Write(Receiving("worker", 1, known[0].Name()))
		edge.Until("an edge router cannot be its worker", "detach ~condition=amqp:unauthorized-access")
		edge.Attach(Sending("jobs", 0, known[0].Name()))
		edge.Until("it takes jobs", "flow")
		for i, topic := range []string{"u/a", "../other/t/a", ""} {
			job := addressedTo("")[0]
			job.MessageAnnotations = append(job.MessageAnnotations, encoding.MapEntry{Key: topicAnnotation, Value: topic})
			edge.Write(With(Transfer(0, uint32(i)), encoded(t, job)))
			edge.Until("the topic must match: "+topic, "disposition ~amqp:unauthorized-access")
		}
		wantTopics(audit)
	})(t)
}
