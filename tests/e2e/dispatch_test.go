package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/mesh"
	"sluice/tests/harness/bubble"
)

// inTurns has a router of Qpid Dispatch send a message of so many bytes on each of its links,
// in frames that take turns, as far as the window of their one session allows. The receiver
// accepts what it gets. It returns the outcomes.
func inTurns(t *testing.T, links uint32, size int) (outcomes map[string]int) {
	r := interior(t, bubble.Options{Limits: config.Limits{SessionBytes: 64 << 10}})
	in := r.Receiver("in", "q", 10)
	out := dispatch(t, r)
	for h := uint32(1); h < links; h++ {
		out.Attach(Sending(fmt.Sprint("out", h), h, "q"))
		out.Want("", fmt.Sprintf("flow handle=%d", h))
	}
	outcomes = make(map[string]int)
	var next uint32 // delivery-id
	receive := func() {
		for _, f := range in.All("transfer") {
			if !mismatch(f, "delivery-id") {
				next++
			}
			if mismatch(f, "more") && mismatch(f, "aborted") {
				in.Write(Accept(next - 1))
			}
		}
		for _, f := range out.All("disposition") {
			var d frames.Disposition
			if f.Decode(&d); d.Settled {
				outcomes[d.State.Kind.String()] += int(d.Last-d.First) + 1
			}
		}
	}
	m := Message(make([]byte, size))
	const frame = 16000
	for at := 0; at < len(m); at += frame {
		for h := range links {
			if receive(); out.Window(0) <= 0 {
				t.Fatalf("the window is closed after %d bytes, and none of the messages can end\n%s", at, out.Trace())
			}
			f := Next(h)
			if at == 0 {
				f = Transfer(h, h)
			}
			f.More = at+frame < len(m)
			out.Write(With(f, m[at:min(at+frame, len(m))]))
		}
	}
	for range links {
		receive()
	}
	r.Idle()
	return outcomes
}

// Qpid Dispatch sends all large messages in one session. If several are for one receiver, the
// first can end, though the others wait for it.
func TestDispatch_LargeMessagesInOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := inTurns(t, 5, 500_000); got["accepted"] != 5 {
			t.Errorf("outcomes: %v", got)
		}
	})
}

// There is a bound to what waits. Above it, messages that wait are released, so that others
// can end.
func TestDispatch_TooLargeMessagesInOneSession(t *testing.T) {
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		if got := inTurns(t, 5, 3_000_000); got["accepted"] == 0 || got["released"] == 0 || got["accepted"]+got["released"] != 5 {
			t.Errorf("outcomes: %v", got)
		}
	})
}

// An edge router of Qpid Dispatch binds messages to a link before it has credit, and never
// takes them back. So its link keeps its credit when the last receiver has gone, and what comes
// is released.
func TestDispatch_LinksKeepTheirCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := dispatch(t, r)
		in.Write(Detach(0, true))
		out.WantIdle("the credit stands")
		for i := range uint32(1000) {
			out.Write(With(Transfer(0, i), Text("bound before")))
			out.Until("nobody is there", fmt.Sprintf("disposition first=%d settled state=released", i))
			synctest.Wait()
		}
		r.Idle()
	})
}

// neighbor has the router connect to an interior router of Qpid Dispatch with a receiver for
// "q", and returns that.
func neighbor(t *testing.T, r *bubble.Router, otherKeys ...string) *Peer {
	p := r.Accept(config.Connector{Role: config.RoleInterRouter})
	greetConnector(p)
	open := Open("QDR")
	open.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "qpid-dispatch-router"}})
	p.Handshake(open)
	answerLinks(p)
	id := uint32(0)
	say := func(to string, body mesh.Body) {
		p.Write(With(Settled(0, id), mesh.NewMessage("QDR", to, body).Append(nil)))
		id++
	}
	for range 3 {
		say("amqp:/_local/qdhello", &mesh.Hello{ID: "QDR", Instance: 1, Seen: []string{r.ID}})
		say("amqp:/_topo/0/"+r.ID+"/qdrouter", &mesh.LSU{ID: "QDR", Instance: 1, LSSeq: 1, Peers: []mesh.Peer{{ID: r.ID, Cost: 1}}})
		say("amqp:/_topo/0/"+r.ID+"/qdrouter.ma", &mesh.MAU{ID: "QDR", MobileSeq: 1, Absolute: true, Exist: append(otherKeys, "M0q")})
		wait(1)
	}
	p.WantAnything()
	return p
}

// answerLinks answers each begin and each attach of the router.
func answerLinks(p *Peer) {
	for _, f := range p.All("") {
		switch {
		case strings.Contains(f.Text, "] begin"):
			p.Write(beginAnswer(f.Channel))
		case strings.Contains(f.Text, "] attach"):
			a := new(frames.Attach)
			f.Decode(a)
			a.Role = !a.Role
			p.Write(On(f.Channel, a))
			if a.Role == amqp.RoleReceiver {
				p.Write(On(f.Channel, Flow(a.Handle, 0, 250)))
			}
		}
	}
}

// Qpid Dispatch passes on a message as it gets it. So messages that were sent settled are
// settled, and those who settle nothing do not stop their senders.
func TestDispatch_SettledMessagesStaySettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{})
		p := neighbor(t, r)
		out := r.Sender("out", "q")
		for i := range uint32(100) {
			out.Write(With(Settled(0, i), Text("settled")))
			p.Until("small", "transfer settled=true")
		}
		out.Write(With(Transfer(0, 100), Text("not settled")))
		p.Until("others are not", "transfer settled=false")
	})
}

// A large message may be settled by its last transfer, or behind that. Receivers may say nothing
// to it then.
func TestDispatch_LargeMessageThatItsSenderSettles(t *testing.T) {
	bubble.StreamAll(t)
	for _, behind := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := interior(t, bubble.Options{})
			p := neighbor(t, r)
			out := r.Sender("out", "q")
			large(out)
			answerLinks(p)
			p.Until("the beginning", "transfer more")
			last := Next(0)
			last.Settled, last.HasSettled = !behind, true
			out.Write(With(last, make([]byte, 10_000)))
			p.Until("the end", fmt.Sprintf("transfer !more settled=%t", !behind))
			if behind {
				out.Write(Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
				p.Until("nobody waits for an outcome", "disposition role=sender settled")
			}
			r.Idle()
		})
	}
}

// A routed link from a router of Qpid Dispatch keeps its credit, though messages are larger than
// they seemed, and though the broker takes some of its credit back.
func TestDispatch_RoutedLinksKeepTheirCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{LinkRoutes: orders})
		broker := r.Broker("broker")
		p := dispatch(t, r)
		p.Write(Sending("s", 1, "orders"))
		channel, _ := attachAt(broker)
		p.Want("", "attach")
		broker.Write(On(channel, Flow(0, 0, 1000)))
		p.Want("", "flow handle=1 link-credit=1000")
		const size = 100 * 10_000
		for i := range 100 {
			f := Next(1)
			if i == 0 {
				f = Transfer(1, 0)
			}
			f.More = i < 99
			p.Write(With(f, make([]byte, size/100)))
			broker.WantAnything()
		}
		broker.Write(On(channel, Accept(0)), On(channel, Flow(0, 1, 1)))
		for _, f := range p.All("flow handle=1") {
			if mismatch(f, "link-credit=999") {
				t.Errorf("the credit does not stand: %s", f.Text)
			}
		}
	})
}
