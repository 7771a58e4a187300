package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// An address without a section is a topic for JMS clients, and stays a queue for others.

// newImplicitNet is the line A–M–B, with the edge routers E and G at A, and F at B.
func newImplicitNet(t *testing.T, interior, edge bubble.Options) *requestNet {
	m := bubble.NewMesh(t, interior, "A", "M", "B").Line()
	for _, e := range [][2]string{{"E", "A"}, {"G", "A"}, {"F", "B"}} {
		m.AddEdge(edge, e[0]).Join(m.Router(e[1]))
	}
	m.Settle()
	return &requestNet{filterNet: &filterNet{Mesh: m, t: t}}
}

// asJMS adds what Qpid JMS says of a topic subscriber. With "shared", the link name is that of the subscription.
func asJMS(o rawclient.ReceiverOptions, capabilities ...amqp.Symbol) rawclient.ReceiverOptions {
	before := o.Attach
	o.Credit, o.Attach = 100, func(a *frames.Attach) {
		if a.Source.Capabilities = append(capabilities, "topic"); before != nil {
			before(a)
		}
	}
	return o
}

var (
	plainReceiver = rawclient.ReceiverOptions{Credit: 100}
	jmsSubscriber = asJMS(plainReceiver)
	jmsWorker     = asJMS(rawclient.ReceiverOptions{Name: "work|global"}, "shared", "global")
)

// A publisherKind is how a client sends.
type publisherKind struct {
	name           string
	jms, anonymous bool
}

var (
	jmsPublisher   = publisherKind{"JMS", true, false}
	plainPublisher = publisherKind{"plain", false, false}
	publisherKinds = []publisherKind{jmsPublisher, {"anonymous JMS", true, true}, plainPublisher, {"anonymous plain", false, true}}
)

type publisher struct {
	*rawclient.Sender
	publisherKind
	to string
}

func (k publisherKind) attach(s *rawclient.Session, to string) *publisher {
	target, o := to, rawclient.SenderOptions{Name: "out " + to}
	if k.anonymous {
		target = ""
	} else if k.jms {
		o.Attach = func(a *frames.Attach) { a.Target.Target.Capabilities = []amqp.Symbol{"topic"} }
	}
	return &publisher{s.MustSender(target, o), k, to}
}

// send sends message i, with the property k = i.
func (p *publisher) send(t *testing.T, i, size int, settled bool) {
	t.Helper()
	m := rawclient.To(p.to)
	m.ApplicationProperties = encoding.Map{{Key: "k", Value: int32(i)}}
	if p.jms && p.anonymous {
		m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-dest"), Value: int8(1)}}
	}
	if p.Credit() == 0 {
		t.Fatalf("the %s sender to %s has no credit", p.name, p.to)
	}
	if err := p.Send(rawclient.Numbered(m, size, uint64(i)), settled); err != nil {
		t.Fatal(err)
	}
}

// wantBetween checks that receivers have each number once between them.
func wantBetween(t *testing.T, who string, receivers []*numberLog, numbers ...int) {
	t.Helper()
	var got []int
	for _, l := range receivers {
		l.mu.Lock()
		got, l.numbers = append(got, l.numbers...), nil
		l.mu.Unlock()
	}
	if slices.Sort(got); len(receivers) > 0 && !slices.Equal(got, numbers) {
		t.Errorf("%s got %v between them, want %v", who, got, numbers)
	}
}

// Each kind of sender, at an interior and at an edge router, meets each combination of receivers near and far.
func TestImplicitTopic_Matrix(t *testing.T) {
	slow.Test(t)
	// A letter is the router of one receiver.
	subscribers := []string{"", "AA", "EE", "B", "G", "F", "AEBFF"}
	plain := []string{"", "AA", "EE", "F", "EB"}
	workers := []string{"", "EE", "AF"}
	for _, from := range []string{"A", "E"} {
		for _, kind := range publisherKinds {
			t.Run(kind.name+" at "+from, bubbles(func(t *testing.T) {
				n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
				for _, s := range subscribers {
					for _, p := range plain {
						for _, w := range workers {
							if !testing.Short() || w == "" {
								n.checkCell(kind, from, s, p, w)
							}
						}
					}
				}
				n.wantNoAddresses()
			}))
		}
	}
}

