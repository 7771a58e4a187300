package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// These tests check that a publisher hears accepted only if its event is processed or kept.

// publishCount publishes events to a topic, and returns the outcomes after a few seconds.
func (n *filterNet) publishCount(at *bubble.Router, topic string, count, size int) rawclient.Result {
	out := n.session(at).MustSender(topic, rawclient.SenderOptions{})
	publishAll(out, count, size)
	wait(5)
	return out.Result()
}

// leaveShare makes a shared subscription absent.
func leaveShare(at *bubble.Router, source string) {
	w := at.Receiver("worker", source, 0)
	wait(1)
	w.Drop()
	wait(1)
}

// smallBeside returns a large router with more absent subscriptions than a small one can learn, and the cable between them.
func smallBeside(t *testing.T, join func(m *bubble.Mesh, small bubble.Options) (*bubble.Router, *bubble.Cable)) (*filterNet, *bubble.Cable) {
	o := storingOptions(config.Address{Prefix: "t/late", Distribution: config.Topic, KeepSubscription: time.Hour})
	m := bubble.NewMesh(t, o, "A")
	o.MemoryLimit = smallMemory
	small, cable := join(m, o)
	m.Settle()
	n := &filterNet{m, t, small, m.Router("A")}
	_, err := n.leaveSubscriptions(n.last, 2000)
	n.check(err)
	if small.Memory().Short() {
		t.Error("the subscriptions of another router have used up the memory")
	}
	if got := n.publishCount(small, "t/unrelated", 3, 10); got.Accepted != 3 {
		t.Errorf("a topic without subscriptions gives %+v", got)
	}
	return n, cable
}

func TestOmitted_EdgeLeavesTheJobsToItsInteriorRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		n, _ := smallBeside(t, func(m *bubble.Mesh, o bubble.Options) (*bubble.Router, *bubble.Cable) {
			edge := m.AddEdge(o, "E")
			return edge, edge.Join(m.Router("A"))
		})
		subscribeDurably(n.last, "t/late").Drop()
		out := publishOn(n.first.Connect("out"), "t/late")
		out.send(false, &messaging.Message{})
		wait(5)
		wantFrames(out.Peer, "disposition", 0)
		late := subscribeDurably(n.last, "t/late")
		wantFrames(late, "transfer", 1)
		late.Write(Accept(0))
		wait(1)
		out.Until("", "disposition first=0 settled state=accepted")
		wait(700) // the others end
		out.send(false, &messaging.Message{})
		wait(5)
		wantFrames(late, "transfer", 1)
	})(t)
}

func TestOmitted_InteriorRouterRejectsUntilItHasRoom(t *testing.T) {
	bubbles(func(t *testing.T) {
		n, cable := smallBeside(t, func(m *bubble.Mesh, o bubble.Options) (*bubble.Router, *bubble.Cable) {
			return m.Add(o, "B"), m.Join("A", "B", 1)
		})
		cable.Cut() // so that the small router sees no worker of the next subscription
		subscribeDurably(n.last, "t/late").Drop()
		wait(1)
		n.Join("A", "B", 1)
		n.Settle()
		out := publishOn(n.first.Connect("out"), "t/late")
		out.send(false, &messaging.Message{})
		wait(5)
		out.Until("", "disposition first=0 settled ~rejected ~memoryLimit")
		wait(700) // the others end, and are forgotten
		out.send(false, &messaging.Message{})
		wait(5)
		wantFrames(out.Peer, "disposition", 0)
	})(t)
}

func TestShared_InheritedBacklogEndsNoSubscription(t *testing.T) {
	bubbles(func(t *testing.T) {
		const high, backlog = 100, 70
		o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic, WaitingHighCount: high, WaitingLowCount: high / 2}}}
		m := bubble.NewMesh(t, o, "A")
		hub, site := m.Router("A"), m.AddEdge(o, "E")
		site.Join(hub)
		m.Settle()
		n := &filterNet{m, t, site, hub}
		leaveShare(hub, "$share/s/t/a")
		for _, at := range []*bubble.Router{hub, site} {
			if got := n.publishCount(at, "t/a", backlog, 10); got.Accepted != backlog {
				t.Fatalf("the publisher at %s has heard %+v", at.ID, got)
			}
		}
		site.Stop()
		site.Ended()
		wait(5)
		w := hub.Receiver("worker", "$share/s/t/a", 0)
		w.Write(Flow(0, 0, 1000))
		wait(1)
		wantFrames(w, "transfer", 2*backlog)
	})(t)
}

