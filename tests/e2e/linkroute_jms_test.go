package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// jmsClient connects as Qpid JMS does.
func jmsClient(r *bubble.Router, id string) *Peer {
	p, open := r.Dial(), Open(id)
	open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container"}
	open.Properties = orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "QpidJMS"}}))
	p.Handshake(open)
	p.BeginSession(0, Begin())
	return p
}

// wantForcedClose expects the router to disconnect Qpid JMS, which gives up its unsettled sends only on a close frame.
func wantForcedClose(p *Peer, why string) {
	p.T.Helper()
	p.Want(why, "close ~amqp:connection:forced")
	p.Write(&frames.Close{})
	p.WantEnd("the close is answered")
}

// jmsBroker connects a broker that has shared subscriptions, and waits for its routes to spread.
func jmsBroker(r *bubble.Router, id string) *Peer {
	p, open := r.DialBroker(), Open(id)
	open.OfferedCapabilities = []amqp.Symbol{"SHARED-SUBS"}
	p.Handshake(open)
	time.Sleep(3 * time.Second)
	return p
}

func durableLink(name string, capabilities ...amqp.Symbol) *frames.Attach {
	a := Receiving(name, 0, "orders")
	a.Source.Durable, a.Source.ExpiryPolicy, a.Source.Capabilities = 2, "never", capabilities
	return a
}

func unsubscribeLink(name string) *frames.Attach {
	a := Receiving(name, 0, "")
	a.Source = nil
	return a
}

// A jmsLink is the broker's end of a routed link.
type jmsLink struct {
	speaker
	asked frames.Attach
}

// nextLink returns the next link that one of the brokers is asked for, without answering it.
func nextLink(brokers ...*Peer) *jmsLink {
	t := brokers[0].T
	t.Helper()
	for _, broker := range brokers {
		if got := broker.All(""); len(got) == 2 { // begin and attach
			l, begin := &jmsLink{speaker: speaker{broker, got[0].Channel}}, Begin()
			begin.HasRemoteChannel, begin.RemoteChannel = true, l.channel
			l.says(begin)
			got[1].Decode(&l.asked)
			return l
		}
	}
	t.Fatalf("no broker is asked for a link:\n%s", brokers[0].Trace())
	return nil
}

func (l *jmsLink) accept() *jmsLink {
	a := answerTo(&l.asked)
	if a.Source == nil {
		a.Source = durableLink("").Source
	}
	l.says(a)
	return l
}

func (l *jmsLink) refuse(err *amqp.Error) {
	l.says(&frames.Attach{Name: l.asked.Name, Role: !l.asked.Role, HasInitialDeliveryCount: true})
	l.says(&frames.Detach{Closed: true, Error: err})
	l.peer.Want("", "detach")
	l.end()
}

func (l *jmsLink) end() {
	l.peer.T.Helper()
	l.peer.Want("the link's session ends", "end")
	l.says(&frames.End{})
}

func subscribeAt(client, broker *Peer, a *frames.Attach) *jmsLink {
	client.T.Helper()
	client.Write(a)
	l := nextLink(broker).accept()
	client.Want("the link is attached", "attach")
	return l
}

func TestJMSRoute_Recovery(t *testing.T) {
	forced := amqp.Errorf(amqp.CondConnectionForced, "shutting down")
	for how, stop := range map[string]func(*jmsLink){
		"crash":  func(l *jmsLink) { l.peer.Drop() },
		"close":  func(l *jmsLink) { l.peer.Write(&frames.Close{Error: forced}) },
		"detach": func(l *jmsLink) { l.says(&frames.Detach{Error: forced}); synctest.Wait(); l.peer.Drop() },
	} {
		t.Run(how, func(t *testing.T) {
			overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
				broker := jmsBroker(last, "broker")
				jms, other, bystander := jmsClient(first, "jms"), first.Connect("other"), jmsClient(first, "bystander")
				bystander.Attach(Receiving("plain", 0, "plain"))
				subscribeAt(other, broker, Receiving("o", 0, "orders"))
				stop(subscribeAt(jms, broker, Receiving("j", 0, "orders")))
				wantForcedClose(jms, "no detach comes first")
				other.Want("it can reattach", "detach ~routed-link-lost")
				other.WantIdle("it stays connected")

				jms = jmsClient(first, "jms")
				jms.Write(Receiving("j", 0, "orders"))
				time.Sleep(4 * time.Second)
				jms.WantIdle("the attach waits for the broker")
				nextLink(jmsBroker(last, "broker")).accept()
				jms.Want("the broker is back", "attach ~orders")
				bystander.WantIdle("it has no routed link")
			})
		})
	}
}