func (n *requestNet) checkCell(kind publisherKind, from, subscribers, plain, workers string) {
	t, name := n.t, fmt.Sprintf("subscribers=%s,plain=%s,workers=%s", subscribers, plain, workers)
	var conns []*rawclient.Conn
	session := func(id string) *rawclient.Session {
		conns = append(conns, n.connect(id))
		return conns[len(conns)-1].MustSession()
	}
	attach := func(at string, o rawclient.ReceiverOptions) (list []*numberLog) {
		for _, id := range at {
			list = append(list, logNumbers(session(string(id)), name, o))
		}
		return list
	}
	out, failedBefore := kind.attach(session(from), name), n.countedFailures()
	each, selective := attach(subscribers, jmsSubscriber), attach(subscribers[len(subscribers)/2:], asJMS(withSelector("k >= 4")))
	queue, share := attach(plain, plainReceiver), attach(workers, jmsWorker)
	n.Soon()
	nobody := subscribers+plain+workers == ""
	if nobody && kind == plainPublisher {
		if out.Credit() != 0 {
			t.Errorf("%s: a plain sender has credit", name)
		}
	} else {
		for i, size := range []int{10, 10, 200 << 10, 10, 10, 10} {
			out.send(t, i, size, i == 3 || i == 4)
		}
		n.Soon()
		want := rawclient.Result{Accepted: 4}
		if nobody && !kind.jms {
			want = rawclient.Result{Released: 4}
		}
		if r := out.Result(); r.Accepted != want.Accepted || r.Released != want.Released {
			t.Errorf("%s: outcomes %+v, want %+v", name, r, want)
		}
	}
	for _, l := range each {
		l.want(t, name+": a subscriber", 0, 1, 2, 3, 4, 5)
	}
	for _, l := range selective {
		l.want(t, name+": a subscriber with a selector", 4, 5)
	}
	wantBetween(t, name+": the plain receivers", queue, 0, 1, 2, 3, 4, 5)
	wantBetween(t, name+": the workers", share, 0, 1, 2, 3, 4, 5)
	if failed := n.countedFailures() - failedBefore; failed > 0 && !nobody {
		t.Errorf("%s: the routers count %d failures", name, failed)
	}
	for _, c := range conns {
		n.check(c.Close())
	}
}

// countedFailures sums the balances and the drop counters of all routers.
func (n *requestNet) countedFailures() (sum uint64) {
	for _, r := range n.Routers() {
		table := r.Inside().Shared.Table
		total := table.Ledger.Each(func(string, links.BalanceCounts, *links.Failure) {})
		sum += total.Failed() + table.Past.Dropped()
		table.All(func(a *forward.Address) { sum += a.Stats.Dropped() })
	}
	return sum
}

// wantNoAddresses checks that the clients have left nothing behind.
func (n *requestNet) wantNoAddresses() {
	n.t.Helper()
	time.Sleep(config.DefaultAddress().KeepSubscription)
	wait(5)
	for _, id := range strings.Split("AMBEGF", "") {
		n.Router(id).Inside().Shared.Table.All(func(row *forward.Address) {
			if strings.HasPrefix(row.Key, "M0subscribers") || strings.Contains(row.Key, "/s/") {
				n.t.Errorf("router %s still has the address %s", id, row.Key)
			}
		})
	}
	n.Idle()
}

// Plain senders have credit while there is a subscriber, and plain receivers work as before once it has gone.
func TestImplicitTopic_ComesAndGoes(t *testing.T) {
	for _, at := range [][2]string{{"A", "A"}, {"A", "B"}, {"E", "E"}, {"E", "F"}, {"E", "A"}} {
		t.Run(at[0]+" to "+at[1], bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			for range 2 {
				in := logNumbers(n.at(at[1]), "news", jmsSubscriber)
				out := plainPublisher.attach(n.at(at[0]), "news")
				n.Soon()
				out.send(t, 0, 10, false)
				n.wantOutcomes(out.Sender, 1, 0)
				in.want(t, "the subscriber", 0)
				n.check(in.Detach())
				n.Soon()
				late := plainPublisher.attach(n.at(at[0]), "news")
				if n.Soon(); late.Credit() != 0 {
					t.Error("a plain sender has credit without a receiver")
				}
				queue := logNumbers(n.at(at[0]), "news", plainReceiver)
				n.Soon()
				late.send(t, 2, 10, false)
				n.wantOutcomes(late.Sender, 1, 0)
				queue.want(t, "the plain receiver", 2)
				n.check(queue.Detach())
				n.Soon()
			}
		}))
	}
}