// The backlog of an absent shared subscription does not count against the connection of its publisher.
func TestShared_BacklogDoesNotStopItsPublisher(t *testing.T) {
	bubbles(func(t *testing.T) {
		topic := config.Address{Prefix: "t", Distribution: config.Topic, WaitingHighBytes: 16 << 20, WaitingLowBytes: 8 << 20}
		o := bubble.Options{Addresses: []config.Address{topic}, MemoryLimit: 64 << 20}
		r := bubble.New(t, o)
		n := &filterNet{r.Mesh(), t, r, r}
		leaveShare(r, "$share/s/t/a")
		const size = 8000 // which nearly fills a buffer
		count := int(r.Memory().Limit() / 6 / size)
		dashboard := countWhole(n.session(r), "t/a", uint32(count))
		if got := n.publishCount(r, "t/a", count, size); got.Accepted != count || lostMessages(r) > 0 {
			t.Errorf("the publisher has heard %+v, and %d events are lost", got, lostMessages(r))
		}
		wantWhole(t, count, dashboard)
	})(t)
}

// Events have left their router before it knew the selector, and come back from a worker that leaves.
func TestDurable_LongSelectorSurvivesADeployment(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "A", "B").Line()
		var others []string
		for i := range 100 {
			others = append(others, fmt.Sprintf("'%030d'", i))
		}
		selector := encoding.Described{Descriptor: jmsSelectorCode, Value: "k IN ('x', " + strings.Join(others, ", ") + ")"}
		old := subscribeDurably(m.Router("B"), "$share/s/t/a", selector)
		out := publishOn(m.Router("A").Connect("out"), "t/a")
		out.send(false, &messaging.Message{ApplicationProperties: encoding.Map{{Key: "k", Value: "x"}}})
		wait(1)
		wantFrames(old, "transfer", 1)
		next := subscribeDurably(m.Router("A"), "$share/s/t/a", selector)
		old.Goodbye()
		wait(2)
		wantFrames(out.Peer, "disposition", 0)
		wantFrames(next, "transfer", 1)
	})(t)
}

// At a confined site, a declaration with a clientId means the office's subscription, which gets each event once.
func TestLastingRights_SiteDeclaresTheSubscriptionOfTheOffice(t *testing.T) {
	bubbles(func(t *testing.T) {
		m, office := newOffice(t, "*")
		shop := m.AddEdge(storingOptions(config.Address{Pattern: "$share/prices/t/a", ClientID: "till"}), "shop")
		shop.Join(office)
		m.Settle()
		worker := durableTill(office, "t/a")
		out := publishOn(shop.Connect("out"), "t/a")
		out.send(false, addressedTo("", "")...)
		wait(2)
		wantFrames(worker, "transfer", 2)
		acceptAll(worker, 2)
		wait(2)
		out.Until("", "disposition first=0 ~state=accepted")
	})(t)
}

func TestAutoLink_OfATopicKeepsEventsThroughAnOutage(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storingOptions()
		o.AutoLinks = []config.AutoLink{{Address: "t/a", ExternalAddress: "billing", ContainerID: "broker"}}
		r := bubble.New(t, o)
		first := broker(r)
		answer(first)
		wait(2)
		first.Drop()
		wait(2)
		out := (&filterNet{Mesh: r.Mesh(), t: t}).session(r).MustSender("t/a", rawclient.SenderOptions{})
		publishEvents(t, out, "during")
		wantEventsAccepted(t, out, 1)
		b := newStoringBroker(r, false)
		wait(2)
		publishEvents(t, out, "after")
		b.wantStored(t, "billing", "during", "after")
	})(t)
}

