package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const detachedForChange = "detach handle=0 closed ~condition=amqp:link:detach-forced"

// A changingMesh is E-A-B-F, with an operator at A.
type changingMesh struct {
	*network
	operator *Peer
	replyTo  string
	requests uint32
}

var changingRouters = []string{"A", "B", "E", "F"}

// newChangingMesh starts with the rules, which reload replaces.
func newChangingMesh(t *testing.T, o bubble.Options, rules ...config.Address) *changingMesh {
	m := &changingMesh{network: edgeNetwork(t, o)}
	m.reload(rules...)
	m.operator, m.replyTo = requester(m.at("A"), "operator", 1<<20, 1<<20)
	for i, to := range []string{"", "_topo/0/B/", "_edge/E/", "_edge/F/"} {
		m.operator.Write(Sending(to+"requests", uint32(i+1), to+"$management"))
	}
	m.Soon()
	m.operator.WantAnything()
	return m
}

func (m *changingMesh) reload(rules ...config.Address) {
	for _, id := range changingRouters {
		m.at(id).ReloadWith(rules...)
	}
	m.Soon()
}

// step sends a step of REATTACH to all routers, and returns the replies that are not empty.
func (m *changingMesh) step(step string, names ...any) (replies []encoding.Map) {
	m.T.Helper()
	for i := range changingRouters {
		m.operator.Write(With(Settled(uint32(i+1), m.requests), encoded(m.T.(*testing.T), &messaging.Message{
			Properties:            &messaging.Properties{ReplyTo: m.replyTo},
			ApplicationProperties: encoding.Map{{Key: "operation", Value: "REATTACH"}, {Key: "type", Value: "router.address"}, {Key: "step", Value: step}},
			Body:                  append([]any{}, names...),
		})))
		m.requests++
	}
	m.Soon()
	for range changingRouters {
		var first frames.Transfer
		f := m.operator.Until("management answers", "transfer")
		if f.Decode(&first); !first.Settled {
			m.operator.Write(Accept(uint32(first.DeliveryID)))
		}
		reply := orPanic(messaging.DecodeMessage(f.Payload))
		if status, _ := reply.ApplicationProperties.Get("statusCode"); fmt.Sprint(status) != "200" {
			m.T.Fatalf("%s: %v", step, reply.ApplicationProperties)
		}
		if body, _ := reply.Body.(encoding.Map); len(body) > 0 {
			replies = append(replies, body)
		}
	}
	return replies
}

