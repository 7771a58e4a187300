package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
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

// withDirectory gives the router a directory for its files.
func withDirectory(o bubble.Options, dir string) bubble.Options {
	configure := o.Configure
	o.Configure = func(c *config.Config) {
		if configure != nil {
			configure(c)
		}
		c.Router.SpoolDirectory = dir
	}
	return o
}

// onIsolatedShops runs a test with an edge router and with an interior router as the shop. The office subscribes before the cut.
func onIsolatedShops(t *testing.T, hasDirectory bool, subscribe, test func(isolatedShop)) {
	for name, isEdge := range map[string]bool{"edge": true, "interior": false} {
		t.Run(name, bubbles(func(t *testing.T) {
			dir := ""
			if hasDirectory {
				dir = t.TempDir()
			}
			m := bubble.NewMesh(t, topicOptions, "office")
			s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, office: m.Router("office")}
			s.join = func() *bubble.Cable { return m.Router("shop").Join(s.office) }
			if isEdge {
				m.AddEdge(withDirectory(topicOptions, dir), "shop")
			} else {
				o := topicOptions
				o.Configure = func(c *config.Config) { // Cable.Cut deletes the other connector
					c.Connectors = []config.Connector{{Name: "c", Host: "nobody", Port: "1", Role: config.RoleInterRouter, Cost: 1, Limits: bubble.Limits()}}
				}
				m.Add(withDirectory(o, dir), "shop")
				s.join = func() *bubble.Cable { return m.Join("office", "shop", 1) }
			}
			line := s.join()
			wait(11)
			subscribe(s)
			wait(2)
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

// sendNumbers sends messages with the numbers 1 to n on one link.
func (s isolatedShop) sendNumbers(e earlyMessage, n int) *rawclient.Sender {
	out := e.send(s.filterNet, s.shop)
	for i := 2; i <= n; i++ {
		s.check(out.Send(e.encodeNumber(i), false))
	}
	wait(1)
	return out
}

func (s isolatedShop) wantOutcomes(out *rawclient.Sender, accepted, rejected int) {
	s.t.Helper()
	if got := out.Result(); got.Accepted != accepted || got.Rejected != rejected || got.Settled != accepted+rejected {
		s.t.Errorf("the publisher has heard %+v, want %d accepted and %d rejected", got, accepted, rejected)
	}
}

// Local subscribers get the messages at once, and a remote subscription when the line is back. A router without a directory cannot
// know whether that subscription is durable, so it withholds the outcomes of durable messages.
func TestIsolation_MessagesAreKept(t *testing.T) {
	for name, e := range isolatedPublishers {
		for subscriber, isLocal := range map[string]bool{"alone": false, "with a local subscriber": true} {
			t.Run(name+"/"+subscriber, func(t *testing.T) {
				var worker *numberLog
				subscribe := func(s isolatedShop) {
					worker = logNumbers(s.session(s.office), "$share/s/"+e.to, plainReceiver)
					durableTill(s.office, "t/unused")
				}
				onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
					var live *numberLog
					if isLocal {
						o := plainReceiver
						if e.jms {
							o = jmsSubscriber
						}
						live = logNumbers(s.session(s.shop), e.to, o)
						wait(1)
					}
					out := s.sendNumbers(e, 3)
					s.publish(earlyMessage{to: "t/other"})
					if isLocal {
						live.want(s.t, "the local subscriber", 1, 2, 3)
					}
					if e.durable {
						s.wantOutcomes(out, 0, 0)
					} else {
						s.wantOutcomes(out, 3, 0)
					}

					s.reconnect()
					s.wantOutcomes(out, 3, 0)
					s.publish(e)
					wait(1)
					worker.want(s.t, "the worker", 1, 2, 3, 1)
					s.wantLoss(0, "")
				})
			})
		}
	}
}

// A router with a directory makes only the publishers of durable subscriptions wait, whether or not their messages are durable.
func TestIsolation_DirectoryRemembersDurableSubscriptions(t *testing.T) {
	var worker *numberLog
	subscribe := func(s isolatedShop) {
		worker = logNumbers(s.session(s.office), "$share/s/t/b", plainReceiver)
		durableTill(s.office, "t/a/#").Goodbye()
	}
	onIsolatedShops(t, true, subscribe, func(s isolatedShop) {
		s.shop.Stop() // the list outlasts a run in which the router has learnt nothing
		s.shop = s.shop.Restart()
		wait(60)
		awaited := s.sendNumbers(earlyMessage{to: "t/a/1"}, 2)
		s.wantOutcomes(s.sendNumbers(earlyMessage{to: "t/b", durable: true}, 2), 2, 0)
		s.wantOutcomes(awaited, 0, 0)
		s.reconnect()
		worker.want(s.t, "the worker of the shared subscription", 1, 2)
		s.wantOutcomes(awaited, 0, 0) // the durable subscriber is still absent
		s.wantLoss(0, "")
	})
}

// An empty directory does not show that there is no durable subscription, so a router that has never reached the mesh accepts no
// durable event. Once it has learnt that there is none, it does so after an offline start too.
func TestIsolation_FirstStartKnowsNothing(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "office")
		s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, office: m.Router("office")}
		s.shop = m.AddEdge(withDirectory(topicOptions, t.TempDir()), "shop")
		event := earlyMessage{to: "t/a", durable: true}
		for range 2 {
			wait(60)
			s.wantOutcomes(s.sendNumbers(event, 2), 0, 0)
			s.shop.Stop()
			s.shop = s.shop.Restart()
		}
		line := s.shop.Join(s.office)
		wait(11)
		line.Cut()
		s.shop.Stop()
		s.shop = s.shop.Restart()
		wait(60)
		s.wantOutcomes(s.sendNumbers(event, 2), 2, 0)
	})(t)
}