func TestAutoLink_OfATopicGivesEachBrokerACopy(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storingOptions()
		o.AutoLinks = []config.AutoLink{{Address: "t/a", Connection: "brokers"}}
		o.Configure = func(c *config.Config) {
			i := slices.IndexFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleRouteContainer })
			c.Listeners[i].Name = "brokers"
		}
		r := bubble.New(t, o)
		brokers := []*Peer{r.Broker("first"), r.Broker("second")}
		for _, b := range brokers {
			wait(1)
			for _, attach := range answer(b) {
				b.Write(On(attach.Channel, Flow(0, 0, 10)))
			}
		}
		publishOn(r.Connect("out"), "t/a").send(true, addressedTo("", "")...)
		wait(1)
		for _, b := range brokers {
			wantFrames(b, "transfer", 2)
		}
	})(t)
}

// A subscription with message groups makes a job of each event at once, whose memory the publisher's credit does not bound.
func TestFanOut_AbsentCrowdOnlySlowsItsPublishers(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := topicOptions
		o.MemoryLimit = 64 << 20
		const subscriptions, publishers, count = 300, 4, 250
		for i := range subscriptions {
			o.Addresses = append(slices.Clip(o.Addresses), config.Address{Pattern: fmt.Sprintf("$share/s%d/t/a", i), MessageGroups: true})
		}
		r := bubble.New(t, o)
		n := &filterNet{r.Mesh(), t, r, r}
		for range publishers {
			out := publishOn(r.Connect("out"), "t/a")
			out.send(false, addressedTo(make([]string, count)...)...)
		}
		wait(5)
		if pool := r.Memory(); pool.InUse()+pool.Charged() > pool.Limit() || r.Connections() != publishers {
			t.Errorf("%d of %d bytes are used, and %d publishers are left", pool.InUse()+pool.Charged(), pool.Limit(), r.Connections())
		}
		n.wantNewcomer(r, r, "t/other/*", "t/other/x")
	})(t)
}

// The same holds for events that reach their topic through an exchange, or as the jobs of a tenant's edge router.
func TestFanOut_AbsentCrowdSlowsIndirectPublishers(t *testing.T) {
	const subscriptions, publishers, count = 300, 4, 10_000
	crowded := func(o bubble.Options, topic string) bubble.Options {
		o.MemoryLimit = 64 << 20
		for i := range subscriptions {
			o.Addresses = append(slices.Clip(o.Addresses), config.Address{Pattern: fmt.Sprintf("$share/s%d/%s", i, topic), MessageGroups: true})
		}
		return o
	}
	exchange := crowded(topicOptions, "t/a")
	exchange.Exchanges = []config.Exchange{{Name: "x", Address: "in", Alternate: "t/a"}}
	for name, start := range map[string]func(t *testing.T) (from, to *bubble.Router, target string){
		"exchange": func(t *testing.T) (_, _ *bubble.Router, _ string) {
			r := bubble.New(t, exchange)
			return r, r, "in"
		},
		"remote exchange": func(t *testing.T) (_, _ *bubble.Router, _ string) {
			m := bubble.NewMesh(t, bubble.Options{}, "A")
			r := m.Add(exchange, "B")
			m.Line()
			return m.Router("A"), r, "in"
		},
		"upstream subscription": func(t *testing.T) (_, _ *bubble.Router, _ string) {
			m := bubble.NewMesh(t, crowded(providerOptions(), "*/t/#"), "provider")
			shop := m.AddEdge(topicOptions, "shop")
			shop.Join(m.Router("provider"))
			return shop, m.Router("provider"), "t/a"
		},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			from, to, target := start(t)
			wait(11)
			n := &filterNet{to.Mesh(), t, from, to}
			for range publishers {
				publishAll(n.session(from).MustSender(target, rawclient.SenderOptions{}), count, 10)
			}
			wait(5)
			if pool := to.Memory(); pool.Short() || pool.Charged() < pool.Limit()/16 || lostMessages(to) > 0 {
				t.Errorf("%d of %d bytes are used, and %d events are lost", pool.InUse()+pool.Charged(), pool.Limit(), lostMessages(to))
			}
			n.wantNewcomer(to, to, "other", "other")
		}))
	}
}

