package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// A router that has just started publishes nothing until it has learnt the subscriptions.

var startupOptions = bubble.Options{
	Limits:    config.Limits{LocalTransactions: true},
	Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}},
}

// A startupNet is the line A–B–C on slow links, with the edge router E at A. B connects to A, and C to B.
type startupNet struct{ *filterNet }

func newStartupNet(t *testing.T) startupNet {
	m := bubble.NewMesh(t, startupOptions, "A", "B", "C")
	m.SetRTT(100 * time.Millisecond)
	m.Line()
	m.AddEdge(startupOptions, "E").Join(m.Router("A"))
	wait(11)
	return startupNet{&filterNet{Mesh: m, t: t}}
}

func (n startupNet) restart(id string) *bubble.Router {
	wait(1)
	n.Router(id).Stop()
	r := n.Router(id).Restart()
	synctest.Wait() // Restart creates the connectors after the start, whereas a router with a file has them from the beginning
	return r
}

// An earlyMessage says how a client publishes.
type earlyMessage struct {
	to                      string
	anonymous, jms, durable bool
	size                    int
	leaves                  bool // the message is pre-settled, and its link ends at once
}

func (e earlyMessage) encode() []byte { return e.encodeNumber(1) }

func (e earlyMessage) encodeNumber(n int) []byte {
	m := rawclient.To(e.to)
	m.Header = &messaging.Header{Durable: e.durable}
	if e.jms && e.anonymous {
		m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-dest"), Value: int8(1)}}
	}
	return rawclient.Numbered(m, max(e.size, 20), uint64(n))
}

func (e earlyMessage) send(n *filterNet, r *bubble.Router) *rawclient.Sender {
	target, o := e.to, rawclient.SenderOptions{Name: "out"}
	if e.anonymous {
		target = ""
	} else if e.jms {
		o.Attach = func(a *frames.Attach) { a.Target.Target.Capabilities = []amqp.Symbol{"topic"} }
	}
	out := n.session(r).MustSender(target, o)
	n.check(out.Send(e.encode(), e.leaves))
	if e.leaves {
		n.check(out.Detach())
	}
	return out
}

// wantWait checks for how long the message has no outcome, to a tenth of a second.
func (e earlyMessage) wantWait(t *testing.T, r *bubble.Router, want time.Duration) {
	t.Helper()
	began := time.Now()
	n := &filterNet{Mesh: r.Mesh(), t: t}
	n.check(e.send(n, r).WaitSettled(1))
	if got := time.Since(began); got.Round(100*time.Millisecond) != want {
		t.Errorf("%+v waited for %v, want %v", e, got, want)
	}
}

func TestStartup_EarlyMessageReachesSubscription(t *testing.T) {
	for _, place := range []struct{ name, publisher, worker string }{
		{"edge", "E", "C"},
		{"connector", "C", "A"},
		{"connector and listener", "B", "E"},
		{"only a listener", "A", "C"},
	} {
		for name, e := range map[string]earlyMessage{
			"topic":         {to: "t/a"},
			"anonymous":     {to: "t/a", anonymous: true},
			"leaves":        {to: "t/a", leaves: true},
			"JMS":           {to: "news", jms: true},
			"anonymous JMS": {to: "news", jms: true, anonymous: true},
		} {
			t.Run(place.name+"/"+name, bubbles(func(t *testing.T) {
				n := newStartupNet(t)
				in := logNumbers(n.session(n.Router(place.worker)), "$share/s/"+e.to, plainReceiver)
				o := plainReceiver
				if e.jms {
					o = jmsSubscriber
				}
				live := logNumbers(n.session(n.Router(place.worker)), e.to, o)
				out := e.send(n.filterNet, n.restart(place.publisher))
				wait(5)
				in.want(t, "the worker", 1)
				if place.publisher != "A" { // whose neighbour is not in sight yet
					live.want(t, "the live subscriber", 1)
				}
				if got := out.Result(); !e.leaves && got.Accepted != 1 {
					t.Errorf("the publisher heard %+v", got)
				}
			}))
		}
	}
}

// Only its edge routers know the subscriptions of a lone interior router, and they need a while to connect again.
func TestStartup_HubKeepsMessagesForItsEdges(t *testing.T) {
	for name, e := range isolatedPublishers {
		t.Run(name, bubbles(func(t *testing.T) {
			o := startupOptions
			o.Configure = func(c *config.Config) {
				c.Listeners = slices.DeleteFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleInterRouter })
			}
			m := bubble.NewMesh(t, o, "A")
			m.AddEdge(startupOptions, "E").Join(m.Router("A"))
			n := startupNet{&filterNet{Mesh: m, t: t}}
			wait(11)
			in := logNumbers(n.session(n.Router("E")), "$share/s/"+e.to, plainReceiver)
			wait(1)
			n.Router("A").Stop()
			wait(30)
			out := e.send(n.filterNet, n.Router("A").Restart())
			wait(10)
			in.want(t, "the worker", 1)
			if got := out.Result(); got.Accepted != 1 {
				t.Errorf("the publisher heard %+v", got)
			}
		}))
	}
}

