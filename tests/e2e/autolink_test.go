package e2e

import (
	"os"
	"path/filepath"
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

// broker is a container with the id "broker" to which a router has connected.
func broker(r *bubble.Router) *Peer {
	p := r.Accept(config.Connector{Role: config.RoleRouteContainer})
	login(p)
	p.Write(Open("broker"))
	synctest.Wait()
	return p
}

// login lets a connector in, up to its open.
func login(p *Peer) Frame {
	p.WantHeader("", frames.ProtoSASL)
	p.Write(Header(frames.ProtoSASL), SASL(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"ANONYMOUS", "PLAIN"}}))
	p.Want("", "sasl-init")
	p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
	p.WantHeader("", frames.ProtoAMQP)
	f := p.Want("", "open")
	p.Write(Header(frames.ProtoAMQP))
	return f
}

// answer begins the sessions and attaches the links that a router asks a container for, on the
// channels and handles that it has chosen. It returns the attaches.
func answer(p *Peer) (list []Frame) {
	p.T.Helper()
	synctest.Wait()
	for _, f := range p.All("") {
		switch _, what, _ := strings.Cut(f.Text, " "); {
		case strings.HasPrefix(what, "begin"):
			p.Write(beginAnswer(f.Channel))
		case strings.HasPrefix(what, "attach"):
			var a frames.Attach
			f.Decode(&a)
			p.Write(On(f.Channel, answerTo(&a)))
			list = append(list, f)
		}
	}
	synctest.Wait()
	return list
}

// Each auto-link has a session of its own, and the address at the container has the name that
// it has there.
func TestAutoLink_Attach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "q", ContainerID: "broker"},
			{Address: "q", ContainerID: "broker", In: true, ExternalAddress: "queue:q"},
			{Address: "q", ContainerID: "another"},
		}})
		p := broker(r)
		p.Want("", "[0] begin")
		p.Want("", `[0] attach role=sender source={expiry-policy=link-detach} target={address="q" expiry-policy=link-detach}`)
		p.Want("", "[1] begin")
		p.Want("", `[1] attach role=receiver source={address="queue:q" expiry-policy=link-detach} target={expiry-policy=link-detach}`)
		p.WantIdle("the third is for another container")
		for i, l := range r.AutoLinks() {
			if want := []string{"attaching", "attaching", "inactive"}[i]; l.Oper != want {
				t.Errorf("auto-link %d is %s, want %s", i, l.Oper, want)
			}
		}
	})
}

// An address may be there for brokers alone: clients are refused, and auto-links use it.
func TestAutoLink_UnavailableToClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{
			Addresses: []config.Address{{Prefix: "q", Distribution: config.Unavailable}},
			AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "from", In: true}, {Address: "q", ContainerID: "to"}},
		}, "A", "B").Line()
		from, to := m.Router("A").Broker("from"), m.Router("B").Broker("to")
		answer(from)
		answer(to)
		to.Write(Flow(0, 0, 10))
		m.Soon()
		from.Until("", "flow handle=0 link-credit=10")
		from.Write(With(Transfer(0, 0), Message([]byte("m"))))
		to.Until("from one queue to the other", "transfer")
		client := m.Router("A").Connect("client")
		client.Write(Sending("out", 0, "q"))
		client.Until("", "detach closed ~not-found")
	})
}

// Messages reach a queue and come from it like from any peer, with credit and outcomes.
func TestAutoLink_Messages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "to", ContainerID: "broker"},
			{Address: "from", ContainerID: "broker", In: true},
		}})
		p := broker(r)
		answer(p)
		if l := r.AutoLinks(); l[0].Oper != "active" || l[0].Link == 0 || l[1].Link == 0 || l[0].Link == l[1].Link {
			t.Errorf("%+v", l)
		}
		p.WantIdle("nobody receives")
		p.Write(On(0, Flow(0, 0, 10)))
		out := r.Sender("out", "to")
		out.Write(With(Transfer(0, 0), Text("m")))
		if f := p.Until("", "[0] transfer delivery-id=0"); string(f.Payload) != string(Text("m")) {
			t.Errorf("got %q", f.Payload)
		}
		p.Write(On(0, Settle(0, messaging.Rejected(&amqp.Error{Condition: "test:full"}))))
		out.Until("", "disposition first=0 settled ~state=rejected")

		in := r.Receiver("in", "from", 10)
		p.Until("", "[1] flow handle=0 link-credit=10")
		p.Write(With(Transfer(0, 0), Text("n")).On(1))
		in.Until("", "transfer delivery-id=0")
		in.Write(Accept(0))
		p.Until("", "disposition first=0 settled state=accepted")
	})
}

