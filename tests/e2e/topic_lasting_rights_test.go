package e2e

import (
	"bytes"
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// The tests in this file have an office, which is an interior router, and a shop, whose edge router may not share subscriptions.

// shopRules are the vhosts of the office. The first applies to its own clients, and the second to the shop.
func shopRules(shopShares bool, shopTargets string) []config.Vhost {
	shops := topicRules(shopShares, "#")[0]
	shops.Hostname, shops.Groups[0].Targets = "shops", []string{shopTargets}
	return append(topicRules(true, "#"), shops)
}

func newOffice(t *testing.T, shopTargets string) (*bubble.Mesh, *bubble.Router) {
	o := topicOptions
	o.Vhosts = shopRules(false, shopTargets)
	o.Configure = func(c *config.Config) {
		for i := range c.Listeners {
			if c.Listeners[i].Role == config.RoleEdge {
				c.Listeners[i].PolicyVhost = "shops"
			}
		}
	}
	m := bubble.NewMesh(t, o, "office")
	return m, m.Router("office")
}

func newOfficeAndShop(t *testing.T) (office, shop *bubble.Router, line *bubble.Cable) {
	m, office := newOffice(t, "*")
	shop = m.AddEdge(topicOptions, "shop")
	line = shop.Join(office)
	m.Settle()
	return office, shop, line
}

// durableTill attaches a durable subscriber, always with the same container-id and link name.
func durableTill(r *bubble.Router, source string) *Peer {
	p, a := r.Connect("till"), Receiving("prices", 0, source)
	a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	p.Attach(a)
	p.Write(Flow(0, 0, 10))
	wait(1)
	return p
}

// The office and the shop run the same program, and so have different subscriptions with one name.
func TestLastingRights_NamesakeOfAnotherUserStays(t *testing.T) {
	for name, ownerInShop := range map[string]bool{"of the office": false, "of the shop": true} {
		t.Run(name, bubbles(func(t *testing.T) {
			owner, other, _ := newOfficeAndShop(t)
			wait(10) // until then, the office expects neighbours, and gives earlier events to a new subscription
			if ownerInShop {
				owner, other = other, owner
			}
			durableTill(owner, "t/a").Goodbye()
			out := publishOn(other.Connect("out"), "t/a")
			out.send(false, addressedTo("")...)

			lookup, p := Receiving("prices", 0, ""), other.Connect("till")
			lookup.Source = nil
			p.Write(lookup)
			p.Until("it cannot be resumed there", "detach ~condition=amqp:not-found")
			p.Drop()

			wantTopics(durableTill(other, "t/a"))
			wantFrames(out.Peer, "disposition", 0)
			wantTopics(durableTill(owner, "t/a"), "t/a")
		}))
	}
}

// The shop keeps jobs for the office's subscription, and must not give them to its own clients.
func TestLastingRights_EdgeRefusesWorkerThatItsLoginMayNotHave(t *testing.T) {
	bubbles(func(t *testing.T) {
		const billing = "$share/billing/t/a"
		office, shop, line := newOfficeAndShop(t)
		worker := durableTill(office, billing)
		line.Cut()
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wantSourceRefused(shop.Connect("thief"), billing, amqp.CondUnauthorizedAccess)

		shop.Join(office)
		wait(5)
		wantTopics(worker, "t/a")

		if err := office.Policies().SetVhost(shopRules(true, "*")[1]); err != nil {
			t.Fatal(err)
		}
		wait(1)
		allowed := shop.Receiver("allowed", billing, 10)
		wait(1)
		allowed.WantIdle("the shop may now share subscriptions")
	})(t)
}

// A second topic annotation must not pass the check of the first, however its key is encoded.
func TestLastingRights_JobHasOneTopic(t *testing.T) {
	bubbles(func(t *testing.T) {
		_, office := newOffice(t, "t/shop")
		worker := office.Receiver("worker", "$share/billing/t/*", 10)
		edge := office.DialEdge()
		edge.Handshake(asSluice(Open("shop")))
		edge.BeginSession(0, Begin())
		edge.Attach(Sending("jobs", 0, (&subscription.Spec{Share: "billing", Address: "t/*"}).Name()))
		edge.Until("the subscription has a worker", "flow handle=0")

		job := func(more ...encoding.MapEntry) []byte {
			return encoded(t, &messaging.Message{MessageAnnotations: append(encoding.Map{{Key: topicAnnotation, Value: "t/shop"}}, more...), Body: "x"})
		}
		send := func(transfer *frames.Transfer, payload []byte) {
			edge.Write(With(transfer, payload))
			wait(1)
		}
		send(Transfer(0, 0), job())
		wantTopics(worker, "t/shop")

		const standIn = "abc" + topicAnnotation // as long in its short encoding as the key is in its long one
		short, long := []byte("\xa3\x17"+standIn), []byte("\xb3\x00\x00\x00\x14"+topicAnnotation)
		send(Transfer(0, 1), bytes.Replace(job(encoding.MapEntry{Key: standIn, Value: "t/office"}), short, long, 1))
		wantTopics(worker)
		edge.Until("the job is refused", "disposition first=1 ~amqp:unauthorized-access")
	})(t)
}
