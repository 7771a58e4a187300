package e2e

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// orders are routes for orders in both directions, and for transactions, to container "broker".
var orders = []config.LinkRoute{
	{Prefix: "orders", Direction: "in", ContainerID: "broker"},
	{Prefix: "orders", Direction: "out", ContainerID: "broker"},
	{Prefix: "$coordinator", Direction: "in", ContainerID: "broker"},
}

// notFound is an error of a broker.
var notFound = amqp.Errorf(amqp.CondNotFound, "gone")

// A routed is a client's link on handle 0, and what the broker has of it.
type routed struct {
	*bubble.Router
	client, broker *Peer
	channel        uint16         // of the broker's session
	asked          *frames.Attach // as the broker gets it
	answered       *frames.Attach // as the client gets it
}

// began answers the next session of the router, and returns its channel.
func began(broker *Peer) uint16 {
	broker.T.Helper()
	f := broker.Want("a routed link has a session of its own", "begin")
	broker.Write(beginAnswer(f.Channel))
	return f.Channel
}

// answerTo is the attach with which a broker takes a link on as it is.
func answerTo(a *frames.Attach) *frames.Attach {
	r := *a
	r.Role = !a.Role
	r.HasInitialDeliveryCount = r.Role == amqp.RoleSender
	return &r
}

// beginAnswer accepts the session that a router has begun on a channel.
func beginAnswer(channel uint16) Frame {
	b := Begin()
	b.HasRemoteChannel, b.RemoteChannel = true, channel
	return On(channel, b)
}

// asks has a client attach a link, of which the broker hears.
func asks(r *bubble.Router, broker *Peer, a *frames.Attach) *routed {
	r.T.Helper()
	l := &routed{Router: r, client: r.Connect("client"), broker: broker, asked: new(frames.Attach), answered: new(frames.Attach)}
	l.client.Write(a)
	l.client.WantIdle("the client is answered when the broker has answered")
	l.channel = began(broker)
	broker.Want("the link is attached there", "attach").Decode(l.asked)
	return l
}

// route is asks, and has the broker take the link on as it is.
func route(r *bubble.Router, broker *Peer, a *frames.Attach) *routed {
	r.T.Helper()
	l := asks(r, broker, a)
	l.says(answerTo(l.asked))
	l.client.Want("§2.6.3", "attach").Decode(l.answered)
	return l
}

// says has the broker say something on the session of the link.
func (l *routed) says(f Performative) { l.broker.Write(On(l.channel, f)) }

// sends is says for a transfer with a payload.
func (l *routed) sends(t *frames.Transfer, payload []byte) {
	l.broker.Write(With(t, payload).On(l.channel))
}

// sending and receiving return a link on which the client sends or receives, with this credit.
func sending(t *testing.T, credit uint32) *routed {
	r := bubble.New(t, bubble.Options{LinkRoutes: orders})
	l := route(r, r.Broker("broker"), Sending("s", 0, "orders.new"))
	l.says(Flow(0, 0, credit))
	l.client.Want("the client has the credit of the broker", fmt.Sprint("flow handle=0 link-credit=", credit))
	return l
}

func receiving(t *testing.T, credit uint32) *routed {
	r := bubble.New(t, bubble.Options{LinkRoutes: orders})
	l := route(r, r.Broker("broker"), Receiving("r", 0, "orders.new"))
	l.client.Write(Flow(0, 0, credit))
	l.broker.Want("the broker has the credit of the client", fmt.Sprint("flow handle=0 link-credit=", credit))
	return l
}

// bubbles runs f in the bubble of a test.
func bubbles(f func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { synctest.Test(t, f) }
}

// encodedMap is a map with one entry, as it is on the wire.
func encodedMap(key amqp.Symbol, v any) []byte {
	b, err := encoding.AppendAny(nil, encoding.Map{{Key: key, Value: v}})
	if err != nil {
		panic(err)
	}
	return b
}

