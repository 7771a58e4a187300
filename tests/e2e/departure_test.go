package e2e

import (
	"bytes"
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

func openAs(t *testing.T, container, product string) *frames.Open {
	open := Open(container)
	var err error
	if open.Properties, err = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("version"), Value: "2"}, {Key: amqp.Symbol("product"), Value: product}}); err != nil {
		t.Fatal(err)
	}
	return open
}

// pausing configures a router whose senders hear of it when their receiver leaves.
func pausing() bubble.Options {
	return bubble.Options{Addresses: []config.Address{{WithoutReceiver: "pause"}}}
}

// wantRedelivered checks that the first message of out, which is for the address q, waits for a new receiver.
func wantRedelivered(r *bubble.Router, out *Peer) {
	r.T.Helper()
	wantFrames(out, "disposition", 0)
	next := r.Receiver("next", "q", 0)
	next.Write(Flow(0, 0, 1))
	next.Until("", "transfer delivery-id=0")
	next.Write(Accept(0))
	out.Until("", "disposition first=0 settled state=accepted")
}

// A receiver gets three messages and leaves.
func TestDeparture_Outcomes(t *testing.T) {
	const accepted, released, failed, rejected = messaging.StateAccepted, messaging.StateReleased, messaging.StateModified, messaging.StateRejected
	detach, accept := Detach(0, true), Accept(0)
	for name, c := range map[string]struct {
		product string
		outcome messaging.DeliveryState // its default
		leaves  []any                   // nil for a lost connection
		want    [3]messaging.StateKind
	}{
		"detach":           {leaves: []any{accept, detach}, want: [3]messaging.StateKind{accepted, released, released}},
		"end":              {leaves: []any{accept, &frames.End{}}, want: [3]messaging.StateKind{accepted, released, released}},
		"close":            {leaves: []any{accept, &frames.Close{}}, want: [3]messaging.StateKind{accepted, released, released}},
		"lost":             {want: [3]messaging.StateKind{failed, failed, failed}},
		"error":            {leaves: []any{accept, &frames.End{Error: amqp.Errorf(amqp.CondInternalError, "broken")}}, want: [3]messaging.StateKind{accepted, failed, failed}},
		"never settles":    {leaves: []any{detach}, want: [3]messaging.StateKind{failed, released, released}},
		"Qpid JMS":         {product: "QpidJMS", outcome: messaging.Modified(true, false, nil), leaves: []any{detach}, want: [3]messaging.StateKind{released, released, released}},
		"default rejected": {outcome: messaging.Rejected(nil), leaves: []any{accept, detach}, want: [3]messaging.StateKind{accepted, rejected, rejected}},
		"default accepted": {outcome: messaging.Accepted, leaves: []any{accept, detach}, want: [3]messaging.StateKind{accepted, failed, failed}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, pausing())
				in := r.Dial()
				in.Handshake(openAs(t, "in", c.product))
				in.BeginSession(0, Begin())
				a := Receiving("in", 0, "q")
				if c.outcome.Kind != messaging.StateNone {
					a.Source.DefaultOutcome = messaging.AppendDeliveryState(nil, c.outcome)
				}
				in.Attach(a)
				in.Write(Flow(0, 0, 10))
				out := r.Sender("out", "q")
				out.Write(With(Transfer(0, 0), Text("m")), With(Transfer(0, 1), Text("m")), With(Transfer(0, 2), Text("m")))
				in.Until("", "transfer delivery-id=2")
				if c.leaves == nil {
					in.Drop()
				} else {
					in.Write(c.leaves...)
				}
				synctest.Wait()
				var got [3]messaging.StateKind
				for _, f := range out.All("disposition") {
					var d frames.Disposition
					f.Decode(&d)
					for id := d.First; id <= max(d.First, d.Last); id++ {
						got[id] = d.State.Kind
					}
				}
				if got != c.want {
					t.Errorf("the sender hears %v, want %v", got, c.want)
				}
			})
		})
	}
}

// Qpid JMS releases its prefetch before the detach if the application has a message to acknowledge.
func TestDeparture_ReleasedPrefetch(t *testing.T) {
	for name, c := range map[string]struct {
		product string
		credit  uint32
		kept    bool
	}{
		"stopped":      {"QpidJMS", 3, true},
		"receiving":    {"QpidJMS", 10, false},
		"other client": {"", 3, false},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{})
			in := r.Dial()
			in.Handshake(openAs(t, "in", c.product))
			in.BeginSession(0, Begin())
			a := Receiving("in", 0, "q")
			a.Source.Capabilities = []amqp.Symbol{"queue"}
			in.Attach(a)
			in.Write(Flow(0, 0, c.credit))
			out := r.Sender("out", "q")
			out.Write(With(Transfer(0, 0), Text("first")), With(Transfer(0, 1), Text("second")), With(Transfer(0, 2), Text("third")))
			in.Until("", "transfer delivery-id=2")
			in.Write(Settle(1, messaging.Released), Settle(2, messaging.Released))
			synctest.Wait()
			if heard := len(out.All("disposition")) > 0; heard == c.kept {
				t.Fatalf("the sender hears of the release: %v", heard)
			}
			if !c.kept {
				return
			}
			in.Write(Accept(0), Detach(0, true))
			in.Until("", "detach")
			next := r.Connect("next")
			next.Attach(Receiving("next", 0, "q"))
			next.Write(Flow(0, 0, 10))
			for _, want := range []string{"second", "third"} {
				if f := next.Until("the next poll gets the prefetch", "transfer"); !bytes.Contains(f.Payload, []byte(want)) {
					t.Errorf("got %q, want %q", f.Payload, want)
				}
			}
		}))
	}
}