// The local subscriber has accepted the message, but the publisher must not hear that from a router that stops.
func TestIsolation_StopAcceptsNothing(t *testing.T) {
	onIsolatedShops(t, false, func(isolatedShop) {}, func(s isolatedShop) {
		logNumbers(s.session(s.shop), "t/a", plainReceiver)
		out := s.sendNumbers(earlyMessage{to: "t/a", durable: true}, 2)
		s.shop.Stop()
		s.shop.Ended()
		wait(1)
		if got := out.Result(); got.Accepted != 0 {
			s.t.Errorf("the publisher has heard %+v", got)
		}
	})
}

// What the router cannot keep is rejected if its outcome was withheld, and is otherwise counted.
func TestIsolation_MessagesBeyondTheReserve(t *testing.T) {
	var worker *numberLog
	subscribe := func(s isolatedShop) {
		worker = logNumbers(s.session(s.office), "$share/s/t/a", plainReceiver)
		logNumbers(s.session(s.office), "$share/second/t/a", plainReceiver)
	}
	onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
		s.shop.Inside().Shared.Table.Memory().SetLimit(32 << 20) // the reserve then has room for 1 MiB
		plain := s.sendNumbers(earlyMessage{to: "t/a", size: 60_000}, 20)
		durable := s.sendNumbers(earlyMessage{to: "t/a", size: 60_000, durable: true}, 20)
		s.wantOutcomes(plain, 20, 0)
		s.reconnect()
		s.wantOutcomes(durable, 17, 3)
		if n := worker.count(); n != 34 {
			s.t.Errorf("the worker has got %d messages, want 17 of each publisher", n)
		}
		problems := slices.DeleteFunc(s.shop.Inside().Problems(), func(p measure.Problem) bool { return p.Kind != measure.SubscriptionLoss })
		for _, p := range problems {
			if !strings.Contains(p.Text, "may have lost up to 6 messages at router shop; the last one was published before the router") ||
				!strings.Contains(p.Advice, "declare the subscription at this router") {
				s.t.Errorf("the problem is %q, with the advice %q", p.Text, p.Advice)
			}
		}
		if lost := s.shop.Inside().Shared.Table.Topics.TotalLost(); len(problems) != 2 || lost != 12 {
			s.t.Errorf("%d problems report %d lost messages, want 6 for each subscription", len(problems), lost)
		}
	})
}

// A local worker gets the messages at once, so its subscription needs no copy of them.
func TestIsolation_DeliveredMessagesBeyondTheReserveAreNoLoss(t *testing.T) {
	subscribe := func(s isolatedShop) { logNumbers(s.session(s.office), "$share/s/t/a", plainReceiver) }
	onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
		s.shop.Inside().Shared.Table.Memory().SetLimit(32 << 20)
		worker := logNumbers(s.session(s.shop), "$share/s/t/a", plainReceiver)
		durable := s.sendNumbers(earlyMessage{to: "t/a", size: 60_000, durable: true}, 20)
		s.reconnect()
		s.wantOutcomes(durable, 20, 0)
		if n := worker.count(); n != 20 {
			s.t.Errorf("the worker has got %d messages, want 20", n)
		}
		s.wantLoss(0, "")
	})
}

func (l *numberLog) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.numbers)
}