// Without a close frame, Qpid JMS keeps waiting for the outcome of this message, and closing its producer can hang.
func TestJMSRoute_BrokerLostDuringSend(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		jms, broker := jmsClient(first, "jms"), jmsBroker(last, "broker")
		subscribeAt(jms, broker, Sending("s", 0, "orders")).says(Flow(0, 0, 10))
		jms.Want("", "flow")
		jms.Write(With(Transfer(0, 0), Text("invoice")))
		broker.Want("", "transfer")
		broker.Drop()
		wantForcedClose(jms, "the message has no outcome")
	})
}

func TestShutdown_QpidJMSGetsAClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		jms, nms := jmsClient(r, "jms"), nmsClient(r)
		r.Stop()
		time.Sleep(time.Second)
		wantForcedClose(jms, "a send may be in flight")
		nms.WantEnd("other libraries reconnect sooner without a close")
		r.Ended()
	})
}

func TestJMSRoute_PathLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := routedPath(t)
		jms, broker := jmsClient(path[0], "jms"), jmsBroker(path[3], "broker")
		subscribeAt(jms, broker, durableLink("sub"))
		for _, c := range path[2].Inside().All() {
			c.Driver.Abort()
		}
		wantForcedClose(jms, "a router in transit is lost")
		broker.Want("the subscription stays", "detach !closed")
	})
}

func TestJMSRoute_Outage(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		waits, leaves := jmsClient(first, "waits"), jmsClient(first, "leaves")
		waits.Write(Sending("s", 0, "orders"))
		leaves.Write(Sending("s", 0, "orders"), Detach(0, true))
		leaves.Until("", "detach")
		time.Sleep(11 * time.Second)
		waits.Want("the wait has an end, and a reason", "close ~broker")
		jmsBroker(last, "broker").WantIdle("neither attach is left")
		leaves.WantIdle("it has withdrawn its attach")
	})
}

func TestJMSRoute_DetachWaitsForBroker(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, jms := jmsBroker(last, "broker"), jmsClient(first, "app")
		for _, c := range []struct {
			answer func(*jmsLink)
			want   string
		}{
			{func(l *jmsLink) { l.says(Detach(0, false)); l.end() }, "detach !closed !error"},
			{func(l *jmsLink) { l.says(&frames.Detach{Error: notFound}); l.end() }, "detach ~gone"},
			{func(l *jmsLink) { l.says(&frames.End{}); l.peer.Want("", "end") }, "detach !error"},
			{func(l *jmsLink) { time.Sleep(12 * time.Second); l.end() }, "detach ~amqp:internal-error"},
		} {
			l := subscribeAt(jms, broker, durableLink("sub"))
			jms.Write(Detach(0, false))
			broker.Want("", "detach !closed")
			jms.WantIdle("the broker has not answered")
			c.answer(l)
			jms.Want("the client gets the broker's answer", c.want)
		}
		subscribeAt(jms, broker, durableLink("sub"))
		jms.Write(Detach(0, false))
		broker.Want("", "detach")
		broker.Drop()
		wantForcedClose(jms, "the broker is lost before its answer")
	})
}

// However a subscription's link ends, the next one is attached only when the broker has let go of it.
func TestJMSRoute_Reopen(t *testing.T) {
	for how, reopen := range map[string]func(r *bubble.Router, old *Peer) *Peer{
		"pipelined": func(_ *bubble.Router, old *Peer) *Peer {
			old.Write(Detach(0, false), durableLink("sub"))
			old.Want("the old link ends before the new one begins", "detach")
			return old
		},
		"new connection": func(r *bubble.Router, old *Peer) *Peer {
			old.Drop()
			p := jmsClient(r, "app")
			p.Write(durableLink("sub"))
			return p
		},
		"takeover": func(r *bubble.Router, old *Peer) *Peer {
			p := r.Connect("app")
			p.Write(durableLink("sub"))
			old.Want("", "detach ~amqp:link:stolen")
			return p
		},
		"stolen on its connection": func(_ *bubble.Router, old *Peer) *Peer {
			a := durableLink("sub")
			a.Handle = 1
			old.Write(a)
			old.Want("", "detach ~amqp:link:stolen")
			return old
		},
	} {
		t.Run(how, func(t *testing.T) {
			overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
				broker, old := jmsBroker(last, "broker"), jmsClient(first, "app")
				l := subscribeAt(old, broker, durableLink("sub"))
				p := reopen(first, old)
				broker.Want("the subscription stays", "detach !closed")
				broker.WantIdle("the new link waits")
				l.says(Detach(0, false))
				l.end()
				if name := nextLink(broker).accept().asked.Name; name != "sub@app" {
					t.Errorf("the link's name is %q", name)
				}
				p.Want("", "attach ~orders")
			})
		})
	}
}