// everything is an attach in which every field says something.
func everything(role amqp.Role) *frames.Attach {
	return &frames.Attach{
		Name: "link", Role: role, SenderSettleMode: amqp.SenderSettleUnsettled, ReceiverSettleMode: amqp.ReceiverSettleSecond,
		Source: &messaging.Source{
			Address: "orders.a", HasAddress: true, Durable: 2, ExpiryPolicy: "never", Timeout: 7, DistributionMode: "copy",
			Filter: encodedMap("selector", "a = 1"), DefaultOutcome: []byte{0, 0x53, 0x26, 0x45}, Outcomes: []amqp.Symbol{"amqp:accepted:list"},
			Capabilities: []amqp.Symbol{"queue", "shared"},
		},
		Target: messaging.TargetField{Target: &messaging.Target{
			Address: "orders.b", HasAddress: true, Durable: 1, ExpiryPolicy: "connection-close", Timeout: 9, Capabilities: []amqp.Symbol{"topic"},
		}},
		Unsettled: encodedMap("tag", nil), IncompleteUnsettled: true, InitialDeliveryCount: 4711, HasInitialDeliveryCount: true,
		MaxMessageSize: 12345, OfferedCapabilities: []amqp.Symbol{"DELAYED_DELIVERY"}, DesiredCapabilities: []amqp.Symbol{"SHARED-SUBS"},
		Properties: encodedMap("paired", true),
	}
}

// sameAttach compares two attaches, but for the name and the handle.
func sameAttach(t *testing.T, why string, got, want *frames.Attach) {
	t.Helper()
	g, w := *got, *want
	g.Name, g.Handle, w.Name, w.Handle = "", 0, "", 0
	if !reflect.DeepEqual(g, w) {
		t.Errorf("%s:\ngot  %s\nwant %s", why, frames.Format(0, g.Append(nil)), frames.Format(0, w.Append(nil)))
	}
}

// An attach passes in both directions with all its fields.
func TestRouteKeepsAttach(t *testing.T) {
	for _, role := range []amqp.Role{amqp.RoleSender, amqp.RoleReceiver} {
		t.Run(role.String(), bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			a := everything(role)
			l := asks(r, r.Broker("broker"), a)
			sameAttach(t, "the broker gets what the client has sent", l.asked, a)
			if l.asked.Name != "link@client" {
				t.Errorf("name %q: a subscription belongs to a client", l.asked.Name)
			}
			b := everything(!role)
			b.Source.Address, b.Source.Filter, b.Properties, b.InitialDeliveryCount = "orders.c", nil, encodedMap("x", int32(1)), 17
			b.Name = l.asked.Name
			l.says(b)
			l.client.Want("", `attach name="link"`).Decode(l.answered)
			sameAttach(t, "the client gets what the broker has answered", l.answered, b)
		}))
	}
}

// A link keeps its name, by which some brokers reply, on any number of routers. Where another
// client has one of that name it gets another.
func TestRouteKeepsNames(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		addRoutes(t, m.Router("B"), orders...)
		broker := m.Router("B").Broker("broker")
		m.Soon()
		var names []string
		for _, client := range []string{"x", "x", "y@host"} {
			p := m.Router("A").Connect(client)
			p.Write(Sending("link", 0, "orders"))
			_, a := attachAt(broker)
			names = append(names, a.Name)
		}
		if names[0] != "link" || names[1] == "link" || names[2] == "link" || names[1] == names[2] {
			t.Errorf("names %q", names)
		}
	})(t)
}

// Dynamic termini, and coordinators, are routed by other addresses.
func TestRouteWithoutAddress(t *testing.T) {
	node := encodedMap("x-opt-qd.address", "orders.temporary")
	dynamic := Receiving("l", 0, "")
	dynamic.Source.Dynamic, dynamic.Source.DynamicNodeProperties = true, node
	target := Sending("l", 0, "")
	target.Target.Target.Dynamic, target.Target.Target.DynamicNodeProperties = true, node
	coordinator := Sending("l", 0, "")
	coordinator.Target = messaging.TargetField{Coordinator: &messaging.Coordinator{Capabilities: []amqp.Symbol{"amqp:local-transactions"}}}
	for name, a := range map[string]*frames.Attach{"source": dynamic, "target": target, "coordinator": coordinator} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			sameAttach(t, "", asks(r, r.Broker("broker"), a).asked, a)
		}))
	}
}

// The container knows its addresses by other names.
func TestRouteChangesPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: []config.LinkRoute{
			{Prefix: "ext", Direction: "out", ContainerID: "broker", AddExternalPrefix: "/amq/queue/", DelExternalPrefix: "ext."},
		}})
		l := route(r, r.Broker("broker"), Receiving("l", 0, "ext.orders"))
		if got := l.asked.Source.Address; got != "/amq/queue/orders" {
			t.Errorf("the broker is asked for %q", got)
		}
		if got := l.answered.Source.Address; got != "ext.orders" {
			t.Errorf("the client is answered with %q", got)
		}
	})
}

