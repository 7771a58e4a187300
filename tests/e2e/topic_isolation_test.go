package e2e

import (
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// An isolatedShop is a router that has restarted while its line to the office is down.
type isolatedShop struct {
	*filterNet
	office, shop *bubble.Router
	join         func() *bubble.Cable
}

func (s isolatedShop) reconnect() {
	s.join()
	wait(10)
}

// onIsolatedShops runs a test with an edge router and with an interior router as the shop. The office subscribes before the cut.
func onIsolatedShops(t *testing.T, subscribe, test func(isolatedShop)) {
	for name, isEdge := range map[string]bool{"edge": true, "interior": false} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, topicOptions, "office")
			s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, office: m.Router("office")}
			s.join = func() *bubble.Cable { return m.Router("shop").Join(s.office) }
			if isEdge {
				m.AddEdge(topicOptions, "shop")
			} else {
				o := topicOptions
				o.Configure = func(c *config.Config) { // Cable.Cut deletes the other connector
					c.Connectors = []config.Connector{{Name: "c", Host: "nobody", Port: "1", Role: config.RoleInterRouter, Cost: 1, Limits: bubble.Limits()}}
				}
				m.Add(o, "shop")
				s.join = func() *bubble.Cable { return m.Join("office", "shop", 1) }
			}
			line := s.join()
			wait(11)
			subscribe(s)
			line.Cut()
			m.Router("shop").Stop()
			s.shop = m.Router("shop").Restart()
			wait(60)
			test(s)
		}))
	}
}

// publish sends a message, which must be accepted at once.
func (s isolatedShop) publish(e earlyMessage) { e.wantWait(s.t, s.shop, 0) }

// wantLoss checks the shop's total of lost messages, and that its problems report a loss with the text, unless that is empty.
func (s isolatedShop) wantLoss(total uint64, text string) {
	s.t.Helper()
	if got := s.shop.Inside().Shared.Table.Topics.TotalLost(); got != total {
		s.t.Errorf("the shop has counted %d losses, want %d", got, total)
	}
	if text != "" {
		wantProblem(s.t, s.shop, measure.SubscriptionLoss, text)
	}
}

var isolatedPublishers = map[string]earlyMessage{
	"topic":         {to: "t/a", durable: true},
	"anonymous":     {to: "t/a", anonymous: true},
	"JMS":           {to: "news", jms: true, durable: true},
	"anonymous JMS": {to: "news", jms: true, anonymous: true},
}

func TestIsolation_MissedMessagesAreCounted(t *testing.T) {
	for name, e := range isolatedPublishers {
		for subscriber, isLocal := range map[string]bool{"alone": false, "with a local subscriber": true} {
			t.Run(name+"/"+subscriber, func(t *testing.T) {
				var worker *numberLog
				subscribe := func(s isolatedShop) {
					worker = logNumbers(s.session(s.office), "$share/s/"+e.to, plainReceiver)
					durableTill(s.office, "t/unused")
				}
				onIsolatedShops(t, subscribe, func(s isolatedShop) {
					if isLocal {
						o := plainReceiver
						if e.jms {
							o = jmsSubscriber
						}
						live := logNumbers(s.session(s.shop), e.to, o)
						wait(1)
						defer live.want(s.t, "the local subscriber", 1, 1, 1, 1)
					}
					for range 3 {
						s.publish(e)
					}
					s.publish(earlyMessage{to: "t/other"})
					s.wantLoss(0, "")

					s.reconnect()
					s.wantLoss(3, "may have lost up to 3 messages at router shop; the last one was published before the router")
					s.publish(e)
					wait(1)
					worker.want(s.t, "the worker", 1)
					s.wantLoss(3, "")
				})
			})
		}
	}
}

