package e2e

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// defaultExpiryLink has a durable source with the default expiry policy, which Artemis ignores.
func defaultExpiryLink(name string, capabilities ...amqp.Symbol) *frames.Attach {
	a := durableLink(name, capabilities...)
	a.Source.ExpiryPolicy = ""
	return a
}

// subscribeAnew attaches a link for which the broker has no subscription under its former name.
func subscribeAnew(client, broker *Peer, a *frames.Attach) *jmsLink {
	client.T.Helper()
	client.Write(a)
	answerLookup(broker, a.Name, "", false)
	l := nextLink(broker).accept()
	client.Want("the link is attached", "attach")
	return l
}

func (l *jmsLink) wantDetach(why string, closed bool) {
	l.peer.T.Helper()
	l.peer.Want(why, map[bool]string{true: "detach closed", false: "detach !closed"}[closed])
	l.says(Detach(0, closed))
	l.end()
}

func TestDurableRoute_OutlastsItsClient(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		for _, capabilities := range [][]amqp.Symbol{nil, {"topic"}, {"topic", "shared", "global"}} {
			for how, c := range map[string]struct {
				leave   func(*Peer)
				deletes bool
			}{
				"the socket breaks":     {(*Peer).Drop, false},
				"the connection closes": {func(p *Peer) { p.Write(&frames.Close{}) }, false},
				"the session ends":      {func(p *Peer) { p.Write(&frames.End{}) }, false},
				"the link detaches":     {func(p *Peer) { p.Write(Detach(0, false)) }, false},
				"the link closes":       {func(p *Peer) { p.Write(Detach(0, true)) }, true},
			} {
				p := first.Connect("app")
				l := subscribeAnew(p, broker, defaultExpiryLink("sub", capabilities...))
				c.leave(p)
				l.wantDetach(how, c.deletes)
			}
		}
	})
}

func TestDurableRoute_BelongsToItsClient(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		for _, client := range []string{"one", "two"} {
			l := subscribeAnew(first.Connect(client), broker, defaultExpiryLink("sub", "topic"))
			if l.asked.Name != "sub@"+client || l.asked.Source.Durable != 2 {
				t.Errorf("the link of %s is %q, with durable %d", client, l.asked.Name, l.asked.Source.Durable)
			}
		}

		first.Connect("thief").Write(defaultExpiryLink("sub@one", "topic"))
		if name := nextLink(broker).accept().asked.Name; name != "sub@one@thief" {
			t.Errorf("a link with the name of another's subscription is %q", name)
		}
	})
}

// The client reconnects before the router has noticed that its first connection is dead.
func TestDurableRoute_ClientReturnsEarly(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := jmsBroker(last, "broker")
		old := subscribeAnew(first.Connect("app"), broker, defaultExpiryLink("sub", "topic"))
		first.Connect("app").Write(defaultExpiryLink("sub", "topic"))
		broker.Want("the old link gives way", "detach !closed")
		old.says(Detach(0, false))
		old.end()
		answerLookup(broker, "sub", "", false)
		if asked := nextLink(broker).accept().asked; asked.Name != "sub@app" || asked.Source.Durable != 2 {
			t.Errorf("the new link is %q, with durable %d", asked.Name, asked.Source.Durable)
		}
	})
}

// Without the capability topic, the source may be a queue, whose receivers must not replace each other.
func TestDurableRoute_ReceiversOfOneQueue(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, one := jmsBroker(last, "broker"), first.Connect("app")
		subscribeAnew(one, broker, defaultExpiryLink("in"))
		asked := subscribeAnew(first.Connect("app"), broker, defaultExpiryLink("in")).asked
		if !strings.HasPrefix(asked.Name, "in@app~") || asked.Source.Durable != 0 {
			t.Errorf("the second link is %q, with durable %d; it must leave no subscription behind", asked.Name, asked.Source.Durable)
		}
		one.WantIdle("the first receiver stays")
	})
}