// Either end detaches, with closed or without, with an error or without.
func TestRouteDetaches(t *testing.T) {
	for _, closed := range []bool{true, false} {
		for _, err := range []*amqp.Error{nil, amqp.Errorf("my:error", "why")} {
			d := &frames.Detach{Closed: closed, Error: err}
			want := "detach handle=0 !closed !error"
			switch {
			case closed && err != nil:
				want = `detach handle=0 closed error={condition=my:error description="why"}`
			case err != nil:
				want = `detach handle=0 !closed error={condition=my:error description="why"}`
			case closed:
				want = "detach handle=0 closed !error"
			}
			answered := "detach handle=0 closed"
			if !closed {
				answered = "detach handle=0 !closed"
			}
			for _, make := range []func(*testing.T, uint32) *routed{sending, receiving} {
				t.Run("by the client: "+want, bubbles(func(t *testing.T) {
					l := make(t, 1)
					l.client.Write(d)
					l.client.Want("", answered)
					l.broker.Want("", want)
					l.broker.Want("", "end")
					l.says(Detach(0, false)) // RabbitMQ leaves out closed
					l.says(&frames.End{})
					l.client.WantIdle("it has its answer")
				}))
				t.Run("by the broker: "+want, bubbles(func(t *testing.T) {
					l := make(t, 1)
					l.says(d)
					l.broker.Want("", answered)
					l.client.Want("", want)
					l.client.Write(Detach(0, closed))
					l.broker.Want("", "end")
					l.client.WantIdle("")
				}))
			}
		}
	}
}

// A router says to a client that the way to its broker was lost. A broker that hears so from
// another router hears no error: some end the connection because of it.
func TestRouteLostElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 1)
		l.client.Write(&frames.Detach{Closed: true, Error: amqp.Errorf("qd:routed-link-lost", "Connectivity to the peer container was lost")})
		l.broker.Want("", "detach closed !error")
	})
}

// Messages that have come before a detach go on, as far as there is credit for them.
func TestRouteEndsBehindMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 3)
		l.client.Write(Flow(0, 0, 2))
		l.broker.Want("", "flow link-credit=2")
		for i := range uint32(3) {
			l.sends(Settled(0, i), nil)
		}
		l.says(Detach(0, true))
		l.client.Want("", "transfer delivery-id=0")
		l.client.Want("", "transfer delivery-id=1")
		l.client.Want("there is no credit for the third", "detach closed")
	})
}

// A broker refuses a link: by ending the session, or as the specification has it.
func TestRouteRefused(t *testing.T) {
	why := amqp.Errorf("amqp:not-found", "NOT_FOUND - no queue")
	refusals := map[string]func(l *routed){
		"end": func(l *routed) { l.says(&frames.End{Error: why}) },
		"detach": func(l *routed) {
			a := answerTo(l.asked)
			a.Source, a.Target = nil, messaging.TargetField{}
			l.says(a)
			l.says(&frames.Detach{Closed: true, Error: why})
		},
	}
	for how, refuse := range refusals {
		for _, a := range []*frames.Attach{Sending("l", 0, "orders"), Receiving("l", 0, "orders")} {
			t.Run(how+", "+a.Role.String(), bubbles(func(t *testing.T) {
				r := bubble.New(t, bubble.Options{LinkRoutes: orders})
				l := asks(r, r.Broker("broker"), a)
				refuse(l)
				f := l.client.Want("§2.6.3: there is no terminus", "attach")
				f.Decode(l.answered)
				if a.Role == amqp.RoleSender && !l.answered.Target.IsNull() || a.Role == amqp.RoleReceiver && l.answered.Source != nil {
					t.Error("there is a terminus:", f.Text)
				}
				l.client.Want("", `detach closed error={condition=amqp:not-found description="NOT_FOUND - no queue"}`)
				l.client.Write(Detach(0, true), Sending("m", 1, "elsewhere"))
				l.client.Want("the session goes on", "attach")
			}))
		}
	}
	t.Run("nobody is there", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		p := r.Connect("client")
		p.Write(Sending("l", 0, "orders"))
		p.Want("", "attach")
		p.Want("", `detach closed error={condition=qd:no-route-to-dest description="No route to the destination node: no broker is connected for the link route to \"orders\""}`)
	}))
}