// A subscriber that has stopped uses up its publisher's memory for fan-outs, but the connection's other links go on.
func TestFanOut_StalledTopicDoesNotStopAnother(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := topicOptions
		o.MemoryLimit = smallMemory
		r := bubble.New(t, o)
		n := &filterNet{r.Mesh(), t, r, r}
		const subscribers, count = 30, 200
		var healthy []*wholeCounter
		for i := range subscribers {
			r.Receiver(fmt.Sprint("stopped", i), "t/a", 0)
			healthy = append(healthy, countWhole(n.session(r), "t/b", count))
		}
		s := n.session(r)
		for _, topic := range []string{"t/a", "t/b"} {
			publishAll(s.MustSender(topic, rawclient.SenderOptions{}), count, 10)
			wait(5)
		}
		wantWhole(t, count, healthy...)
	})(t)
}

// A worker that attaches during an outage cannot displace the previous one until the routers meet again.
func TestDurable_OneWorkerStaysAfterAnOutage(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "A")
		hub, site := m.Router("A"), m.AddEdge(topicOptions, "E")
		workers := []*Peer{subscribeDurably(hub, "t/a"), subscribeDurably(site, "t/a")}
		site.Join(hub)
		wait(20)
		if stolen := len(workers[0].All("detach ~amqp:link:stolen")) + len(workers[1].All("detach ~amqp:link:stolen")); stolen != 1 {
			t.Errorf("%d of the two workers have been detached", stolen)
		}
	})(t)
}

func TestDurable_RefusedLinkDisplacesNoWorker(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		worker, next, a := subscribeDurably(p.far, "t/a"), p.near.Connect("client"), Receiving("sub", 0, "t/a")
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		withSelector("a = = 1").Attach(a)
		next.Write(a)
		wait(5)
		wantFrames(next, "detach", 1)
		wantFrames(worker, "detach", 0)
	})
}

// A subscription that accepts events on arrival cannot know whether it has to keep such an event.
func TestShared_TooCostlyFilterRejectsWhileAbsent(t *testing.T) {
	selector := "k LIKE '%" + strings.Repeat("a_", 1000) + "b%'"
	queued := config.Address{Pattern: "$share/s/t/a", Selector: selector, AcceptWhen: "queued"}
	for name, o := range map[string]bubble.Options{"shared": storingOptions(), "declared": storingOptions(queued)} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, o)
			worker, a := r.Connect("worker"), Receiving("w", 0, queued.Pattern)
			withSelector(selector).Attach(a)
			worker.Attach(a)
			wait(1)
			worker.Drop()
			wait(1)
			out := (&filterNet{Mesh: r.Mesh(), t: t}).session(r).MustSender("t/a", rawclient.SenderOptions{})
			publishEvents(t, out, strings.Repeat("a", 59000)+"bb")
			if got := out.Result(); got.Rejected != 1 {
				t.Errorf("the publisher has heard %+v", got)
			}
		}))
	}
}

// A publisher's own delivery-count says nothing about the attempts of the subscription.
func TestDurable_RedeliveredEventKeepsItsPlace(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "A", "B").Line()
		worker, a := m.Router("B").Connect("worker"), Receiving("sub", 0, "t/a")
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		worker.Attach(a)
		worker.Write(Flow(0, 0, 1))
		wait(2)
		publishOn(m.Router("A").Connect("out"), "t/a").send(false,
			&messaging.Message{Header: &messaging.Header{DeliveryCount: 9}, Body: "first"}, &messaging.Message{Body: "second"})
		var attempts uint32
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			for _, transfer := range worker.All("transfer") {
				if !bytes.Contains(transfer.Payload, []byte("first")) {
					t.Fatalf("the event is overtaken after %d attempts", attempts)
				}
				worker.Write(Disposition(amqp.RoleReceiver, attempts, attempts, true, messaging.Modified(true, false, nil)), Flow(0, attempts+1, 1))
				attempts++
			}
		}
		if attempts < 3 {
			t.Errorf("the event has had only %d attempts", attempts)
		}
	})(t)
}
