package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// anonymousSender is a client that sends numbered, pre-settled messages on an anonymous link.
type anonymousSender struct {
	*Peer
	sent uint32
}

func newAnonymousSender(r *bubble.Router) *anonymousSender {
	p := r.Connect("anonymous")
	p.Attach(Sending("out", 0, ""))
	return &anonymousSender{Peer: p}
}

func (s *anonymousSender) message(to string) []byte {
	return encoded(s.T.(*testing.T), &messaging.Message{Properties: &messaging.Properties{To: to, Subject: "s"}, Body: fmt.Sprint(s.sent)})
}

func (s *anonymousSender) send(to string) {
	s.Write(With(Settled(0, s.sent), s.message(to)))
	s.sent++
}

// bodies returns those of the messages that have arrived.
func bodies(p *Peer) (list []string) {
	for _, f := range p.All("transfer") {
		list = append(list, fmt.Sprint(orPanic(messaging.DecodeMessage(f.Payload)).Body))
	}
	return list
}

// A message that is sent while an idle address changes by itself waits for the auto-link to return.
func TestReconfigure_MessageMeetsChange(t *testing.T) {
	rules := map[string]config.Address{
		"balanced":  {Prefix: "q", Distribution: config.Balanced},
		"closest":   {Prefix: "q", Distribution: config.Closest},
		"multicast": {Prefix: "q", Distribution: config.Multicast},
	}
	for _, c := range []struct{ from, to, before, after, sender string }{
		{"A", "B", "balanced", "closest", "target"},
		{"A", "B", "balanced", "closest", "anonymous"},
		{"A", "B", "balanced", "closest", "exchange"},
		{"A", "B", "balanced", "multicast", "target"},
		{"A", "B", "balanced", "multicast", "anonymous"},
		{"A", "B", "multicast", "balanced", "target"},
		{"A", "B", "multicast", "balanced", "anonymous"},
		{"B", "B", "balanced", "closest", "anonymous"},
		{"F", "B", "balanced", "closest", "anonymous"},
		{"A", "F", "balanced", "closest", "target"},
		{"A", "F", "balanced", "multicast", "anonymous"},
		{"B", "F", "balanced", "closest", "target"},
	} {
		for _, delay := range []time.Duration{time.Millisecond, 1500 * time.Millisecond} {
			t.Run(fmt.Sprint(c, delay), bubbles(func(t *testing.T) {
				o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}}
				if c.sender == "exchange" {
					o.Exchanges, o.Bindings = []config.Exchange{{Name: "x", Address: "x"}}, []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}}
				}
				m := newChangingMesh(t, o, rules[c.before])
				queue := broker(m.at(c.to))
				serve := func() (attaches int) {
					for _, f := range answer(queue) {
						queue.Write(On(f.Channel, Flow(0, 0, 100)))
						attaches++
					}
					m.Soon()
					return attaches
				}
				serve()
				wait(3)
				out, to := &anonymousSender{}, "q"
				if c.sender == "target" {
					out.Peer = m.at(c.from).Sender("out", "q")
				} else {
					out = newAnonymousSender(m.at(c.from))
				}
				if c.sender == "exchange" {
					to = "x"
				}
				for _, id := range changingRouters {
					m.at(id).ReloadWith(rules[c.after])
				}
				time.Sleep(delay)
				for range 3 {
					out.send(to)
				}
				m.Soon()
				if n := serve(); n != 1 {
					t.Fatalf("the auto-link is attached %d times", n)
				}
				out.send(to)
				m.Soon()
				got := bodies(queue)
				if c.sender == "exchange" { // every router has one
					slices.Sort(got)
					got = slices.Compact(got)
				}
				if !slices.Equal(got, []string{"0", "1", "2", "3"}) {
					t.Errorf("the broker got the messages %v", got)
				}
			}))
		}
	}
}

// The same holds for messages that are on a long link when the address changes.
func TestReconfigure_MessageCrossesChange(t *testing.T) {
	for _, mode := range []string{"interior", "edge"} {
		for _, after := range []config.Distribution{config.Closest, config.Multicast} {
			t.Run(fmt.Sprint(mode, "/", after), bubbles(func(t *testing.T) {
				o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}}
				m := bubble.NewMesh(t, o, "A")
				m.SetRTT(200 * time.Millisecond)
				var far *bubble.Router
				if mode == "edge" {
					far = m.AddEdge(o, "B")
					far.Join(m.Router("A"))
				} else {
					far = m.Add(o, "B")
					m.Join("A", "B", 1)
				}
				m.Settle()
				m.SetRTT(0)
				queue := broker(far)
				queue.Write(On(answer(queue)[0].Channel, Flow(0, 0, 100)))
				wait(3)
				out := &anonymousSender{Peer: m.Router("A").Sender("out", "q")}
				for range 3 {
					out.send("q")
				}
				time.Sleep(50 * time.Millisecond)
				far.ReloadWith(config.Address{Prefix: "q", Distribution: after})
				wait(1)
				queue.Write(On(answer(queue)[0].Channel, Flow(0, 0, 100)))
				wait(2)
				out.send("q")
				wait(2)
				if got := bodies(queue); !slices.Equal(got, []string{"0", "1", "2", "3"}) {
					t.Errorf("the broker got the messages %v", got)
				}
			}))
		}
	}
}