// A message that waits for a plain receiver is not accepted when that one leaves.
func TestImplicitTopic_WaitingMessageIsReleased(t *testing.T) {
	for _, at := range [][2]string{{"A", "A"}, {"A", "B"}, {"E", "F"}} {
		t.Run(at[0]+" to "+at[1], bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			in := logNumbers(n.at(at[1]), "news", rawclient.ReceiverOptions{})
			out := jmsPublisher.attach(n.at(at[0]), "news")
			n.Soon()
			out.send(t, 0, 10, false)
			n.wantOutcomes(out.Sender, 0, 0)
			n.check(in.Detach())
			n.wantOutcomes(out.Sender, 0, 1)
			out.send(t, 1, 10, false)
			n.wantOutcomes(out.Sender, 1, 1)
		}))
	}
}

func TestImplicitTopic_NoLocal(t *testing.T) {
	for _, id := range []string{"A", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			s := n.at(id)
			own, other := logNumbers(s, "news", asJMS(withFilter(noLocalCode, "NoLocalFilter{}"))), logNumbers(n.at("F"), "news", jmsSubscriber)
			first, second := jmsPublisher.attach(s, "news"), jmsPublisher.attach(n.at(id), "news")
			n.Soon()
			first.send(t, 0, 10, false)
			n.wantOutcomes(first.Sender, 1, 0)
			second.send(t, 1, 10, false)
			n.wantOutcomes(second.Sender, 1, 0)
			own.want(t, "the subscriber with no-local", 1)
			other.want(t, "the other one", 0, 1)
		}))
	}
}

// A client can subscribe and send a request at once, whose reply is published at any router.
func TestImplicitTopic_SubscribeThenSend(t *testing.T) {
	slow.UnderRace(t)
	for _, at := range [][2]string{{"A", "B"}, {"A", "F"}, {"E", "F"}, {"E", "G"}, {"E", "E"}, {"E", "A"}} {
		for _, kind := range publisherKinds[:2] {
			t.Run(at[0]+"/"+at[1]+"/"+kind.name, bubbles(func(t *testing.T) {
				n := newRequestNet(t)
				service := n.at(at[1])
				replies, requests := kind.attach(service, "replies"), logNumbers(service, "service", plainReceiver)
				s := n.at(at[0])
				out := s.MustSender("service", rawclient.SenderOptions{})
				wait(1)
				for i := range 2 {
					o := asJMS(withSelector(fmt.Sprint("k = ", i)))
					o.Name = fmt.Sprint("reply", i)
					in := logNumbers(s, "replies", o)
					n.check(out.Send(request("service", 100), false))
					n.check(requests.WaitMessages(i + 1))
					replies.send(t, i, 10, false)
					wait(1)
					in.want(t, "the client", i)
				}
			}))
		}
	}
}

