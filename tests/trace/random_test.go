package trace

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

var (
	firstSeed = flag.Int("trace.first", 1, "the first seed of TestRandomMeshes")
	seeds     = flag.Int("trace.seeds", 6, "how many seeds TestRandomMeshes runs")
)

// A source is what a receiver may attach to.
type source struct {
	address, selector string
	capability        amqp.Symbol
}

// A kind is an address with the receivers that it may have. One sender sends so many messages that each receiver
// which can be reached must get one: receivers have little credit, and settle nothing.
type kind struct {
	to      string
	sources []source
}

var kinds = []kind{
	{"work", []source{{address: "work"}}},
	{"near/x", []source{{address: "near/x"}}},
	{"all/x", []source{{address: "all/x"}, {"all/x", "colour = 'red'", ""}, {"all/x", "colour = 'blue'", ""}}},
	{"news/a/b", []source{
		{address: "news/a/b"}, {"news/a/b", "colour = 'red'", ""}, {address: "news/#"}, {"news/*/b", "colour = 'blue'", ""}, {address: "news/*"},
		{address: "$share/one/news/#"}, {address: "$share/one/news/#"}, {"$share/two/news/a/b", "colour = 'red'", ""}, {"$share/two/news/a/b", "colour = 'red'", ""},
	}},
	{"jms", []source{{address: "jms"}, {"jms", "", "topic"}, {"jms", "colour = 'red'", "topic"}}},
	{"spare/x", []source{{address: "spare/x"}, {"spare/x", "", "qd.fallback"}, {"spare/x", "", "qd.fallback"}, {"spare/x", "", "qd.fallback"}}},
	{"exchange", []source{{address: "bound"}, {address: "all/bound"}, {address: "other"}, {address: "feed/bound/#"}, {address: "feed/bound"}}},
	{"queue/x", []source{{address: "queue/x"}}},
	{"routed/x", []source{{address: "routed/x"}}},
}

type world struct {
	*bubble.Mesh
	rng     *rand.Rand
	routers []*bubble.Router
	brokers map[string]*broker
}

func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

func newWorld(t *testing.T, rng *rand.Rand) *world {
	w := &world{Mesh: bubble.NewMesh(t, bubble.Options{}), rng: rng, brokers: map[string]*broker{}}
	interior, edges := 1+rng.IntN(5), 1+rng.IntN(3)
	exchange, queue := rng.IntN(interior+edges), rng.IntN(interior+edges)
	routed := []int{rng.IntN(interior + edges), rng.IntN(interior + edges)}
	for i := range interior + edges {
		o := bubble.Options{Addresses: []config.Address{
			{Prefix: "near", Distribution: config.Closest}, {Prefix: "all", Distribution: config.Multicast}, {Prefix: "news", Distribution: config.Topic},
			{Prefix: "feed", Distribution: config.Topic}, {Prefix: "spare", Fallback: true}, {Prefix: "queue", Waypoint: true, EgressPhase: 1},
		}}
		if i == exchange {
			o.Exchanges = []config.Exchange{{Name: "x", Address: "exchange", Alternate: "other", MatchMethod: "amqp"}}
			o.Bindings = []config.Binding{
				{Exchange: "x", Key: "red.#", NextHop: "bound"}, {Exchange: "x", Key: "*", NextHop: "all/bound"}, {Exchange: "x", Key: "blue", NextHop: "feed/bound"},
			}
		}
		if i == queue {
			o.AutoLinks = []config.AutoLink{{Address: "queue/x", ContainerID: "queue"}, {Address: "queue/x", ContainerID: "queue", In: true, Phase: 1}}
		}
		if n := slices.Index(routed, i); n >= 0 {
			o.LinkRoutes = []config.LinkRoute{{Prefix: "routed", Direction: "in", ContainerID: fmt.Sprint("routed", n)}}
		}
		var r *bubble.Router
		if i < interior {
			r = w.Add(o, fmt.Sprint("R", i))
			for _, other := range rng.Perm(i)[:min(i, 1+rng.IntN(2))] {
				w.Join(w.routers[other].ID, r.ID, 1+rng.IntN(3))
			}
		} else {
			r = w.AddEdge(o, fmt.Sprint("E", i))
			r.Join(w.routers[rng.IntN(interior)])
		}
		w.routers = append(w.routers, r)
		if i == queue {
			w.brokers["queue"] = &broker{Peer: r.Broker("queue")}
		}
		for _, l := range o.LinkRoutes {
			w.brokers[l.ContainerID] = &broker{Peer: r.Broker(l.ContainerID)}
		}
	}
	w.Settle()
	w.pause()
	return w
}

func (w *world) pause() {
	for range 5 {
		for _, b := range w.brokers {
			b.serve()
		}
		w.Soon()
	}
}

// compare traces a message, sends it, and returns how many have got it.
func (w *world) compare(t *testing.T, k kind) int {
	receivers := map[string]*raw.Receiver{}
	for i := range w.rng.IntN(3 + min(len(k.sources), 5)*3/2 + 1) {
		s, r := pick(w.rng, k.sources), pick(w.rng, w.routers)
		name := fmt.Sprintf("%d at %s %v", i, r.ID, s)
		receivers[name] = receive(t, r, name, s.address, s.selector, 2, slices.DeleteFunc([]amqp.Symbol{s.capability}, func(c amqp.Symbol) bool { return c == "" })...)
	}
	w.pause()
	at, colour, anonymous := pick(w.rng, w.routers), pick(w.rng, []string{"red", "blue", "green.x"}), w.rng.IntN(3) == 0
	message := must((&messaging.Message{
		Properties:            &messaging.Properties{To: k.to, HasTo: true, Subject: colour},
		ApplicationProperties: encoding.Map{{Key: "colour", Value: colour}}, Body: "x",
	}).Append(nil))
	predicted := newCourier(t, at).trace(map[string]any{"address": k.to, "message": message, "anonymous": anonymous})

	target, senders, count := k.to, 1, 100
	if anonymous {
		target = ""
	}
	if k.to == "routed/x" { // clients take turns among the brokers
		senders, count = 4, 1
	}
	for _, b := range w.brokers {
		b.received = 0
	}
	for i := range senders {
		out := dial(t, at, fmt.Sprint("sender", i)).MustSession().MustSender(target, raw.SenderOptions{Name: "out", Async: true})
		w.pause()
		for range min(count, out.Credit()) {
			if err := out.Send(message, false); err != nil {
				t.Fatal(err)
			}
		}
	}
	w.pause()
	var got []string
	for name, r := range receivers {
		if r.Messages() > 0 {
			got = append(got, name)
		}
	}
	for name, b := range w.brokers {
		if b.received > 0 {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	if want := predicted.Path.reached(); !slices.Equal(got, want) || !predicted.Complete || (predicted.Result == "delivered") != (len(got) > 0) {
		t.Errorf("%s from %s (%s, anonymous %t):\nreal  %q\ntrace %q\n%s", k.to, at.ID, colour, anonymous, got, want, predicted.JSON)
	}
	return len(got)
}

// A trace names exactly the receivers that real messages reach.
func TestRandomMeshes(t *testing.T) {
	reached := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, rand.New(rand.NewPCG(uint64(seed), 0)))
				for _, k := range kinds {
					reached[k.to] += w.compare(t, k)
				}
			})
		})
	}
	t.Log("receivers reached:", reached)
	for to, n := range reached {
		if n == 0 && *seeds > 5 {
			t.Errorf("no message to %s has reached a receiver, so nothing was compared", to)
		}
	}
}