// RabbitMQ 3 declares a durable queue for a durable source, and has no subscriptions.
func TestDurableRoute_BrokerWithoutSubscriptions(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, one := last.Broker("broker"), first.Connect("app")
		time.Sleep(3 * time.Second)
		if name := subscribeAt(one, broker, defaultExpiryLink("in")).asked.Name; name != "in" {
			t.Errorf("the first link is %q", name)
		}
		if asked := subscribeAt(first.Connect("app"), broker, defaultExpiryLink("in")).asked; asked.Source.Durable != 2 {
			t.Errorf("the second link has durable %d", asked.Source.Durable)
		}
		one.WantIdle("the first receiver stays")
		if name := subscribeAt(first.Connect("app"), broker, defaultExpiryLink("sub", "topic")).asked.Name; name != "sub@app" {
			t.Errorf("the link of a topic is %q", name)
		}
	})
}

// Release 0.7 added nothing to the name.
func TestDurableRoute_FormerName(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, owner := jmsBroker(last, "broker"), first.Connect("app")
		owner.Write(defaultExpiryLink("sub", "topic"))
		answerLookup(broker, "sub", "sub", true)
		answerLookup(broker, "sub@app", "", false)
		if name := nextLink(broker).accept().asked.Name; name != "sub" {
			t.Errorf("the subscription of 0.7 is resumed as %q", name)
		}
		owner.Want("", "attach")
		first.Connect("other").Write(defaultExpiryLink("sub", "topic"))
		answerLookup(broker, "sub@other", "", false)
		nextLink(broker).accept()
		owner.WantIdle("another client does not replace the link")

		subscribeAt(first.Connect("plain"), broker, Receiving("in", 0, "orders"))
		first.Connect("new").Write(defaultExpiryLink("in", "topic"))
		answerLookup(broker, "in@new", "", false)
		if name := nextLink(broker).accept().asked.Name; name != "in@new" {
			t.Errorf("beside an ordinary link of its name, the subscription is %q", name)
		}
	})
}

func TestDurableRoute_NotResumable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Configure: func(c *config.Config) { c.Router.AllowResumableLinkRoute = false }})
		broker, p := jmsBroker(r, "broker"), r.Connect("app")
		l := subscribeAnew(p, broker, defaultExpiryLink("sub", "topic"))
		p.Drop()
		l.wantDetach("the link is admitted, and its subscription ends with it", true)
	})
}

// All clients look up the same former name, and a connection can have only one link of that name.
func TestDurableRoute_ClientsAttachAtOnce(t *testing.T) {
	for exists, want := range map[bool][]string{false: {"sub@a", "sub@b", "sub@c"}, true: {"sub", "sub~", "sub~"}} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			broker := jmsBroker(r, "broker")
			clients := []*Peer{r.Connect("a"), r.Connect("b"), r.Connect("c")}
			for _, p := range clients {
				p.Write(defaultExpiryLink("sub", "topic"))
				synctest.Wait()
			}
			if got := serveSubscriptions(broker, exists); !slices.Equal(got, want) {
				t.Errorf("the links are %q, want %q", got, want)
			}
			for _, p := range clients {
				p.Want("every client is served", "attach ~orders")
			}
		})
	}
}