// listed returns a list of the step "list", from all routers.
func (m *changingMesh) listed(key string) (names []any) {
	for _, reply := range m.step("list") {
		list, _ := reply.Get(key)
		for _, name := range list.([]any) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// drain repeats the step "stop" until nothing is left. The senders answer their detach.
func (m *changingMesh) drain(names []any, senders ...*Peer) {
	m.T.Helper()
	for range 20 {
		if len(m.step("stop", names...)) == 0 {
			return
		}
		for _, p := range senders {
			if len(p.All(detachedForChange)) > 0 {
				p.Write(Detach(0, true))
			}
		}
	}
	m.T.Fatalf("%v is left", m.step("stop", names...))
}

func (m *changingMesh) wantNoProblems() {
	m.T.Helper()
	for _, id := range changingRouters {
		wantProblems(m.T.(*testing.T), "the change is complete", m.at(id))
	}
}

// wantRules checks that every address of every router has the settings of its rule.
func (m *changingMesh) wantRules() {
	m.T.Helper()
	for _, id := range changingRouters {
		state := m.at(id).Inside()
		state.Shared.Table.All(func(a *forward.Address) {
			name, _ := address.ParseKey(a.Key)
			if got, want := a.Control().Treatment(), state.Rules.Of(name); got != want {
				m.T.Errorf("router %s, address %s has %+v, want %+v", id, a.Key, got, want)
			}
		})
		if old := state.Shared.Table.Changes().Replaced(); len(old) > 0 {
			m.T.Errorf("router %s still has the old %s", id, old[0].Key)
		}
	}
}

// wantHangUp expects the end of a connection, without a detach or close that would keep a library from recovering.
func wantHangUp(p *Peer) {
	p.T.Helper()
	if got := fmt.Sprint(p.All("")); strings.Contains(got, "detach") || strings.Contains(got, "close") {
		p.T.Errorf("the client got %s", got)
	}
	p.WantEnd("the address has changed")
}

// receiveAgain expects that a receiver is disconnected, and returns its next connection.
func receiveAgain(r *bubble.Router, p *Peer, source string) *Peer {
	p.T.Helper()
	wantHangUp(p)
	return r.Receiver("again", source, 100)
}

// acceptTransfers returns how many messages have arrived, and accepts them.
func acceptTransfers(receivers ...*Peer) (n int) {
	for _, p := range receivers {
		for _, f := range p.All("transfer") {
			var transfer frames.Transfer
			if f.Decode(&transfer); !transfer.Settled {
				p.Write(On(f.Channel, Accept(uint32(transfer.DeliveryID))))
			}
			n++
		}
	}
	return n
}

func TestReconfigure_LimitsReachEveryKindOfAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := []config.Address{{Prefix: "t", Distribution: config.Topic}, {Prefix: "f", Fallback: true}, {Prefix: "q"}}
		m := newChangingMesh(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q/broker", ContainerID: "broker"}}}, rules...)
		answer(broker(m.at("B")))
		var receivers []*Peer
		for _, source := range []string{"q", "f", "t/a", "t/#", "$share/s/t/#"} {
			receivers = append(receivers, m.at("F").Receiver(source, source, 10))
		}
		m.Soon()
		for i := range rules {
			r := &rules[i]
			r.WaitingHighBytes, r.WaitingLowBytes, r.WaitingHighCount, r.WaitingLowCount = 4000, 3000, 20, 10
			r.UnsettledTimeout, r.StallTimeout, r.MulticastPatience, r.Priority, r.Redeliver = time.Hour, time.Minute, time.Second, 7, true
		}
		m.reload(rules...)
		if got := m.at("A").Address("q").Control().Treatment(); got.HighCount != 20 {
			t.Errorf("the remote address has %+v", got)
		}
		m.wantRules()
		time.Sleep(time.Second) // until the routers have compared their new settings
		m.wantNoProblems()
		for _, p := range receivers {
			p.WantIdle("limits need no detach")
		}
	})
}

func TestReconfigure_LimitsApplyToWaitingMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Receiver("in", "q", 1)
		out := r.Sender("out", "q")
		for id := range uint32(10) {
			out.Write(With(Transfer(0, id), Text("m")))
		}
		wait(5)
		wantGate := func(want links.Gate) {
			t.Helper()
			if synctest.Wait(); r.Address("q").Gate() != want {
				t.Errorf("the gate is %v, want %v", r.Address("q").Gate(), want)
			}
		}
		wantGate(links.GateOpen)
		r.ReloadWith(config.Address{Prefix: "q", WaitingHighCount: 5, WaitingLowCount: 2})
		wantGate(links.GateFull)
		r.ReloadWith()
		wantGate(links.GateOpen)

		out.WantAnything()
		rule := bubble.Address()
		rule.Prefix, rule.Match, rule.UnsettledTimeout = "q", orPanic(address.ParsePrefix("q")), time.Second
		orPanic(r.Inside().Rules.CreateAddress(rule))
		wait(2)
		out.Until("management has set a timeout", "disposition first=0 settled ~state=modified")
	})
}