// A publisher keeps sending while the line comes back.
func TestIsolation_EachMessageArrivesOnceInOrder(t *testing.T) {
	for name, e := range isolatedPublishers {
		t.Run(name, func(t *testing.T) {
			var worker *numberLog
			subscribe := func(s isolatedShop) { worker = logNumbers(s.session(s.office), "$share/s/"+e.to, plainReceiver) }
			onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
				s.SetLinkBetween("shop", "office", &bubble.Link{RTT: 200 * time.Millisecond})
				out, sent := e.send(s.filterNet, s.shop), []int{1}
				s.join()
				for i := 2; i <= 60; i++ {
					time.Sleep(53 * time.Millisecond)
					s.check(out.Send(e.encodeNumber(i), false))
					sent = append(sent, i)
				}
				wait(10)
				worker.want(s.t, "the worker", sent...)
				s.wantOutcomes(out, 60, 0)
				s.wantLoss(0, "")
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

// The publisher is back at the restarted router before the worker, whose subscription only the office still knows. While an interior
// router expects its neighbours, the worker need not wait for them.
func TestIsolation_WorkerComesBackAfterThePublisher(t *testing.T) {
	for name, seconds := range map[string]int{"at once": 0, "later": 15} {
		t.Run(name, func(t *testing.T) {
			subscribe := func(s isolatedShop) { logNumbers(s.session(s.Router("shop")), "$share/s/t/a", plainReceiver) }
			onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
				s.shop.Stop()
				s.shop = s.shop.Restart()
				out := s.sendNumbers(earlyMessage{to: "t/a"}, 3)
				wait(seconds)
				worker := logNumbers(s.session(s.shop), "$share/s/t/a", plainReceiver)
				wait(1)
				if seconds > 0 || s.shop.Inside().Network == nil {
					s.reconnect()
				}
				worker.want(s.t, "the worker", 1, 2, 3)
				s.wantOutcomes(out, 3, 0)
				s.wantLoss(0, "")
			})
		})
	}
}

// A subscription that is in the directory gets its events as soon as its worker is back.
func TestIsolation_RememberedWorkerComesBack(t *testing.T) {
	subscribe := func(s isolatedShop) { durableTill(s.Router("shop"), "t/a") }
	onIsolatedShops(t, true, subscribe, func(s isolatedShop) {
		s.sendNumbers(earlyMessage{to: "t/a"}, 2)
		wantTopics(durableTill(s.shop, "t/a"), "t/a", "t/a")
	})
}

// A subscription that begins at the shop, or after the line is back, has no claim to earlier messages.
func TestIsolation_LaterSubscriptionGetsNothing(t *testing.T) {
	onIsolatedShops(t, false, func(isolatedShop) {}, func(s isolatedShop) {
		s.publish(earlyMessage{to: "t/a"})
		local := logNumbers(s.session(s.shop), "$share/local/t/a", plainReceiver)
		s.reconnect()
		far := logNumbers(s.session(s.office), "$share/far/t/a", plainReceiver)
		wait(5)
		local.want(s.t, "the local worker")
		far.want(s.t, "the remote worker")
		s.wantLoss(0, "")
	})
}

// An interior router hears of the new subscriptions of its edge routers while it is still isolated.
func TestIsolation_NewSubscriptionAtAnEdgeGetsNothing(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "hub")
		s := isolatedShop{filterNet: &filterNet{Mesh: m, t: t}, shop: unanswered(m.Router("hub"), config.RoleInterRouter)}
		edge := m.AddEdge(topicOptions, "edge")
		edge.Join(s.shop)
		wait(11)
		s.publish(earlyMessage{to: "t/a"})
		worker := logNumbers(s.session(edge), "$share/s/t/a", plainReceiver)
		wait(5)
		worker.want(t, "the worker")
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
		worker := logNumbers(s.session(m.Router("second")), "$share/s/t/a", plainReceiver)
		m.Join("first", "second", 1)
		wait(10)
		worker.want(t, "the worker")
		s.wantLoss(0, "")
	})(t)
}

// A publisher that times out and tries again leaves neither memory nor repeats behind.
func TestIsolation_AbandonedAttemptsAreForgotten(t *testing.T) {
	var worker *numberLog
	subscribe := func(s isolatedShop) { worker = logNumbers(s.session(s.office), "$share/s/t/a", plainReceiver) }
	onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
		e := earlyMessage{to: "t/a", durable: true, size: 10_000}
		for range 20 {
			p := s.shop.Sender("out", "t/a")
			for id := range uint32(50) {
				p.Write(peer.With(peer.Transfer(0, id), e.encode()))
			}
			wait(1)
			p.Drop()
		}
		wait(1)
		if held := s.shop.Memory().InUse(); held > 4<<20 {
			s.t.Errorf("the router holds %d bytes", held)
		}
		out := s.sendNumbers(e, 3)
		s.reconnect()
		s.wantOutcomes(out, 3, 0)
		worker.want(s.t, "the worker", 1, 2, 3)
	})
}

// A publisher that connects anew for each message must not end on an old value.
func TestIsolation_OrderAcrossConnections(t *testing.T) {
	var worker *numberLog
	subscribe := func(s isolatedShop) { worker = logNumbers(s.session(s.office), "$share/s/t/a", plainReceiver) }
	onIsolatedShops(t, false, subscribe, func(s isolatedShop) {
		for n := range 10 {
			out := s.session(s.shop).MustSender("t/a", rawclient.SenderOptions{})
			s.check(out.Send(earlyMessage{to: "t/a"}.encodeNumber(n), false))
			s.check(out.WaitSettled(1))
			shortly()
		}
		s.reconnect()
		worker.want(s.t, "the worker", numbers(0, 10)...)
	})
}