// A router that had no neighbour in sight holds back all messages to topics again once one has connected.
func TestStartup_NeighbourComesIntoSight(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newStartupNet(t)
		in := logNumbers(n.session(n.Router("C")), "$share/s/t/a", plainReceiver)
		r := n.restart("A")
		for !r.Inside().Network.Status().Learning {
			time.Sleep(10 * time.Millisecond)
		}
		earlyMessage{to: "t/a"}.send(n.filterNet, r)
		wait(3)
		in.want(t, "the worker", 1)
	})(t)
}

// The edge router's messages wait for as long as its interior router, which has restarted too, learns the subscriptions.
func TestStartup_EdgeWaitsForInterior(t *testing.T) {
	for name, id := range map[string]string{"connector": "C", "only a listener": "A"} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newStartupNet(t)
			in := logNumbers(n.session(n.Router("B")), "$share/s/t/a", plainReceiver)
			n.SetLinkBetween("F", id, new(bubble.Link))
			interior := n.restart(id)
			edge := n.AddEdge(startupOptions, "F")
			edge.Join(interior)
			earlyMessage{to: "t/a"}.send(n.filterNet, edge)
			wait(5)
			in.want(t, "the worker", 1)
		}))
	}
}

// A subscription without a worker has no address that other routers could announce.
func TestStartup_AbsentSubscription(t *testing.T) {
	for _, id := range []string{"A", "C", "E"} {
		t.Run(id, bubbles(func(t *testing.T) {
			n := newStartupNet(t)
			s := n.session(n.Router("B"))
			first := logNumbers(s, "$share/s/t/a", plainReceiver)
			wait(1)
			n.check(first.Detach())
			earlyMessage{to: "t/a", durable: true}.send(n.filterNet, n.restart(id))
			wait(5)
			in := logNumbers(s, "$share/s/t/a", plainReceiver)
			wait(2)
			in.want(t, "the next worker", 1)
		}))
	}
}

func TestStartup_CommitWaits(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newStartupNet(t)
		in := logNumbers(n.session(n.Router("A")), "$share/s/t/a", plainReceiver)
		r := n.restart("C")
		client := (&txnNetwork{near: r, far: r}).client().declare()
		out := client.sender("t/a")
		for i := range 3 {
			client.post(out, "", i, 10)
		}
		id := client.ask(dischargeBody(client.txn, false))
		wait(3)
		if err := client.rejection(id); err != nil {
			t.Fatal(err)
		}
		in.want(t, "the worker", 0, 1, 2)
	})(t)
}

func TestStartup_AutoLinkWaits(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, startupOptions, "A")
		m.SetRTT(400 * time.Millisecond)
		n := &filterNet{Mesh: m, t: t}
		far := logNumbers(n.session(m.Router("A")), "$share/s/t/a", plainReceiver)
		o := startupOptions
		o.AutoLinks = []config.AutoLink{{Address: "t/a", ContainerID: "broker", In: true}}
		r := m.Add(o, "B")
		m.Join("A", "B", 1)
		near := logNumbers(n.session(r), "t/a", plainReceiver)
		p := r.Broker("broker")
		link := answer(p)[0]
		p.Until("the auto-link has credit", "flow")
		p.Write(peer.With(peer.Settled(0, 0), request("t/a", 20)).On(link.Channel))
		wait(8)
		near.want(t, "the local subscriber", 0)
		far.want(t, "the worker", 0)
	})(t)
}

// unanswered gives a router a connector whose peer never answers.
func unanswered(r *bubble.Router, role config.Role) *bubble.Router {
	r.Accept(config.Connector{Role: role})
	return r
}

