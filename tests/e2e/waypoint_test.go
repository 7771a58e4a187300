package e2e

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// echoes has a broker pass on each message that a link brings, over the link behind it.
func echoes(p *Peer, sent map[uint16]uint32) {
	p.T.Helper()
	for _, f := range p.All("transfer") {
		var t frames.Transfer
		f.Decode(&t)
		back := f.Channel + 1
		p.Write(On(f.Channel, Accept(uint32(t.DeliveryID))), With(Transfer(0, sent[back]), append(f.Payload[:len(f.Payload):len(f.Payload)], Text("+")...)).On(back))
		sent[back]++
	}
	synctest.Wait()
}

// Messages pass through the queue of a broker, wherever that is, and whoever sends and
// receives: nobody gets them before.
func TestWaypoint(t *testing.T) {
	o := bubble.Options{
		Addresses: []config.Address{{Prefix: "q", EgressPhase: 1}},
		AutoLinks: []config.AutoLink{
			{Address: "q", ContainerID: "broker"},
			{Address: "q", ContainerID: "broker", In: true, Phase: 1},
		},
	}
	for i, at := range []string{"A", "B", "E", "F"} {
		for j, from := range []string{"A", "E", "F"} {
			for k, to := range []string{"A", "E", "F"} {
				t.Run(fmt.Sprint(from, at, to), func(t *testing.T) {
					slow.Diagonal(t, 3, i, j, k)
					synctest.Test(t, func(t *testing.T) {
						n := edgeNetwork(t, o)
						in := n.at(to).Receiver("in", "q", 10)
						n.Soon()
						out := n.at(from).Connect("out")
						out.Attach(Sending("out", 0, "q"))
						out.WantIdle("the queue is not there yet")
						p := broker(n.at(at))
						answer(p)
						p.Write(On(0, Flow(0, 0, 100)))
						n.Soon()
						out.Until("", "flow handle=0 link-credit=250")
						out.Write(With(Transfer(0, 0), Text("m")))
						n.Soon()
						out.WantAnything()
						in.WantIdle("the message is for the queue")
						echoes(p, map[uint16]uint32{})
						n.Soon()
						if f := in.Until("", "transfer delivery-id=0"); string(f.Payload) != string(Text("m"))+string(Text("+")) {
							t.Errorf("got %q", f.Payload)
						}
						in.Write(Accept(0))
						n.Soon()
						p.Until("", "[1] disposition first=0 settled state=accepted")
						in.WantIdle("one message")
					})
				})
			}
		}
	}
}

// A router between two others passes the phase on, too.
func TestWaypoint_BehindAnotherRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{
			Addresses: []config.Address{{Prefix: "q", EgressPhase: 1}},
			AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "broker", In: true, Phase: 1}},
		}, "A", "B", "C").Line()
		m.Settle()
		p := broker(m.Router("C"))
		answer(p)
		p.Write(On(0, Flow(0, 0, 100)))
		m.Soon()
		in, out := m.Router("A").Receiver("in", "q", 10), m.Router("A").Sender("out", "q")
		m.Soon()
		out.Write(With(Transfer(0, 0), Text("m")))
		m.Soon()
		echoes(p, map[uint16]uint32{})
		m.Soon()
		in.Until("from the queue", "transfer delivery-id=0")
		in.Write(Accept(0))
		m.Soon()
		p.Until("", "[1] disposition first=0 settled state=accepted")
	})
}

// A chain has several waypoints, each in a phase of its own, here of brokers at different
// routers. Containers can also say by themselves where they stand.
func TestWaypoint_Chain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{
			Addresses: []config.Address{{Prefix: "q", IngressPhase: 2, EgressPhase: 5}},
			AutoLinks: []config.AutoLink{
				{Address: "q", ContainerID: "broker", Phase: 2},
				{Address: "q", ContainerID: "broker", In: true, Phase: 3},
			},
		})
		first := broker(n.at("E"))
		answer(first)
		first.Write(On(0, Flow(0, 0, 100)))
		// A waypoint takes from the phase before the one that it gives to.
		second := n.at("B").Connect("second")
		from, to := Receiving("from", 0, "q"), Sending("to", 1, "q")
		from.Source.Capabilities = []amqp.Symbol{"qd.waypoint.4"}
		to.Target.Target.Capabilities = []amqp.Symbol{"qd.waypoint.4"}
		second.Attach(from)
		second.Attach(to)
		third := n.at("F").Connect("third")
		from, to = Receiving("from", 0, "q"), Sending("to", 1, "q")
		from.Source.Capabilities = []amqp.Symbol{"other", "qd.waypoint.5"}
		to.Target.Target.Capabilities = []amqp.Symbol{"qd.waypoint.5"}
		third.Attach(from)
		third.Attach(to)
		for _, p := range []*Peer{second, third} {
			p.Write(Flow(0, 0, 10))
		}
		in := n.at("A").Receiver("in", "q", 10)
		n.Soon()

		// Targeted, and with the address in the message.
		out := n.at("F").Sender("out", "q")
		out.Attach(Sending("anonymous", 1, ""))
		text := Text("m")
		for i, m := range [][]byte{text, encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "q", HasTo: true}, Body: "m"})} {
			id := uint32(i)
			out.Write(With(Transfer(id, id), m))
			n.Soon()
			echoes(first, map[uint16]uint32{1: id})
			for _, p := range []*Peer{second, third} {
				n.Soon()
				f := p.Until("", fmt.Sprint("transfer delivery-id=", i))
				p.Write(Accept(id), With(Transfer(1, id), f.Payload))
			}
			n.Soon()
			if f := in.Until("", fmt.Sprint("transfer delivery-id=", i)); !bytes.HasSuffix(f.Payload, Text("+")) || !bytes.HasPrefix(f.Payload, m) {
				t.Errorf("got %q", f.Payload)
			}
			in.Write(Accept(id))
		}
		n.Soon()
	})
}

// A broker may keep what routers have put into a message. Where it gives the message to is
// said by the link.
func TestWaypoint_KeepsAnnotations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{
			Limits:    config.Limits{StripAnnotations: config.StripNone},
			Addresses: []config.Address{{Prefix: "q", EgressPhase: 1}},
			AutoLinks: []config.AutoLink{
				{Address: "q", ContainerID: "broker"}, {Address: "q", ContainerID: "broker", In: true, Phase: 1},
			},
		}, "A", "B").Line()
		p := broker(m.Router("A"))
		answer(p)
		p.Write(On(0, Flow(0, 0, 100)))
		in := m.Router("B").Receiver("in", "q", 10)
		m.Soon()
		m.Router("B").Sender("out", "q").Write(With(Transfer(0, 0), Text("m")))
		m.Soon()
		f := p.Until("", "[0] transfer")
		if !bytes.Contains(f.Payload, []byte("x-opt-qd.to")) {
			t.Errorf("got %q", f.Payload)
		}
		p.Write(On(0, Accept(0)), With(Transfer(0, 0), f.Payload).On(1))
		m.Soon()
		in.Until("", "transfer delivery-id=0")
		in.Write(Accept(0))
		m.Soon()
		p.Until("", "[1] disposition first=0 settled state=accepted")
	})
}