// A section that decides the distribution, or a default of unavailable, keeps its meaning.
func TestImplicitTopic_ConfigurationHasPrecedence(t *testing.T) {
	section := func(a config.Address) bubble.Options {
		a.Prefix = "news"
		return bubble.Options{Addresses: []config.Address{a}}
	}
	byDefault := func(d config.Distribution) bubble.Options {
		return bubble.Options{Configure: func(c *config.Config) { c.Router.DefaultDistribution = d }}
	}
	for name, c := range map[string]struct {
		options bubble.Options
		waits   bool // a JMS publisher has no credit without a receiver
		copies  int  // that two JMS subscribers get of a message; 0 if they are refused
	}{
		"balanced":          {section(config.Address{Distribution: config.Balanced}), true, 0},
		"only limits":       {section(config.Address{WholeBytes: 1 << 20}), false, 2},
		"redeliver":         {section(config.Address{Redeliver: true}), false, 2},
		"closest":           {section(config.Address{Distribution: config.Closest}), true, 0},
		"multicast":         {section(config.Address{Distribution: config.Multicast}), true, 2},
		"fallback":          {section(config.Address{Fallback: true}), true, 0},
		"waypoint":          {section(config.Address{Waypoint: true, EgressPhase: 1}), true, 0},
		"default closest":   {byDefault(config.Closest), false, 2},
		"default multicast": {byDefault(config.Multicast), false, 2},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, c.options, c.options)
			out, anonymous := jmsPublisher.attach(n.at("E"), "news"), publisherKinds[1].attach(n.at("E"), "news")
			if n.Soon(); c.waits != (out.Credit() == 0) {
				t.Errorf("the publisher has %d credit without a receiver", out.Credit())
			}
			if anonymous.send(t, 0, 10, false); c.waits {
				n.wantOutcomes(anonymous.Sender, 0, 1)
			} else {
				n.wantOutcomes(anonymous.Sender, 1, 0)
			}
			if c.copies == 0 {
				wantNoSubscription(t, n.at("F"), "news", jmsSubscriber, "the receiver asks for a subscription")
				return
			}
			first, second := logNumbers(n.at("F"), "news", jmsSubscriber), logNumbers(n.at("F"), "news", jmsSubscriber)
			n.Soon()
			anonymous.send(t, 1, 10, false)
			if n.Soon(); first.Messages()+second.Messages() != c.copies {
				t.Errorf("the subscribers got %d and %d messages, want %d in all", first.Messages(), second.Messages(), c.copies)
			}
		}))
	}
	t.Run("default unavailable", bubbles(func(t *testing.T) {
		n := newImplicitNet(t, byDefault(config.Unavailable), byDefault(config.Unavailable))
		if _, err := n.at("A").Receiver("news", jmsSubscriber); err == nil || !strings.Contains(err.Error(), string(amqp.CondNotFound)) {
			t.Errorf("the subscriber's attach ends with %v", err)
		}
		out := publisherKinds[1].attach(n.at("A"), "news")
		n.Soon()
		out.send(t, 0, 10, false)
		if n.Soon(); out.Result().Rejected != 1 {
			t.Errorf("outcomes %+v", out.Result())
		}
	}))
	t.Run("link route without its broker", bubbles(func(t *testing.T) {
		o := bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "news", Direction: "in", ContainerID: "broker"}, {Prefix: "news", Direction: "out", ContainerID: "broker"}}}
		n := newImplicitNet(t, o, bubble.Options{})
		if _, err := n.at("A").Receiver("news", jmsSubscriber); err == nil {
			t.Error("the router serves the subscriber itself")
		}
		for _, id := range []string{"A", "E"} {
			out := publisherKinds[1].attach(n.at(id), "news")
			n.Soon()
			out.send(t, 0, 10, false)
			if wait(5); out.Result().Settled != 1 || out.Result().Accepted != 0 {
				t.Errorf("outcomes at %s: %+v", id, out.Result())
			}
		}
	}))
}

// Where only the interior routers have a section, an edge router is one receiver there, and serves all its subscribers.
func TestImplicitTopic_SectionOnlyAtInteriorRouters(t *testing.T) {
	for d, copies := range map[config.Distribution]int{config.Multicast: 2, config.Topic: 2} {
		t.Run(fmt.Sprint(d), bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: d}}}, bubble.Options{})
			var in []*numberLog
			for _, id := range []string{"F", "F", "G", "G"} {
				in = append(in, logNumbers(n.at(id), "news", jmsSubscriber))
			}
			out := jmsPublisher.attach(n.at("M"), "news")
			n.Soon()
			for i := range 10 {
				out.send(t, i, []int{10, 200 << 10}[i%2], false)
			}
			n.wantOutcomes(out.Sender, 10, 0)
			if f, g := in[0].Messages(), in[2].Messages(); f+g != 10*copies || in[1].Messages() != f || in[3].Messages() != g {
				t.Errorf("the subscribers got %d, %d, %d and %d messages", f, in[1].Messages(), g, in[3].Messages())
			}
			if refusals := n.Router("F").Inside().Agent.Refusals(); len(refusals) > 0 {
				t.Errorf("the edge router reports %+v", refusals)
			}
		}))
	}
}

// A pattern matches configured topics only, whatever JMS clients do with other addresses.
func TestImplicitTopic_NoWildcardMatches(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := bubble.Options{Addresses: []config.Address{{Pattern: "a/*", Distribution: config.Topic}}}
		n := newImplicitNet(t, o, o)
		wildcard, in := logNumbers(n.at("B"), "a/#", plainReceiver), logNumbers(n.at("B"), "a/b/c", jmsSubscriber)
		out := jmsPublisher.attach(n.at("A"), "a/b/c")
		n.Soon()
		out.send(t, 0, 10, false)
		n.wantOutcomes(out.Sender, 1, 0)
		in.want(t, "the subscriber", 0)
		wildcard.want(t, "the wildcard")
	})(t)
}