func TestReconfigure_CommandChangesDistribution(t *testing.T) {
	slow.Test(t)
	rule := func(d config.Distribution) []config.Address { return []config.Address{{Prefix: "q", Distribution: d}} }
	for name, c := range map[string]struct {
		from, to      []config.Address
		before, after int // copies of each message
	}{
		"to multicast":    {nil, rule(config.Multicast), 1, 3},
		"to topic":        {rule(config.Closest), rule(config.Topic), 1, 3},
		"section removed": {rule(config.Multicast), nil, 3, 1},
		"from topic":      {rule(config.Topic), rule(config.Balanced), 3, 1},
		"with fallback":   {nil, []config.Address{{Prefix: "q", Fallback: true}}, 1, 1},
		"no fallback":     {[]config.Address{{Prefix: "q", Fallback: true}}, nil, 1, 1},
	} {
		for _, from := range []string{"A", "E"} {
			t.Run(name+" "+from, bubbles(func(t *testing.T) {
				m := newChangingMesh(t, bubble.Options{}, c.from...)
				receivers := []*Peer{m.at("B").Receiver("b", "q", 0), m.at("F").Receiver("f1", "q", 0), m.at("F").Receiver("f2", "q", 0)}
				m.Soon()
				out := m.at(from).Connect("out")
				out.Attach(Sending("out", 0, "q"))
				m.Soon()
				out.Until("there are receivers", "flow handle=0")
				m.reload(c.to...)
				wait(3)
				wantProblems(t, "clients hold the address", m.at("F"), "wrong-distribution q")
				for id := range uint32(10) {
					out.Write(With(Settled(0, id), Text("old")))
				}

				names := m.listed("pending")
				for range 10 {
					if len(m.step("stop", names...)) == 0 {
						t.Fatal("nothing is left although messages wait")
					}
				}
				for _, p := range receivers {
					p.Write(Flow(0, 0, 100))
				}
				m.Soon()
				m.drain(names, out)
				if n := acceptTransfers(receivers...); n != 10*c.before {
					t.Errorf("%d of the waiting messages' %d copies have arrived", n, 10*c.before)
				}
				old := out
				out = m.at(from).Connect("again")
				out.Write(Sending("again", 0, "q"))
				m.step("switch", names...)
				for i, at := range []string{"B", "F", "F"} {
					receivers[i] = receiveAgain(m.at(at), receivers[i], "q")
				}
				wait(1)
				out.WantIdle("senders attach last")
				m.step("resume", names...)
				out.Until("the change is complete", "flow handle=0")
				wantHangUp(old)

				for id := range uint32(10) {
					out.Write(With(Transfer(0, 10+id), Text("new")))
				}
				m.Soon()
				if n := acceptTransfers(receivers...); n != 10*c.after {
					t.Errorf("%d copies have arrived, want %d", n, 10*c.after)
				}
				m.Soon()
				m.wantRules()
				m.wantNoProblems()
			}))
		}
	}
}

func TestReconfigure_CommandMakesWaypoint(t *testing.T) {
	o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "broker", In: true, Phase: 1}}}
	for _, at := range changingRouters {
		t.Run(at, bubbles(func(t *testing.T) {
			m := newChangingMesh(t, o)
			queue := broker(m.at(at))
			answer(queue)
			in, second := m.at("F").Receiver("in", "q", 10), m.at(at).Receiver("second", "q", 0)
			m.Soon()
			m.reload(config.Address{Prefix: "q", EgressPhase: 1})
			names := m.listed("pending")
			m.drain(names)
			m.step("switch", names...)
			in = receiveAgain(m.at("F"), in, "q")
			wantHangUp(second)
			m.step("resume", names...)
			attaches := answer(queue)
			if len(attaches) != 2 {
				t.Fatalf("the broker got the attaches %v", attaches)
			}
			toQueue, fromQueue := attaches[0].Channel, attaches[1].Channel
			queue.Write(On(toQueue, Flow(0, 0, 100)))
			m.Soon()

			out := m.at("E").Connect("out")
			out.Attach(Sending("out", 0, "q"))
			m.Soon()
			out.Write(With(Transfer(0, 0), Text("m")))
			m.Soon()
			if direct, queued := acceptTransfers(in), acceptTransfers(queue); direct != 0 || queued != 1 {
				t.Fatalf("the receiver got %d messages and the broker %d", direct, queued)
			}
			queue.Write(With(Transfer(0, 0), Text("m")).On(fromQueue))
			m.Soon()
			if acceptTransfers(in) != 1 {
				t.Error("the broker's message has not arrived")
			}
			m.Soon()
			m.wantRules()
			m.wantNoProblems()
		}))
	}
}