// A session or a connection ends, and the other end of the link hears why.
func TestRouteLost(t *testing.T) {
	const lost = `error={condition=qd:routed-link-lost description="Connectivity to the peer container was lost: the broker or router to which this link leads has disconnected"}`
	durable := func(a *frames.Attach) *frames.Attach {
		if a.Role == amqp.RoleReceiver {
			a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		} else {
			a.Target.Target.Timeout = 60
		}
		return a
	}
	for _, make := range []func(string, uint32, string) *frames.Attach{Sending, Receiving} {
		role := make("", 0, "").Role.String()
		t.Run("session of the broker, "+role, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			l := route(r, r.Broker("broker"), make("l", 0, "orders"))
			l.says(&frames.End{Error: amqp.Errorf(amqp.CondInternalError, "crashed")})
			l.client.Want("", `detach closed error={condition=amqp:internal-error description="crashed"}`)
		}))
		t.Run("session of the client, "+role, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			l := route(r, r.Broker("broker"), make("l", 0, "orders"))
			l.client.Write(&frames.End{})
			l.broker.Want("", "detach closed")
		}))
		for _, keeps := range []bool{false, true} {
			a, want := make("l", 0, "orders"), "detach closed "+lost
			if keeps {
				a, want = durable(a), "detach !closed "+lost
			}
			t.Run(fmt.Sprintf("broker, %s, terminus stays: %v", role, keeps), bubbles(func(t *testing.T) {
				r := bubble.New(t, bubble.Options{LinkRoutes: orders})
				l := route(r, r.Broker("broker"), a)
				l.broker.Drop()
				l.client.Want("", want)
			}))
			t.Run(fmt.Sprintf("client, %s, terminus stays: %v", role, keeps), bubbles(func(t *testing.T) {
				r := bubble.New(t, bubble.Options{LinkRoutes: orders})
				l := route(r, r.Broker("broker"), a)
				l.client.Drop()
				l.broker.Want("clients come and go, and that is no error", strings.Replace(want, lost, "!error", 1))
				if keeps { // the name is in use until the broker has answered
					l.says(Detach(0, false))
				}
				l.broker.Want("", "end")
			}))
		}
	}
}

// A client that does not wait for the answer leaves nothing behind at the broker.
func TestRouteWithdrawn(t *testing.T) {
	for how, leave := range map[string]func(*Peer){
		"detach": func(p *Peer) { p.Write(Detach(0, true)) },
		"end":    func(p *Peer) { p.Write(&frames.End{}) },
		"drop":   (*Peer).Drop,
	} {
		t.Run(how, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			l := asks(r, r.Broker("broker"), Sending("l", 0, "orders"))
			leave(l.client)
			l.broker.Want("", "detach closed")
			l.says(answerTo(l.asked))
			l.says(Detach(0, true))
			l.broker.Want("", "end")
		}))
	}
}

// The links of a session with a transaction coordinator share a session at the broker.
func TestRouteOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		broker, other := r.Broker("broker"), r.Broker("broker")
		a := Sending("txn", 0, "")
		a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		l := route(r, broker, a)
		l.client.Write(Sending("s", 1, "orders.a"), Receiving("r", 2, "orders.b"))
		broker.Want("", fmt.Sprintf("[%d] attach handle=1", l.channel))
		broker.Want("", fmt.Sprintf("[%d] attach handle=2", l.channel))
		other.WantIdle("all links of a client lead to one container")
		l.client.Write(Detach(1, true), Detach(2, true))
		broker.Want("", "detach handle=1")
		broker.Want("", "detach handle=2")
		broker.WantIdle("the coordinator still needs the session")
		l.client.Write(Detach(0, true))
		broker.Want("", "detach handle=0")
		broker.Want("", "end")
	})
}