func TestJMSRoute_DuplicateClientID(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, owner := jmsBroker(last, "broker"), jmsClient(first, "app")
		subscribeAt(owner, broker, durableLink("sub"))
		for _, r := range []*bubble.Router{first, last} {
			for _, a := range []*frames.Attach{durableLink("sub"), unsubscribeLink("sub")} {
				p := jmsClient(r, "app")
				p.Write(a)
				time.Sleep(2 * time.Second)
				p.Until("the second connection is refused", "detach ~amqp:resource-locked")
			}
		}
		owner.WantIdle("the first keeps its consumer")
		broker.WantIdle("")
	})
}

func TestJMSRoute_SharedSubscriptions(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		for _, c := range []struct {
			client, link, want string
			global, volatile   bool
		}{
			{"billing", "sub", "sub@billing", false, false},
			{"billing", "sub|2", "sub@billing|2", false, false},
			{"audit", "sub|2", "sub@audit|2", false, false},
			{"audit", "sub|volatile1", "sub@audit|volatile1", false, true},
			{"audit", "sub|volatile1", "sub@audit|volatile1~", false, true},
			{"a", "sub|global", "sub@%|global", true, false},
			{"b", "sub|global", "sub@%|global~", true, false},
			{"a", "bare", "bare@%", true, false},
			{"b", "bare", "bare@%|~", true, false},
		} {
			a := durableLink(c.link, "topic", "shared")
			if a.DesiredCapabilities = []amqp.Symbol{"SHARED-SUBS"}; c.global {
				a.Source.Capabilities = append(a.Source.Capabilities, "global")
			}
			if c.volatile {
				a.Source.Durable, a.Source.ExpiryPolicy = 0, "link-detach"
			}
			p := jmsClient(first, c.client)
			p.Write(a)
			name := nextLink(broker).accept().asked.Name
			if name != c.want && (!strings.HasSuffix(c.want, "~") || !strings.HasPrefix(name, c.want)) {
				t.Errorf("%s of %s is %q at the broker, want %q", c.link, c.client, name, c.want)
			}
			var answer frames.Attach
			if p.Want("", "attach").Decode(&answer); !slices.Equal(answer.OfferedCapabilities, a.DesiredCapabilities) {
				t.Errorf("the client is offered %v", answer.OfferedCapabilities)
			}
		}
	})
}

// answerLookup answers a link without a source as Artemis does, with the name of the queue.
func answerLookup(broker *Peer, name, queue string, exists bool) {
	broker.T.Helper()
	l := nextLink(broker)
	if l.asked.Source != nil || l.asked.Name != name {
		broker.T.Fatalf("the lookup is for %q with the source %v, want %q", l.asked.Name, l.asked.Source, name)
	}
	if !exists {
		l.refuse(notFound)
		return
	}
	l.asked.Source = &messaging.Source{Address: "router." + queue, HasAddress: true, Durable: 2}
	l.accept().peer.Want("the subscription stays", "detach !closed")
	l.says(Detach(0, false))
	l.end()
}

// A subscription that exists only under the name that earlier releases gave it keeps that name.
func TestJMSRoute_FormerNames(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		lookup := func(name string, exists bool) { answerLookup(broker, name, name, exists) }
		for client, exists := range map[string]struct{ former, present bool }{"old": {true, false}, "new": {}, "both": {true, true}} {
			p := first.Connect(client)
			p.Write(durableLink("sub|1", "shared"))
			former, want := "sub|1@"+client, "sub@"+client+"|1"
			if lookup(former, exists.former); exists.former {
				if lookup(want, exists.present); !exists.present {
					want = former
				}
			}
			if name := nextLink(broker).accept().asked.Name; name != want {
				t.Errorf("the link's name is %q, want %q", name, want)
			}
			p.Want("", "attach ~orders")
		}
		if name := subscribeAt(first.Connect("app"), broker, durableLink("a|b")).asked.Name; name != "a|b@app" {
			t.Errorf("an unshared subscription is renamed to %q", name)
		}
	})
}