func TestReconfigure_WildcardFollowsTopicSection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{})
		in := m.at("F").Receiver("in", "t/#", 10)
		for i, c := range []struct {
			rules []config.Address
			want  int
		}{{[]config.Address{{Prefix: "t", Distribution: config.Topic}}, 1}, {nil, 0}} {
			m.Soon()
			m.reload(c.rules...)
			wantProblems(t, "the receiver has the old meaning", m.at("F"), "wrong-distribution t/#")
			names := m.listed("pending")
			m.drain(names)
			m.step("switch", names...)
			in = receiveAgain(m.at("F"), in, "t/#")
			m.step("resume", names...)
			out := m.at("A").Connect(fmt.Sprint("out", i))
			out.Attach(Sending("out", 0, ""))
			out.Write(With(Settled(0, 0), encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "t/a"}, Body: "m"})))
			m.Soon()
			if n := acceptTransfers(in); n != c.want {
				t.Errorf("with %v, the wildcard got %d messages", c.rules, n)
			}
			m.wantRules()
			m.wantNoProblems()
		}
	})
}

// Without clients, nobody has to run the command, and senders at other routers get the new distribution.
func TestReconfigure_CompletesWithoutClients(t *testing.T) {
	o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "q", ExternalAddress: "q2", ContainerID: "broker"}}}
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, o)
		queue := broker(m.at("B"))
		answer(queue)
		for i, c := range []struct {
			rules []config.Address
			want  int
		}{{[]config.Address{{Prefix: "q", Distribution: config.Multicast}}, 2}, {nil, 1}} {
			wait(3)
			for _, id := range changingRouters {
				m.at(id).ReloadWith(c.rules...)
			}
			for range 4 {
				for _, f := range answer(queue) {
					queue.Write(On(f.Channel, Flow(0, 0, 100)))
				}
				wait(1)
			}
			m.wantRules()
			m.wantNoProblems()
			out := m.at("A").Sender(fmt.Sprint("out", i), "q")
			out.Write(With(Transfer(0, 0), Text("m")))
			m.Soon()
			if n := acceptTransfers(queue); n != c.want {
				t.Errorf("with %v, the broker got %d copies", c.rules, n)
			}
			m.Soon()
			out.Until("", "disposition first=0 settled state=accepted")
			out.Goodbye()
		}
		for _, l := range m.at("B").AutoLinks() {
			if l.LastError != "" {
				t.Errorf("the change counts as a failure: %s", l.LastError)
			}
		}
	})
}

func TestReconfigure_Exchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			Exchanges: []config.Exchange{{Name: "x", Address: "x"}},
			Bindings:  []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}},
		})
		in := r.Receiver("in", "q", 10)
		r.ReloadWith(config.Address{Prefix: "x", Distribution: config.Multicast})
		wantProblems(t, "only the exchange holds its address", r)
		if a := r.Address("x"); a.Distribution != forward.Multicast {
			t.Errorf("the address is %v", a.Distribution)
		}
		r.Sender("out", "x").Write(With(Transfer(0, 0), encoded(t, &messaging.Message{Properties: &messaging.Properties{Subject: "s"}, Body: "m"})))
		in.Until("the binding still works", "transfer")
	})
}

func TestReconfigure_ListsFeedingExchanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{
			Exchanges: []config.Exchange{{Name: "inner", Address: "x"}, {Name: "outer", Address: "y", Alternate: "x"}, {Name: "other", Address: "z"}},
			Bindings:  []config.Binding{{Exchange: "inner", Key: "#", NextHop: "q"}},
		})
		m.at("F").Receiver("in", "q", 10)
		m.reload(config.Address{Prefix: "q", Distribution: config.Multicast})
		if got := fmt.Sprint(m.listed("exchanges")); got != "[x y]" {
			t.Errorf("got %s", got)
		}
	})
}