// serveSubscriptions answers the router until it is idle, and returns the sorted names of the links that are no lookups, without
// the numbers of aliases. If exists is set, the broker has the subscription "sub".
func serveSubscriptions(broker *Peer, exists bool) (names []string) {
	refused := make(map[speaker]bool)
	for got := broker.All(""); len(got) > 0; got = broker.All("") {
		for _, f := range got {
			s := speaker{broker, f.Channel}
			switch strings.Fields(f.Text)[1] { // after the channel
			case "begin":
				begin := Begin()
				begin.HasRemoteChannel, begin.RemoteChannel = true, s.channel
				s.says(begin)
			case "attach":
				l := &jmsLink{speaker: s}
				f.Decode(&l.asked)
				if l.asked.Source != nil {
					names = append(names, strings.TrimRight(l.asked.Name, "0123456789"))
				}
				refused[s] = l.asked.Source == nil && (!exists || l.asked.Name != "sub")
				if !refused[s] {
					l.accept()
					continue
				}
				s.says(&frames.Attach{Name: l.asked.Name, Role: amqp.RoleSender, HasInitialDeliveryCount: true})
				s.says(&frames.Detach{Closed: true, Error: amqp.Errorf(amqp.CondNotFound, "no such subscription")})
			case "detach":
				if !refused[s] {
					s.says(Detach(0, false))
				}
			case "end":
				s.says(&frames.End{})
			}
		}
	}
	slices.Sort(names)
	return names
}

func TestDurableRoute_FormerNameIsBeingLookedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		broker := jmsBroker(r, "broker")
		r.Connect("owner").Write(defaultExpiryLink("sub", "topic"))
		answerLookup(broker, "sub", "sub", true)
		present := nextLink(broker)
		r.Connect("other").Write(defaultExpiryLink("sub", "topic"))
		former := nextLink(broker)
		present.refuse(amqp.Errorf(amqp.CondNotFound, "no such subscription"))
		broker.WantIdle("the owner waits for the name, and takes no alias")
		former.accept()
		if got := serveSubscriptions(broker, true); !slices.Equal(got, []string{"sub", "sub~"}) {
			t.Errorf("the links are %q", got)
		}
	})
}

// Python Proton ignores a detach that does not close the link.
func TestDurableRoute_BrokerLost(t *testing.T) {
	forced := amqp.Errorf(amqp.CondConnectionForced, "shutting down")
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		for how, stop := range map[string]func(*jmsLink){
			"the broker crashes":  func(l *jmsLink) { l.peer.Drop() },
			"the broker detaches": func(l *jmsLink) { l.says(&frames.Detach{Error: forced}) },
			"the session ends":    func(l *jmsLink) { l.says(&frames.End{}) },
		} {
			broker, p := jmsBroker(last, "broker"), first.Connect("app")
			stop(subscribeAnew(p, broker, defaultExpiryLink("sub", "topic")))
			p.Want(how, "detach closed")
			broker.Drop()
			synctest.Wait()
		}
	})
}

func TestDurableRoute_PathLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := routedPath(t)
		p, broker := path[0].Connect("app"), jmsBroker(path[3], "broker")
		l := subscribeAnew(p, broker, defaultExpiryLink("sub", "topic"))
		for _, c := range path[2].Inside().All() {
			c.Driver.Abort()
		}
		p.Want("the client notices", "detach closed ~routed-link-lost")
		l.wantDetach("the subscription stays", false)
	})
}

func TestDurableRoute_ReplacedLinkIsClosed(t *testing.T) {
	overRoutedPaths(t, func(_ *testing.T, first, last *bubble.Router) {
		broker, p := jmsBroker(last, "broker"), first.Connect("app")
		old := subscribeAnew(p, broker, defaultExpiryLink("sub", "topic"))
		first.Connect("app").Write(defaultExpiryLink("sub", "topic"))
		p.Want("Python Proton ignores a detach that does not close", "detach closed ~amqp:link:stolen")
		p.Write(Detach(0, true))
		old.wantDetach("the subscription stays", false)
		answerLookup(broker, "sub", "", false)
		nextLink(broker).accept()
		broker.WantIdle("the client's answer is not passed on")
	})
}

func TestDurableRoute_NotResumableCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Configure: func(c *config.Config) { c.Router.AllowResumableLinkRoute = false }})
		broker, one := jmsBroker(r, "broker"), r.Connect("app")
		subscribeAnew(one, broker, defaultExpiryLink("sub", "topic"))
		subscribeAnew(r.Connect("app"), broker, defaultExpiryLink("sub", "topic"))
		one.WantIdle("the first copy stays")
	})
}