// A pair of links, one for requests and one for their replies, stays one on any number of routers: both have one
// session at the broker, and one name, which is not that of another client's pair.
func TestRouteOfPairs(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		addRoutes(t, m.Router("B"), orders...)
		broker := m.Router("B").Broker("broker")
		m.Soon()
		requests, replies := Sending("pair", 0, "orders"), Receiving("pair", 1, "orders")
		requests.Properties, replies.Properties = encodedMap("paired", true), encodedMap("paired", true)
		first, second := m.Router("A").Connect("client"), m.Router("A").Connect("client")
		first.Write(requests)
		one, asked := attachAt(broker)
		second.Write(replies)
		two, other := attachAt(broker)
		if asked.Name == other.Name {
			t.Errorf("two clients have pairs of the name %q", asked.Name)
		}
		first.Write(replies)
		broker.Want("", fmt.Sprintf("[%d] attach name=%q role=receiver", one, asked.Name))
		second.Write(requests)
		broker.Want("", fmt.Sprintf("[%d] attach name=%q role=sender", two, other.Name))
	})(t)
}

// Clients take turns at the containers, and each stays with one.
func TestRouteToSeveralContainers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		brokers := []*Peer{r.Broker("broker"), r.Broker("broker")}
		for range 4 {
			p := r.Connect("client")
			p.Write(Sending("a", 0, "orders.a"), Receiving("b", 1, "orders.b"), Sending("c", 2, "orders.c"))
		}
		for _, b := range brokers {
			if n := len(b.All("attach")); n != 6 {
				t.Errorf("a broker has %d links", n)
			}
		}
	})
}

// A client with a durable subscription comes back before the router has noticed that it had gone. The
// subscription stays one.
func TestRouteOfASubscription(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		broker := r.Broker("broker")
		a := Receiving("subscription", 0, "orders")
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		l := route(r, broker, a)
		again := r.Connect("client")
		again.Write(a)
		l.client.Want("", "detach !closed ~amqp:link:stolen")
		broker.Want("the link ends, and its terminus does not", "detach !closed")
		l.says(Detach(0, false))
		broker.Want("", "end")
		_, b := attachAt(broker)
		if b.Name != l.asked.Name {
			t.Errorf("names %q and %q", l.asked.Name, b.Name)
		}
		again.Want("", "attach")
	})(t)
}

// A durable subscription belongs to a user: nobody else gets it by the names of its client and link.
func TestRouteOfSomebodyElse(t *testing.T) {
	bubbles(func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{LinkRoutes: orders})
		broker := r.Broker("broker")
		names := make(map[string]bool)
		var first *Peer
		for _, user := range []string{"ada", "mallory"} {
			p := r.Dial()
			authenticate(p, "PLAIN", bearer["PLAIN"](issuer.Token(user, nil)), true, true, true)
			p.Connect("client")
			a := Receiving("subscription", 0, "orders")
			a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
			p.Write(a)
			_, b := attachAt(broker)
			names[b.Name] = true
			p.Want(user, "attach")
			if first == nil {
				first = p
			}
		}
		first.WantIdle("ada keeps it")
		if len(names) != 2 {
			t.Errorf("the broker takes both for one: %v", names)
		}
	})(t)
}

// Management shows both ends of a routed link, what they have carried, and for whom they wait.
func TestRouteIsSeen(t *testing.T) {
	bubbles(func(t *testing.T) {
		l := sending(t, 1)
		l.client.Write(With(Transfer(0, 0), []byte("x")))
		l.broker.Until("", "transfer")
		l.says(Accept(0))
		l.client.Until("", "disposition")
		st := l.Inside()
		var seen []string
		for _, id := range st.Links() {
			v, _ := st.Link(id)
			if v.Key == "M0orders.new" {
				seen = append(seen, fmt.Sprint(v.In, v.Peer != 0, v.Deliveries, v.Accepted, v.Unsettled, v.WaitsFor, v.WaitsForPeer))
			}
		}
		if got := strings.Join(seen, " "); got != "false true 1 1 0[] true true 1 1 0credit[broker]" {
			t.Error(got)
		}
		s := st.Overview()
		if s.Totals.LinkRoutes != 3 || s.Totals.Accepted != 1 || s.Totals.Ingress != 1 || s.Totals.Egress != 1 || s.Totals.ContainerOut != 1 {
			t.Errorf("%+v", s.Totals)
		}
		l.client.Write(Detach(0, true))
		l.client.Until("", "detach")
		if s := st.Overview(); s.Totals.Accepted != 1 || s.Totals.Ingress != 1 || s.Totals.ContainerOut != 1 {
			t.Errorf("when the links have gone: %+v", s.Totals)
		}
		if v, _ := st.Address("Corders"); v.Containers != 1 || v.Distribution != "linkBalanced" {
			t.Errorf("%+v", v)
		}
	})(t)
}
