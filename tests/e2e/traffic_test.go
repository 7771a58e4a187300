package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// wantTraffic compares the sums of the traffic entities of all routers.
func wantTraffic(n *network, want string) {
	n.T.Helper()
	n.Soon()
	var senders, receivers int
	var sent, delivered, toBrokers, fromBrokers uint64
	for _, id := range []string{"A", "B", "E", "F"} {
		for _, a := range n.at(id).Inside().Traffic() {
			senders, receivers = senders+a.Senders, receivers+a.Receivers
			sent, delivered = sent+a.FromClients, delivered+a.ToClients
			toBrokers, fromBrokers = toBrokers+a.ToBrokers, fromBrokers+a.FromBrokers
		}
	}
	if got := fmt.Sprintf("senders=%d receivers=%d sent=%d delivered=%d brokers=%d/%d", senders, receivers, sent, delivered, toBrokers, fromBrokers); got != want {
		n.T.Errorf("\n got %s\nwant %s", got, want)
	}
}

// sendTwo sends a small and a streamed message to an address, over a link to target.
func sendTwo(t *testing.T, n *network, from, target, to string) *amqptest.Peer {
	n.Soon()
	p := n.at(from).Connect("out")
	p.Attach(amqptest.Sending("out", 0, target))
	n.Soon()
	properties := &messaging.Properties{To: to, HasTo: true, Subject: "s"}
	p.Write(amqptest.With(amqptest.Settled(0, 0), encoded(t, &messaging.Message{Properties: properties, Body: "m"})))
	large := encoded(t, &messaging.Message{Properties: properties, Body: strings.Repeat("m", 100_000)})
	for next := amqptest.Settled(0, 1); len(large) > 10_000; next, large = amqptest.Next(0), large[10_000:] {
		p.Write(amqptest.With(amqptest.More(next), large[:10_000]))
	}
	n.Soon()
	p.Write(amqptest.With(amqptest.Next(0), large))
	return p
}

func TestTraffic_CountsOnce(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: "multicast"}, {Prefix: "news", Distribution: "topic"}, {Prefix: "spare", Fallback: true}}}
	paths := []string{"EF", "EE", "EA", "AE", "AB"}
	if testing.Short() {
		paths = paths[:1]
	}
	for _, path := range paths {
		for _, address := range []string{"q", "all", "spare", "news.a"} {
			for senders, target := range []string{"", address} {
				t.Run(fmt.Sprintf("%s/%s/target=%s", path, address, target), bubbles(func(t *testing.T) {
					n, receivers := edgeNetwork(t, o), 1
					var in *amqptest.Peer
					switch to := n.at(path[1:]); address {
					case "spare":
						in = fallback(to, address, 10)
					case "news.a":
						in = to.Receiver("wildcard", "news.#", 10)
						to.Receiver("shared", "$share/s/news.a", 10)
						receivers++
					default:
						in = to.Receiver("in", address, 10)
					}
					if address == "all" {
						n.at("B").Receiver("second", address, 10)
						receivers++
					}
					out := sendTwo(t, n, path[:1], target, address)
					const want = "senders=%d receivers=%d sent=2 delivered=%d brokers=0/0"
					wantTraffic(n, fmt.Sprintf(want, senders, receivers, 2*receivers))
					in.All("transfer") // until then the stream is under way
					wantBalance(n, "", fmt.Sprintf("received=%d presettled=%[1]d", 2*receivers))
					out.Drop()
					wantTraffic(n, fmt.Sprintf(want, 0, receivers, 2*receivers))
				}))
			}
		}
	}
}

// An exchange's copies are not messages that clients have sent, whichever way they take to the interior router.
func TestTraffic_CopiesOfAnExchangeAtAnEdge(t *testing.T) {
	for _, distribution := range []config.Distribution{config.Balanced, config.Multicast} {
		for _, places := range []string{"B", "F", "EB"} {
			for senders, target := range []string{"", "x"} {
				t.Run(fmt.Sprintf("%s/%s/target=%s", distribution, places, target), bubbles(func(t *testing.T) {
					o := bubble.Options{Addresses: []config.Address{{Prefix: "q", Distribution: distribution}}}
					o.Configure = func(c *config.Config) {
						if c.Router.ID == "E" {
							c.Exchanges = []config.Exchange{{Name: "x", Address: "x"}}
							c.Bindings = []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}}
						}
					}
					n := edgeNetwork(t, o)
					for _, id := range places {
						n.at(string(id)).Receiver("in", "q", 10)
					}
					copies := 1
					if distribution == config.Multicast {
						copies = len(places)
					}
					sendTwo(t, n, "E", target, "x")
					wantTraffic(n, fmt.Sprintf("senders=%d receivers=%d sent=2 delivered=%d brokers=0/0", senders, len(places), 2*copies))
				}))
			}
		}
	}
}