// withEmptyList gives the routers A and E the directory of an earlier run, in which the mesh had no durable subscription.
func withEmptyList(t *testing.T, o bubble.Options) bubble.Options {
	dir := t.TempDir()
	for _, id := range []string{"A", "E"} {
		if err := os.WriteFile(filepath.Join(dir, id+".subscriptions"), []byte(`{"version": 1, "subscriptions": []}`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return withDirectory(o, dir)
}

func TestStartup_Waits(t *testing.T) {
	lone := func(t *testing.T) *bubble.Router { return bubble.NewMesh(t, startupOptions, "A").Router("A") }
	refused := func(mode config.Mode, role config.Role) func(*testing.T) *bubble.Router {
		return func(t *testing.T) *bubble.Router {
			o := startupOptions
			o.Configure = func(c *config.Config) {
				c.Connectors = []config.Connector{{Name: "c", Host: "nobody", Port: "1", Role: role, Cost: 1, Limits: bubble.Limits()}}
			}
			o = withEmptyList(t, o) // without a list, durable messages wait for as long as the router is cut off
			if mode == config.EdgeMode {
				return bubble.NewEdge(t, o, "E")
			}
			return bubble.NewMesh(t, o, "A").Router("A")
		}
	}
	edgeOfLone := func(t *testing.T) *bubble.Router {
		interior := lone(t)
		r := interior.Mesh().AddEdge(startupOptions, "E")
		r.Join(interior)
		return r
	}
	for name, c := range map[string]struct {
		start          func(*testing.T) *bubble.Router
		plain, durable time.Duration
	}{
		"standalone":            {start: func(t *testing.T) *bubble.Router { return bubble.New(t, startupOptions) }},
		"only a listener":       {start: lone, durable: 6 * time.Second},
		"edge of a lone router": {start: edgeOfLone, durable: 6 * time.Second},
		"refused connector":     {start: refused(config.Interior, config.RoleInterRouter), durable: 10 * time.Second},
		"refused uplink":        {start: refused(config.EdgeMode, config.RoleEdge)},
		"unanswered connector": {func(t *testing.T) *bubble.Router {
			return unanswered(bubble.NewMesh(t, withEmptyList(t, startupOptions), "A").Router("A"), config.RoleInterRouter)
		}, 10 * time.Second, 10 * time.Second},
		"unanswered uplink": {func(t *testing.T) *bubble.Router {
			return unanswered(bubble.NewEdge(t, withEmptyList(t, startupOptions), "E"), config.RoleEdge)
		}, 10 * time.Second, 10 * time.Second},
		"joined": {start: func(t *testing.T) *bubble.Router {
			return bubble.NewMesh(t, startupOptions, "A", "B").Line().Router("B")
		}},
		"connector to a broker": {start: refused(config.EdgeMode, config.RoleRouteContainer)},
	} {
		t.Run(name+"/plain", bubbles(func(t *testing.T) { earlyMessage{to: "t/a"}.wantWait(t, c.start(t), c.plain) }))
		t.Run(name+"/durable", bubbles(func(t *testing.T) { earlyMessage{to: "t/a", durable: true}.wantWait(t, c.start(t), c.durable) }))
	}
}

func TestStartup_OnlyTopicsWait(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := unanswered(bubble.NewMesh(t, startupOptions, "A").Router("A"), config.RoleInterRouter)
		s := (&filterNet{Mesh: r.Mesh(), t: t}).session(r)
		logNumbers(s, "q", plainReceiver)
		earlyMessage{to: "q", durable: true}.wantWait(t, r, 0)
		earlyMessage{to: "q", durable: true, anonymous: true}.wantWait(t, r, 0)
		// The subscriber makes the address a topic, also for a sender that does not say so.
		logNumbers(s, "news", jmsSubscriber)
		shortly()
		earlyMessage{to: "news"}.wantWait(t, r, 9800*time.Millisecond)
	})(t)
}

// An edge router that does not make the jobs leaves them to its interior router, which knows only some of the subscriptions yet.
func TestStartup_EdgeMessageWaitsAtInterior(t *testing.T) {
	for name, target := range map[string]string{"topic": "t/a", "anonymous": ""} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newStartupNet(t)
			in := logNumbers(n.session(n.Router("A")), "$share/s/t/a", plainReceiver)
			edge := n.restart("C").DialEdge()
			edge.Handshake(peer.Open("old"))
			edge.BeginSession(0, peer.Begin())
			edge.Attach(peer.Sending("out", 0, target))
			edge.Until("the link has credit", "flow handle=0")
			m := rawclient.To("t/a")
			if target == "" {
				m = rawclient.To("elsewhere")
				m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-qd.to"), Value: "t/a"}}
			}
			edge.Write(peer.With(peer.Transfer(0, 0), rawclient.Numbered(m, 20, 1)))
			wait(5)
			in.want(t, "the worker", 1)
		}))
	}
}

// The publisher has left, and its router stops while the pre-settled message still waits.
func TestStartup_StopPublishesWaitingMessages(t *testing.T) {
	for name, start := range map[string]func(startupNet) *bubble.Router{
		"edge":     func(n startupNet) *bubble.Router { return n.restart("E") },
		"interior": func(n startupNet) *bubble.Router { return n.restart("B") },
		"edge whose interior router expects neighbours": func(n startupNet) *bubble.Router {
			interior := n.Add(startupOptions, "D")
			edge := n.AddEdge(startupOptions, "F")
			edge.Join(interior)
			return edge
		},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newStartupNet(t)
			in := logNumbers(n.session(n.Router("A")), "$share/s/t/a", plainReceiver)
			r := start(n)
			if r.ID == "F" {
				in = logNumbers(n.session(n.Router("D")), "$share/s/t/a", plainReceiver)
			}
			earlyMessage{to: "t/a", durable: true, leaves: true}.send(n.filterNet, r)
			began := time.Now()
			r.Stop()
			r.Ended()
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("the stop took %v, which leaves too little time for a backlog", took)
			}
			wait(10)
			in.want(t, "the worker", 1)
		}))
	}
}