// The sender gets the strongest outcome of the subscribers and the plain receiver.
func TestImplicitTopic_Outcomes(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
		manual := rawclient.ReceiverOptions{Credit: 10, Manual: true}
		subscriber, queue := &manualSubscriber{numberLog: logNumbers(n.at("F"), "news", asJMS(manual))}, logNumbers(n.at("E"), "news", manual)
		out := plainPublisher.attach(n.at("E"), "news")
		rejected := messaging.Rejected(&amqp.Error{Condition: "no"})
		for i, states := range [][2]messaging.DeliveryState{
			{messaging.Released, messaging.Accepted}, {messaging.Accepted, rejected}, {messaging.Released, messaging.Released},
		} {
			n.Soon()
			out.send(t, i, 10, false)
			n.Soon()
			attempts := 0
			for ; subscriber.answerAll(states[0]) > 0; n.Soon() {
				attempts++
			}
			subscriber.want(t, "the subscriber", slices.Repeat([]int{i}, max(attempts, 1))...)
			if n.Soon(); out.Result().Settled != i {
				t.Errorf("message %d is settled before the plain receiver has answered", i)
			}
			queue.Settle(amqp.DeliveryNumber(i), states[1])
		}
		if n.Soon(); out.Result().Accepted != 1 || out.Result().Rejected != 1 || out.Result().Released != 1 {
			t.Errorf("outcomes %+v", out.Result())
		}
		queue.want(t, "the plain receiver", 0, 1, 2)
	})(t)
}

// Without its uplink an edge router serves all kinds of receivers itself, also with what was waiting to go up.
func TestImplicitTopic_UplinkGoes(t *testing.T) {
	for _, kind := range publisherKinds {
		t.Run(kind.name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A")
			cable := m.AddEdge(bubble.Options{}, "E").Join(m.Router("A"))
			m.Settle()
			n := &requestNet{filterNet: &filterNet{Mesh: m, t: t}}
			in := []*numberLog{logNumbers(n.at("E"), "news", jmsSubscriber), logNumbers(n.at("E"), "news", jmsWorker), logNumbers(n.at("E"), "news", plainReceiver)}
			out := kind.attach(n.at("E"), "news")
			for i := range 2 {
				n.Soon()
				out.send(t, i, 10, false)
				n.wantOutcomes(out.Sender, i+1, 0)
				for _, l := range in {
					l.want(t, "a receiver", i)
				}
				cable.Cut()
			}
		}))
	}
}

// Access rules and tenants apply to the name that the client has written.
func TestImplicitTopic_PolicyAndTenants(t *testing.T) {
	o := bubble.Options{Listener: config.Listener{MultiTenant: true}}
	onTopicPaths(t, o, func(p topicPath) {
		connect := func(r *bubble.Router, tenant string) *amqptest.Peer {
			peer, open := r.Dial(), amqptest.Open(tenant)
			open.Hostname = tenant
			peer.Handshake(open)
			peer.BeginSession(0, amqptest.Begin())
			return peer
		}
		in := []*amqptest.Peer{connect(p.far, "a"), connect(p.far, "a"), connect(p.far, "b")}
		for _, peer := range in {
			if s := peer.Attach(jmsConsumer(0, "news", "topic")).Source; s.Address != "news" || !slices.Contains(s.Capabilities, "topic") {
				p.Errorf("the source is %+v", s)
			}
			peer.Write(amqptest.Flow(0, 0, 10))
		}
		publishOn(connect(p.near, "a"), "").send(true, addressedTo("news")...)
		wantTopics(in[0], "news")
		wantTopics(in[1], "news")
		wantTopics(in[2])
	})
	o = bubble.Options{Vhosts: everybody(func(g *config.Group) { g.Sources = []string{"news"} })}
	onTopicPaths(t, o, func(p topicPath) {
		in := p.far.Connect("in")
		in.Write(jmsConsumer(1, "secret", "topic"))
		in.Until("", "detach closed ~condition=amqp:unauthorized-access")
		in.Attach(jmsConsumer(0, "news", "topic"))
		in.Write(amqptest.Flow(0, 0, 10))
		wait(1)
		for _, r := range p.routers {
			if _, known := r.Inside().Address("M0secret"); known {
				p.Errorf("router %s has the forbidden address", r.ID)
			}
		}
		wantRows(p.T, p.far, "address news")
	})
}