// A publisher keeps sending while the line comes back.
func TestIsolation_EachMessageArrivesOrIsCounted(t *testing.T) {
	for name, e := range isolatedPublishers {
		t.Run(name, func(t *testing.T) {
			var worker *numberLog
			subscribe := func(s isolatedShop) {
				worker = logNumbers(s.session(s.office), "$share/s/"+e.to, plainReceiver)
				wait(1)
			}
			onIsolatedShops(t, subscribe, func(s isolatedShop) {
				const sent = 60
				s.SetLinkBetween("shop", "office", &bubble.Link{RTT: 200 * time.Millisecond})
				out := e.send(s.filterNet, s.shop)
				s.join()
				for range sent - 1 {
					time.Sleep(53 * time.Millisecond)
					s.check(out.Send(e.encode(), false))
				}
				wait(10)
				worker.mu.Lock()
				received := len(worker.numbers)
				worker.mu.Unlock()
				if received == 0 || received == sent {
					s.t.Fatalf("%d messages have arrived, so the line has not come back among them", received)
				}
				s.wantLoss(uint64(sent-received), "")
			})
		})
	}
}

// An interior router that has just started lists the subscriptions late. Until then it makes the jobs of the messages that it gets.
func TestIsolation_MessagesThatGoUpAreNotLost(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "office")
		s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, shop: m.AddEdge(topicOptions, "shop")}
		wait(11)
		m.Router("office").Stop()
		office := unanswered(m.Router("office").Restart(), config.RoleInterRouter)
		s.shop.Join(office)
		wait(1)
		earlyMessage{to: "t/a", anonymous: true}.send(s.filterNet, s.shop)
		wait(1)
		worker := logNumbers(s.session(office), "$share/s/t/a", plainReceiver)
		wait(10)
		worker.want(t, "the worker", 1)
		s.wantLoss(0, "")
	})(t)
}

func TestIsolation_DurableSubscriptionCountsItsTopics(t *testing.T) {
	for name, stays := range map[string]bool{"present": true, "absent": false} {
		t.Run(name, func(t *testing.T) {
			subscribe := func(s isolatedShop) {
				if till := durableTill(s.office, "t/a/#"); !stays {
					till.Goodbye()
				}
			}
			onIsolatedShops(t, subscribe, func(s isolatedShop) {
				for _, to := range []string{"t/a/1", "t/a/2", "t/b"} {
					s.publish(earlyMessage{to: to, durable: true})
				}
				s.reconnect()
				s.wantLoss(2, "may have lost up to 2 messages")
				if advice := wantProblem(s.t, s.shop, measure.SubscriptionLoss).Advice; !strings.Contains(advice, "declare the subscription at this router") {
					s.t.Errorf("the advice is %q", advice)
				}
			})
		})
	}
}

// The router cannot tell whether a subscription is older than the messages, so it must not state that they are lost.
func TestIsolation_SubscriptionBegunDuringTheOutage(t *testing.T) {
	onIsolatedShops(t, func(isolatedShop) {}, func(s isolatedShop) {
		s.publish(earlyMessage{to: "t/a"})
		durableTill(s.office, "t/a")
		s.reconnect()
		s.wantLoss(1, "may have lost up to 1 message at router")
	})
}

// A subscription that begins at the shop, or after the line is back, has no claim to earlier messages.
func TestIsolation_LaterSubscriptionHasLostNothing(t *testing.T) {
	onIsolatedShops(t, func(isolatedShop) {}, func(s isolatedShop) {
		s.publish(earlyMessage{to: "t/a"})
		s.shop.Receiver("local", "$share/local/t/a", 1)
		s.reconnect()
		durableTill(s.office, "t/a")
		wait(5)
		s.wantLoss(0, "")
	})
}

// An interior router hears of the new subscriptions of its edge routers while it is still isolated.
func TestIsolation_NewSubscriptionAtAnEdgeHasLostNothing(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "hub")
		s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, shop: unanswered(m.Router("hub"), config.RoleInterRouter)}
		edge := m.AddEdge(topicOptions, "edge")
		edge.Join(s.shop)
		wait(11)
		s.publish(earlyMessage{to: "t/a"})
		durableTill(edge, "t/a")
		s.wantLoss(0, "")
	})(t)
}

// A router without connectors has been the whole mesh, and the subscriptions of a router that joins it much later are new to it.
func TestIsolation_EndsAtARouterWithoutConnectors(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "first", "second")
		s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, shop: m.Router("first")}
		wait(11)
		s.publish(earlyMessage{to: "t/a"})
		durableTill(m.Router("second"), "t/a")
		m.Join("first", "second", 1)
		wait(10)
		s.wantLoss(0, "")
	})(t)
}