// The interior router keeps no multicast that it sends down, so an edge router must not drop that link unasked.
func TestReconfigure_EdgeWithMulticastWaits(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}}, config.Address{Prefix: "q", Distribution: config.Multicast})
		answer(broker(m.at("F")))
		m.Soon()
		m.reload()
		wait(3)
		wantProblems(t, "the command has not run", m.at("F"), "wrong-distribution q")
	})(t)
}

// If the auto-link does not return, the messages get an outcome.
func TestReconfigure_AutoLinkDoesNotReturn(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}})
		answer(broker(m.at("B")))
		wait(3)
		out := newAnonymousSender(m.at("A"))
		m.reload(config.Address{Prefix: "q", Distribution: config.Closest})
		// Any other message of an anonymous sender would also be held for the next receiver.
		request := &messaging.Message{Properties: &messaging.Properties{To: "q", ReplyTo: "replies"}, Body: "0"}
		out.Write(With(Transfer(0, 0), encoded(t, request)))
		wait(12)
		out.Until("nobody receives", "disposition first=0 settled state=released")
	})(t)
}

// Another router brings one sender's large and small messages on different links. They keep their order in a pause.
func TestReconfigure_PostponedKeepTheirOrder(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := bubble.Options{Limits: config.Limits{SessionBytes: 4 << 20, LinkBytes: 4 << 20}}
		m := bubble.NewMesh(t, o, "A", "B").Line()
		n := &filterNet{m, t, m.Router("A"), m.Router("B")}
		in := logNumbers(n.session(n.last), "q", rawclient.ReceiverOptions{Credit: 100})
		n.Soon()
		out := n.sender("q")
		changes := n.last.Inside().Shared.Table.Changes()
		changes.Pause("q")
		changes.PauseRouters("q")
		for i, size := range []int{100, 200_000, 100, 100, 200_000, 100} {
			n.check(out.Send(rawclient.Numbered(nil, size, uint64(i)), false))
			n.Soon()
		}
		in.want(t, "the receiver, in the pause")
		changes.Resume("q")
		n.Soon()
		in.want(t, "the receiver", 0, 1, 2, 3, 4, 5)
	})(t)
}

// During the command, the messages of anonymous senders wait for the receivers, and others go on.
func TestReconfigure_CommandPostponesAnonymous(t *testing.T) {
	for _, from := range []string{"A", "B", "E", "F"} {
		for _, to := range []config.Distribution{config.Multicast, config.Topic} {
			t.Run(fmt.Sprint(from, "/", to), bubbles(func(t *testing.T) {
				m := newChangingMesh(t, bubble.Options{})
				in, other := m.at("F").Receiver("in", "q", 0), m.at("F").Receiver("other", "other", 10)
				out, leaver, aborter := newAnonymousSender(m.at(from)), newAnonymousSender(m.at(from)), newAnonymousSender(m.at(from))
				m.Soon()
				m.reload(config.Address{Prefix: "q", Distribution: to})
				names := m.listed("pending")
				m.step("stop", names...)
				out.send("q")
				m.drain(names) // which a message for the receiver without credit would prevent
				m.step("switch", names...)
				out.send("q")
				out.send("other")
				leaver.send("q")
				leaver.Goodbye()
				half := Settled(0, 0)
				half.More = true
				aborter.Write(With(half, aborter.message("q")))
				for range 12 {
					aborter.Write(With(half, []byte(strings.Repeat("x", 15_000))))
				}
				m.Soon()
				aborter.Drop()
				if got := bodies(other); !slices.Equal(got, []string{"2"}) {
					t.Errorf("another address got the messages %v", got)
				}
				in = receiveAgain(m.at("F"), in, "q")
				wait(2)
				m.step("resume", names...)
				out.send("q")
				m.Soon()
				if got := bodies(in); !slices.Equal(got, []string{"0", "1", "0", "3"}) {
					t.Errorf("the receiver got the messages %v", got)
				}
				m.wantRules()
			}))
		}
	}
}