func TestAutoLink_AsksArtemisForAQueue(t *testing.T) {
	const artemis = "apache-activemq-artemis"
	for name, c := range map[string]struct {
		product      string
		link         config.AutoLink
		probes       bool
		multicast    bool
		capabilities int
	}{
		"out":               {product: artemis, probes: true, capabilities: 1},
		"in":                {product: artemis, link: config.AutoLink{In: true}, probes: true, capabilities: 1},
		"multicast address": {product: artemis, probes: true, multicast: true},
		"qualified name":    {product: artemis, link: config.AutoLink{In: true, ExternalAddress: "news::audit"}},
		"configured":        {product: artemis, link: config.AutoLink{Capabilities: "topic"}, capabilities: 1},
		"other broker":      {product: "RabbitMQ"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.link.Address, c.link.ContainerID = "q", "broker"
				r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{c.link}})
				p := r.Accept(config.Connector{Role: config.RoleRouteContainer})
				login(p)
				p.Write(openAs(t, "broker", c.product))
				var a frames.Attach
				if c.probes {
					f := p.Until("the probe", "attach role=receiver")
					if f.Decode(&a); len(a.Source.Capabilities) != 1 || a.Source.Capabilities[0] != "queue" {
						t.Fatalf("the probe is %s", f.Text)
					}
					b := Begin()
					b.HasRemoteChannel, b.RemoteChannel = true, f.Channel
					if a.Role, a.HasInitialDeliveryCount = amqp.RoleSender, true; c.multicast {
						a.Source = nil
						p.Write(b, &a, &frames.Detach{Closed: true, Error: amqp.Errorf(amqp.CondIllegalState, "not configured for queue support")})
					} else {
						p.Write(b, &a)
					}
				}
				attaches := answer(p)
				if len(attaches) != 1 {
					t.Fatalf("got %d attaches, want 1", len(attaches))
				}
				a = frames.Attach{}
				attaches[0].Decode(&a)
				got := append(a.Source.Capabilities, a.Target.Target.Capabilities...)
				if len(got) != c.capabilities || c.probes && len(got) == 1 && got[0] != "queue" {
					t.Errorf("the auto-link is %s", attaches[0].Text)
				}
				if l := r.AutoLinks()[0]; l.Oper != "active" || l.LastError != "" {
					t.Errorf("the auto-link is %s, with the error %q", l.Oper, l.LastError)
				}
			})
		})
	}
}

// Artemis would assign the message to the drained link, where no other consumer gets it.
func TestAutoLink_ReturnsNothingToArtemisDuringADrain(t *testing.T) {
	for product, waits := range map[string]bool{"apache-activemq-artemis": true, "other": false} {
		t.Run(product, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				link := config.AutoLink{Address: "q", ContainerID: "broker", In: true, Capabilities: "queue"}
				r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{link}})
				p := r.Accept(config.Connector{Role: config.RoleRouteContainer})
				login(p)
				p.Write(openAs(t, "broker", product))
				channel := answer(p)[0].Channel
				in := r.Receiver("in", "q", 10)
				p.Until("the receiver's credit", "flow link-credit=10")
				m := With(Transfer(0, 0), Text("m"))
				m.Channel = channel
				p.Write(m)
				in.Message("from the broker")
				in.Drop()
				synctest.Wait()
				if early := p.All("disposition"); (len(early) == 0) != waits {
					t.Fatalf("before the answer to the drain:\n%s", p.Trace())
				}
				if p.Write(On(channel, Drain(Flow(0, 10, 0)))); waits {
					p.Until("after the answer", "disposition first=0 settled")
				}
			})
		})
	}
}

func TestTemporaryQueue_AcceptsForAJMSConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, a := jmsClient(r, "requester"), Receiving("replies", 0, "")
		a.Source.Dynamic, a.Source.Capabilities = true, []amqp.Symbol{"temporary-queue"}
		in.Write(a, Flow(0, 0, 10))
		var reply frames.Attach
		in.Until("", "attach").Decode(&reply)
		out := r.Sender("out", reply.Source.Address)
		out.Write(With(Transfer(0, 0), Text("m")))
		out.Until("the requester may be blocked in its own send", "disposition first=0 settled state=accepted")
		in.Drop()
		out.Drop()
		synctest.Wait()
		if n := droppedAt(r); n != 1 {
			t.Errorf("%d messages count as lost, want 1", n)
		}
	})
}