// wantRows checks the kinds and addresses of a router's subscriptions.
func wantRows(t *testing.T, r *bubble.Router, want ...string) {
	t.Helper()
	var got []string
	for _, s := range r.Inside().Subscriptions() {
		got = append(got, s.Kind+" "+s.Address)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("router %s lists the subscriptions %q, want %q", r.ID, got, want)
	}
}

// Management shows the topic under its name, and publishing to nobody is no problem.
func TestImplicitTopic_Management(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
		out := jmsPublisher.attach(n.at("A"), "news")
		jmsPublisher.attach(n.at("E"), "news")
		wait(30)
		for _, id := range []string{"A", "E"} {
			wantProblems(t, "JMS publishers do not wait", n.Router(id))
		}
		out.send(t, 0, 10, false)
		n.wantOutcomes(out.Sender, 1, 0)
		logNumbers(n.at("A"), "news", jmsSubscriber)
		logNumbers(n.at("A"), "news", jmsWorker)
		logNumbers(n.at("A"), "news", plainReceiver)
		n.Soon()
		out.send(t, 1, 10, false)
		wait(30)
		a := n.Router("A")
		wantProblems(t, "the subscribers have their topic", a)
		wantRows(t, a, "address news", "shared news")
		if row, _ := a.Inside().Address("M0news"); row.Distribution != "balanced" || row.Subscribers != 1 || row.InProcess != 0 || row.Ingress != 2 {
			t.Errorf("the row of the address is %+v", row)
		}
		var traffic []string
		for _, row := range a.Inside().Traffic() {
			traffic = append(traffic, fmt.Sprint(row.Name, " ", row.Distribution, " ", row.Receivers, " ", row.ToClients))
		}
		if want := []string{"$share/work/news topic 1 1", "news topic 2 2"}; !slices.Equal(traffic, want) {
			t.Errorf("the traffic is %q, want %q", traffic, want)
		}
	})(t)
}

// A new section is a pending change for the subscribers, who are served until they attach again.
func TestImplicitTopic_SectionIsAdded(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Connect("in")
		in.Attach(jmsConsumer(0, "news", "topic"))
		in.Write(amqptest.Flow(0, 0, 10))
		out := publishOn(r.Connect("out"), "news")
		section := bubble.Address()
		section.Prefix, section.DistributionOmitted = "news", false
		r.ReloadWith(section)
		wait(12)
		wantProblems(t, "the subscriber does not compete yet", r, "wrong-distribution news")
		out.send(true, addressedTo("news")...)
		wantTopics(in, "news")
		in.Goodbye()
		wait(12)
		if r.Address("news").Publishes() {
			t.Error("the address is still a topic")
		}
	})(t)
}

// A subscriber that leaves its messages unsettled holds back their outcomes, unless it has asked for them pre-settled.
func TestImplicitTopic_IdleSubscriber(t *testing.T) {
	for mode, accepted := range map[amqp.SenderSettleMode]int{amqp.SenderSettleUnsettled: 0, amqp.SenderSettleSettled: 1} {
		t.Run(fmt.Sprint(mode), bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			in := logNumbers(n.at("F"), "news", asJMS(rawclient.ReceiverOptions{Manual: true, Attach: func(a *frames.Attach) { a.SenderSettleMode = mode }}))
			out := jmsPublisher.attach(n.at("E"), "news")
			n.Soon()
			out.send(t, 0, 10, false)
			n.wantOutcomes(out.Sender, accepted, 0)
			in.want(t, "the subscriber", 0)
		}))
	}
}

// The upgrade notes advise a balanced section where a JMS topic feeds a plain worker.
func TestImplicitTopic_LateWorker(t *testing.T) {
	for name, o := range map[string]bubble.Options{
		"section": {Addresses: []config.Address{{Prefix: "jobs", Distribution: config.Balanced}}},
		"default": {Configure: func(c *config.Config) { c.Router.DefaultDistribution = config.Balanced }},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, o, o)
			out := jmsPublisher.attach(n.at("E"), "jobs")
			go func() {
				for i := range 10 {
					if err := out.Send(keyed(i, 10), false); err != nil {
						t.Error(err)
					}
				}
			}()
			wait(3)
			worker := logNumbers(n.at("B"), "jobs", plainReceiver)
			wait(3)
			if want := map[string]int{"section": 10, "default": 0}[name]; worker.Messages() != want {
				t.Errorf("the worker got %d messages, want %d", worker.Messages(), want)
			}
		}))
	}
}