// Some brokers refuse a link by ending its session. It is attached again after a pause, and
// the others go on.
func TestAutoLink_Refused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "there", ContainerID: "broker"}, {Address: "not there", ContainerID: "broker", In: true},
		}})
		p := broker(r)
		p.WantAnything()
		for channel := range uint16(2) {
			p.Write(beginAnswer(channel))
		}
		a := Receiving(r.Outgoing(0).Endpoint().Name(), 0, "")
		a.Target.Target = &messaging.Target{Address: "there"}
		p.Write(On(0, a), On(1, &frames.End{Error: &amqp.Error{Condition: amqp.CondNotFound, Description: "no queue"}}))
		p.Want("", "[1] end !error")
		if l := r.AutoLinks(); l[0].Oper != "active" || l[1].Oper != "failed" || l[1].LastError != "no queue" || l[1].Failures != 1 || l[1].Retry <= 0 {
			t.Errorf("%+v", l)
		}
		p.WantIdle("a pause")
		time.Sleep(time.Second)
		if list := answer(p); len(list) != 1 {
			t.Errorf("attached again: %v", list)
		}
		if l := r.AutoLinks(); l[1].Oper != "active" || l[1].LastError != "" {
			t.Errorf("%+v", l[1])
		}
	})
}

// A container may attach whatever it is asked for, and mean nothing by it. Then its answer
// names no address.
func TestAutoLink_Unused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "broker", In: true},
		}})
		p := broker(r)
		for i, a := range []*frames.Attach{Receiving(r.Outgoing(0).Endpoint().Name(), 0, ""), Sending(r.Incoming(0).Endpoint().Name(), 0, "")} {
			p.Write(beginAnswer(uint16(i)), On(uint16(i), a))
		}
		p.WantAnything()
		p.Write(On(0, Flow(0, 0, 10)))
		in := r.Receiver("in", "q", 10)
		r.Sender("out", "q").Write(With(Settled(0, 0), Text("m")))
		in.Until("", "transfer delivery-id=0")
		p.WantIdle("neither message nor credit")
		for _, l := range r.AutoLinks() {
			if l.Oper != "idle" || l.LastError == "" {
				t.Errorf("%+v", l)
			}
		}
	})
}

// An auto-link that is removed ends when the messages on it have their outcomes.
func TestAutoLink_Removed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "to", ContainerID: "broker"}, {Address: "from", ContainerID: "broker", In: true},
		}})
		p := broker(r)
		answer(p)
		p.Write(On(0, Flow(0, 0, 10)))
		in := r.Receiver("in", "from", 10)
		out := r.Sender("out", "to")
		out.Write(With(Transfer(0, 0), Text("m")))
		p.Until("", "transfer delivery-id=0")
		p.Write(With(Transfer(0, 0), Text("n")).On(1))
		in.Until("", "transfer delivery-id=0")
		for id := range uint64(2) {
			if err := r.DeleteAutoLink(id + 1); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		p.Until("the queue is asked to drain", "[1] flow handle=0 link-credit=9 drain")
		stopped := Drain(Flow(0, 10, 0))
		p.Write(On(1, stopped))
		p.WantIdle("the messages have no outcome yet")
		in.Write(Accept(0))
		p.Write(On(0, Accept(0)))
		out.Until("", "disposition first=0 settled state=accepted")
		p.Until("", "disposition first=0 settled state=accepted")
		time.Sleep(100 * time.Millisecond)
		p.Want("", "[0] detach closed !error")
		p.Want("", "[0] end !error")
		p.Want("", "[1] detach closed !error")
		p.Want("", "[1] end !error")
		if l := r.AutoLinks(); len(l) != 0 {
			t.Errorf("left: %+v", l)
		}
	})
}

// A broker may take each container-id once. Another connector to it says its name, too.
func TestConnector_ContainerIDTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		p := r.Accept(config.Connector{Role: config.RoleRouteContainer})
		if f := login(p); !strings.Contains(f.Text, `container-id="router"`) {
			t.Errorf("got %s", f.Text)
		}
		info, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("invalid-field"), Value: amqp.Symbol("container-id")}})
		again := r.Await("peer:" + string(config.RoleRouteContainer))
		p.Write(Open(""), &frames.Close{Error: &amqp.Error{Condition: amqp.CondInvalidField, Info: info}})
		p.Want("", "close !error")
		p.Drop()
		if f := login(again()); !strings.Contains(f.Text, `container-id="router/cable0"`) {
			t.Errorf("got %s", f.Text)
		}
	})
}

// The example with a queue does what it says.
func TestExample_Queue(t *testing.T) {
	text, err := os.ReadFile("../../deploy/examples/queue.conf")
	if err != nil {
		t.Fatal(err)
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, problems := config.LoadText("queue.conf", strings.ReplaceAll(string(text), "/etc/sluice/broker.password", password), config.Options{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: c.Addresses, AutoLinks: c.AutoLinks})
		p := r.Accept(c.Connectors[0])
		login(p)
		p.Write(Open("rabbit@host"))
		if list := answer(p); len(list) != 2 || !strings.Contains(list[0].Text, `target={address="/amq/queue/orders"`) {
			t.Fatalf("attached: %v", list)
		}
		p.Write(On(0, Flow(0, 0, 1000)))
		out := r.Sender("out", "orders")
		out.Write(With(Transfer(0, 0), Text("m")))
		f := p.Until("nobody has to receive", "[0] transfer delivery-id=0")
		p.Write(On(0, Accept(0)))
		out.Until("", "disposition first=0 settled state=accepted")
		in := r.Receiver("in", "orders", 10)
		p.Until("", "[1] flow handle=0 link-credit=10")
		p.Write(With(Transfer(0, 0), f.Payload).On(1))
		in.Until("", "transfer delivery-id=0")
		in.Write(Accept(0))
		p.Until("", "[1] disposition first=0 settled state=accepted")
	})
}