func TestTraffic_FallbackIsNoProblem(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.NewMesh(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", Fallback: true}}}, "A").Router("A")
		fallback(r, "q.spare", 1)
		r.Receiver("in", "q.primary", 1)
		for _, address := range []string{"q.spare", "q.primary", "q.none"} {
			r.Connect(address).Attach(amqptest.Sending("out", 0, address))
		}
		r.Inside().Problems()
		time.Sleep(11 * time.Second)
		if p := r.Inside().Problems(); len(p) != 1 || p[0].Name != "q.none" {
			t.Errorf("want one problem, for q.none: %+v", p)
		}
	})(t)
}

func TestTraffic_Intermediaries(t *testing.T) {
	message := amqptest.With(amqptest.Settled(0, 0), amqptest.Text("m"))
	waypoint := []config.Address{{Prefix: "q", EgressPhase: 1}}
	t.Run("auto-links", bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{Addresses: waypoint, AutoLinks: []config.AutoLink{
			{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "broker", In: true, Phase: 1},
		}})
		n.f.Receiver("in", "q", 10)
		p := broker(n.at("B"))
		answer(p)
		p.Write(amqptest.Flow(0, 0, 10))
		n.Soon()
		n.e.Sender("out", "q").Write(message)
		wantTraffic(n, "senders=1 receivers=1 sent=1 delivered=0 brokers=1/0")
		p.Write(message.On(1))
		wantTraffic(n, "senders=1 receivers=1 sent=1 delivered=1 brokers=1/1")
		wantBalance(n, "q", "received=2 presettled=1") // the broker has not settled the first
	}))
	t.Run("waypoint capability", bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{Addresses: waypoint})
		n.f.Receiver("in", "q", 10)
		out, in := amqptest.Sending("out", 0, "q"), amqptest.Receiving("in", 0, "q")
		out.Target.Target.Capabilities, in.Source.Capabilities = []amqp.Symbol{"qd.waypoint"}, []amqp.Symbol{"qd.waypoint"}
		gives, takes := n.at("B").Connect("gives"), n.at("B").Connect("takes")
		gives.Attach(out)
		takes.Attach(in)
		takes.Write(amqptest.Flow(0, 0, 10))
		n.Soon()
		n.e.Sender("out", "q").Write(message)
		gives.Write(message)
		wantTraffic(n, "senders=1 receivers=1 sent=1 delivered=1 brokers=1/1")
	}))
	t.Run("link route", bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "q", Direction: "out", ContainerID: "broker"}}})
		p := n.at("B").Broker("broker")
		n.Settle()
		l := route(n.e, p, amqptest.Receiving("in", 0, "q"))
		l.client.Write(amqptest.Flow(0, 0, 1))
		p.Want("credit", "flow")
		l.sends(amqptest.Settled(0, 0), amqptest.Text("m"))
		wantTraffic(n, "senders=0 receivers=1 sent=0 delivered=1 brokers=0/1")
		l.client.Drop()
		p.Drop()
		wantTraffic(n, "senders=0 receivers=0 sent=0 delivered=1 brokers=0/1")
	}))
	t.Run("exchange", bubbles(func(t *testing.T) {
		n := &network{Mesh: bubble.NewMesh(t, bubble.Options{
			Exchanges: []config.Exchange{{Name: "x", Address: "x"}}, Bindings: []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}},
		}, "A")}
		n.e, n.f = n.AddEdge(bubble.Options{}, "E"), n.AddEdge(bubble.Options{}, "F")
		n.e.Join(n.at("A"))
		n.f.Join(n.Add(bubble.Options{}, "B"))
		n.Join("A", "B", 1)
		n.Settle()
		n.f.Receiver("in", "q", 10)
		sendTwo(t, n, "E", "x", "x")
		wantTraffic(n, "senders=1 receivers=1 sent=2 delivered=2 brokers=0/0")
		wantBalance(n, "x", "received=2 presettled=2")
		wantBalance(n, "q", "received=2 presettled=2")
	}))
}