// No link of another client has, up to its first "|", the name of a user's subscription.
func TestJMSRoute_OthersSubscriptions(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		for _, victim := range []string{"sub@app%alice", "sub@%alice", "sub@app%:acme", "sub@%"} {
			for _, name := range []string{victim, victim + "|x"} {
				expiring, global := durableLink(name), unsubscribeLink(name)
				expiring.Source.ExpiryPolicy, global.DesiredCapabilities = "link-detach", []amqp.Symbol{"shared", "global"}
				for i, a := range []*frames.Attach{durableLink(name), durableLink(name, "shared"), durableLink(name, "shared", "global"), expiring, unsubscribeLink(name), global} {
					if a.Source != nil && a != expiring { // TestJMSRoute_ContestedNames has the other clients
						a.DesiredCapabilities = []amqp.Symbol{"SHARED-SUBS"}
					}
					p := first.Connect(fmt.Sprint(i, "|", name, "%alice"))
					got := subscribeAt(p, broker, a).asked.Name
					if queue, _, _ := strings.Cut(got, "|"); queue == victim {
						t.Errorf("link %d named %q is %q at the broker", i, name, got)
					}
				}
			}
		}
		// The name of an unshared one counts as a whole, and its owner may follow a "|".
		expiring := durableLink("a|b@app%alice")
		expiring.Source.ExpiryPolicy = "link-detach"
		if got := subscribeAt(first.Connect("other"), broker, expiring).asked.Name; got != expiring.Name+"@other" {
			t.Errorf("the link named %q is %q at the broker", expiring.Name, got)
		}
	})
}

func TestJMSRoute_Unsubscribe(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		addRoutes(t, first, config.LinkRoute{Prefix: "near", Direction: "out", ContainerID: "near"}, config.LinkRoute{Prefix: "rabbit", Direction: "out", ContainerID: "rabbit"})
		rabbit, near, far, jms := first.Broker("rabbit"), jmsBroker(first, "near"), jmsBroker(last, "broker"), jmsClient(first, "app")
		jms.Write(unsubscribeLink("sub"))
		nextLink(near, far).refuse(notFound)
		l := nextLink(near, far).accept()
		if l.asked.Name != "sub@app" || len(l.asked.DesiredCapabilities) > 0 {
			t.Errorf("the broker is asked for %q with %v", l.asked.Name, l.asked.DesiredCapabilities)
		}
		jms.Want("the second broker has it", "attach ~orders")
		jms.Write(Detach(0, true))
		l.peer.Want("the subscription is deleted", "detach closed")
		l.says(Detach(0, true))
		l.end()
		jms.Want("", "detach closed !error")

		jms.Write(unsubscribeLink("sub"))
		nextLink(near, far).refuse(notFound)
		nextLink(near, far).refuse(notFound)
		jms.Until("no broker has it", "detach ~amqp:not-found")

		leaves := jmsClient(first, "app")
		leaves.Write(unsubscribeLink("sub"))
		l = nextLink(near, far)
		leaves.Drop()
		l.peer.Want("only the client's own detach deletes a subscription", "detach !closed")
		rabbit.WantIdle("it would not understand the link")
	})
}

func TestJMSRoute_UnsubscribeUnderPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Vhosts: everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"other"}, []string{"orders"} })})
		broker := jmsBroker(r, "broker")
		for i, flow := range []*frames.Flow{Flow(0, 0, 10), Flow(0, 10, 0)} {
			jms := jmsClient(r, fmt.Sprint("app", i))
			l := subscribeAt(jms, broker, unsubscribeLink("sub"))
			jms.Write(flow)
			jms.Want("it may not read the subscription", "detach ~amqp:unauthorized-access")
			broker.Want("the broker gets no credit", "detach !closed")
			l.says(Detach(0, false))
			l.end()
		}
	})
}

func TestJMSRoute_UnsubscribeStaysInTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Listener: config.Listener{MultiTenant: true, PolicyVhost: "acme"}})
		broker, jms := jmsBroker(r, "broker"), jmsClient(r, "app")
		jms.Write(unsubscribeLink("sub"))
		broker.WantIdle("the subscription of that name is another tenant's")
		jms.Until("", "detach ~amqp:not-found")
	})
}