// A sender's messages get their outcome before it is disconnected. If the command then falls silent, the
// address goes on as before.
func TestReconfigure_AbandonedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{})
		in := m.at("B").Receiver("in", "q", 10)
		m.Soon()
		out, impatient := m.at("A").Sender("out", "q"), m.at("A").Connect("impatient")
		out.Write(With(Transfer(0, 0), Text("m")))
		m.reload(config.Address{Prefix: "q", Distribution: config.Multicast})
		for range 15 {
			m.step("stop", "q")
		}
		if got := fmt.Sprint(out.All("")); !strings.Contains(got, "drain") || strings.Contains(got, "detach") {
			t.Errorf("before its outcome, the sender got %s", got)
		}
		out.Write(With(Transfer(0, 1), Text("too late")))
		m.Soon()
		if n := acceptTransfers(in); n != 1 {
			t.Errorf("%d messages have arrived", n)
		}
		m.Soon()
		out.Until("", "disposition first=0 settled state=accepted")
		m.drain([]any{"q"})

		stopped := out
		out = m.at("A").Connect("again")
		out.Write(Sending("again", 0, "q"))
		impatient.Write(Sending("impatient", 0, "q"), Detach(0, true))
		wait(10)
		out.WantIdle("the address is paused")
		wait(7)
		out.Until("the pause has ended", "flow handle=0")
		wantHangUp(stopped)
		if in.All("detach") != nil || m.at("A").Address("q").Senders() != 1 {
			t.Errorf("the receiver is detached, or there are %d senders", m.at("A").Address("q").Senders())
		}
		wantProblems(t, "nothing has changed", m.at("B"), "wrong-distribution q")
	})
}

func TestReconfigure_LongPauseRefusesRetryably(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{})
		out := m.at("E").Connect("out")
		m.step("stop", "q")
		out.Write(Sending("out", 0, "q"))
		jms := jmsClient(m.at("E"), "jms")
		jms.Write(Sending("out", 0, "q"))
		for range 3 {
			wait(10)
			m.step("stop", "q")
		}
		out.Until("the pause lasts too long", detachedForChange)
		jms.Until("it would not attach again", "close ~amqp:connection:forced")
	})
}

// An interior router cannot see who is behind an edge link, so it waits for the command.
func TestReconfigure_EdgeWithoutClients(t *testing.T) {
	o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "r", ContainerID: "broker", In: true}}}
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, o)
		queue := broker(m.at("F"))
		answer(queue)
		m.Soon()
		rule := config.Address{Distribution: config.Closest}
		m.at("F").ReloadWith(rule)
		attaches := answer(queue)
		if len(attaches) != 2 {
			t.Fatalf("the broker got the attaches %v", attaches)
		}
		m.Soon()
		m.reload(rule)
		wantProblems(t, "only auto-links held the addresses", m.at("F"))
		wantProblems(t, "edge links hold them", m.at("B"), "wrong-distribution q", "wrong-distribution r")
		names := m.listed("pending")
		m.drain(names)
		m.step("switch", names...)
		m.step("resume", names...)
		answer(queue)
		m.Soon()
		m.wantRules()
		m.wantNoProblems()
		m.at("A").Sender("out", "q") // which gets credit only if the broker is reachable
	})
}

// A client that sends and receives on one connection keeps it until the switch, and so works off what waits.
func TestReconfigure_DisconnectsOnlyAtTheSwitch(t *testing.T) {
	for _, at := range []string{"A", "F"} {
		t.Run(at, bubbles(func(t *testing.T) {
			m := newChangingMesh(t, bubble.Options{})
			both, bystander := m.at(at).Receiver("both", "q", 0), m.at(at).Receiver("bystander", "other", 1)
			both.Attach(Sending("out", 1, "q"))
			m.Soon()
			out := m.at("B").Sender("out", "q")
			out.Write(With(Transfer(0, 0), Text("m")))
			m.reload(config.Address{Prefix: "q", Distribution: config.Topic})
			for range 20 {
				m.step("stop", "q")
			}
			both.Write(Flow(0, 0, 1))
			m.Soon()
			acceptTransfers(both)
			m.drain([]any{"q"})
			out.Until("", "disposition settled state=accepted")
			m.step("switch", "q")
			wantHangUp(both)
			wantHangUp(out)
			m.step("resume", "q")
			bystander.WantIdle("it does not use the address")
		}))
	}
}