func TestJMSRoute_NoLocal(t *testing.T) {
	noLocal := func(a *frames.Attach) *frames.Attach {
		a.Source.Filter = encodedMap("no-local", encoding.Described{Descriptor: uint64(0x468C_00000003), Value: "NoLocalFilter{}"})
		return a
	}
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		p := jmsClient(first, "volatile")
		p.Write(noLocal(Receiving("r", 0, "orders")))
		p.Until("it would lose the messages of other clients", "detach ~connectionPerClient")

		p = jmsClient(first, "new")
		p.Write(noLocal(durableLink("sub")))
		nextLink(broker).refuse(notFound)
		p.Until("so would a new durable one", "detach ~connectionPerClient")

		p = jmsClient(first, "old")
		p.Write(noLocal(durableLink("sub")))
		l := nextLink(broker)
		l.says(&frames.Attach{Name: l.asked.Name, Source: noLocal(durableLink("")).Source, Target: messaging.TargetField{Target: new(messaging.Target)}, HasInitialDeliveryCount: true})
		broker.Want("", "detach !closed")
		l.says(Detach(0, false))
		l.end()
		nextLink(broker).accept()
		p.Want("an existing one keeps its backlog", "attach ~orders")
	})
}

func TestPerClient_FailedDialCostsOneClient(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 2, connections: 2}
		b.connect(last, true)
		early := first.Sender("early", "orders")
		wantRoutedRefusal(first.Connect("refused"), 0, "orders", "no-route-to-dest", `broker "broker"`, "connection failed")
		early.Drop()
		b.want(t, "a connection is free", 0)
		first.Sender("next", "orders")
		b.want(t, "the next client need not wait", 0, 1)
	})
}

func TestPool_DurableLinkReturns(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 1}
		b.connect(last, false)
		a := Sending("s", 0, "orders")
		a.Target.Target.ExpiryPolicy = "never"
		old := first.Connect("app")
		old.Attach(a)
		last.Connect("app").Attach(a)
		old.Until("it gives way on another connection too", "detach ~amqp:link:stolen")
		b.want(t, "the broker has the link once", 0, 1)
	})
}

func TestPool_DurableLinksKeepTheirContainerID(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 1, sole: true}
		b.connect(last, false)
		early := first.Sender("early", "orders")
		wantRoutedRefusal(first.Connect("learns"), 0, "orders", "another connection failed")
		time.Sleep(2 * time.Second)
		first.Sender("overflow", "orders").Drop()
		b.want(t, "the second connection has another container-id", 1, 0)
		a := Sending("s", 0, "orders")
		a.Target.Target.ExpiryPolicy = "never"
		p := first.Connect("app")
		p.Write(a)
		p.Until("there it would be another terminus", "detach ~container-id")
		early.Drop()
		b.want(t, "the first has room", 0, 0)
		first.Connect("app").Attach(a)
		b.want(t, "it goes there", 1, 0)
	})
}

// A client needs a session between routers for its link, and one for its tether unless that is the last.
func TestPerClient_SessionLimitBetweenRouters(t *testing.T) {
	for _, limit := range []int{30, 31} {
		t.Run(fmt.Sprint(limit), bubbles(func(t *testing.T) {
			o := bubble.Options{LinkRoutes: orders, Limits: bubble.Limits()}
			o.Limits.MaxSessions = limit
			m := bubble.NewMesh(t, o, "A", "B").Line()
			b := &limitedBroker{sessions: 2}
			b.connect(m.Router("B"), true)
			var last *Peer
			for range limit {
				p := m.Router("A").Connect("client")
				if p.Attach(Sending("s", 0, "orders")).Target.IsNull() {
					p.Want("the next one is refused, and stays connected", "detach ~resource-limit-exceeded")
					break
				}
				p.Want("the client is served", "flow")
				last = p
			}
			conns := b.open()
			conns[len(conns)-1].Abort()
			last.WantEnd("the last client is tied to its connection too")
		}))
	}
}

// A broker may still hold both container-ids from earlier connections. The connector must not insist on the second.
func TestConnector_AlternatesContainerIDs(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.NewMesh(t, bubble.Options{}, "A").Router("A")
		p := r.Accept(config.Connector{Name: "broker", Role: config.RoleRouteContainer})
		var ids []string
		for range 3 {
			var open frames.Open
			login(p).Decode(&open)
			ids = append(ids, open.ContainerID)
			taken := &amqp.Error{Condition: amqp.CondInvalidField, Info: encodedMap("invalid-field", amqp.Symbol("container-id"))}
			p.Write(Open("broker"), &frames.Close{Error: taken})
			p.Until("the router answers", "close")
			p.Drop()
			if len(ids) < 3 {
				p = r.Await("peer:route-container")()
			}
		}
		if ids[0] != "A" || ids[1] == "A" || ids[2] != "A" {
			t.Errorf("the container-ids are %q", ids)
		}
	})(t)
}
