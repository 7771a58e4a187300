package e2e

import (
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

// fallback receives from an address what nobody else takes, with this credit.
func fallback(r *bubble.Router, address string, credit uint32) *Peer {
	r.T.Helper()
	p := r.Connect("fallback")
	a := Receiving("fallback", 0, address)
	a.Source.Capabilities = []amqp.Symbol{"qd.fallback"}
	p.Attach(a)
	p.Write(Flow(0, 0, credit))
	return p
}

// A fallback destination gets what nobody else takes, wherever all of them are. Senders have
// credit as long as either is there, and nothing is lost or told released when the traffic
// changes from one to the other.
func TestFallback(t *testing.T) {
	slow.UnderRace(t)
	o := bubble.Options{Addresses: []config.Address{{Prefix: "q", Fallback: true}}}
	for i, from := range []string{"A", "E"} {
		for j, last := range []string{"A", "B", "E", "F"} {
			for k, to := range []string{"A", "B", "E", "F"} {
				for l, anonymous := range []bool{false, true} {
					t.Run(fmt.Sprint(from, to, last, anonymous), func(t *testing.T) {
						slow.Diagonal(t, 2, i, j, k, l)
						synctest.Test(t, func(t *testing.T) {
							n := edgeNetwork(t, o)
							f := fallback(n.at(last), "q", 100)
							n.Soon()
							out := n.at(from).Connect("out")
							target, text := "q", Text("m")
							if anonymous {
								target, text = "", encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "q", HasTo: true}, Body: "m"})
							}
							out.Attach(Sending("out", 0, target))
							out.Until("", "flow handle=0")
							sent := uint32(0)
							send := func() uint32 {
								out.Write(With(Transfer(0, sent), text))
								sent++
								n.Soon()
								return sent - 1
							}
							id := send()
							f.Until("nobody else is there", "transfer delivery-id=0")
							f.Write(Accept(0))
							n.Soon()
							out.Until("", fmt.Sprint("disposition first=", id, " settled state=accepted"))

							in := n.at(to).Receiver("in", "q", 1)
							n.Soon()
							id = send()
							f.WantIdle("somebody else is there")
							in.Until("", "transfer delivery-id=0")
							in.Write(Accept(0))
							n.Soon()
							out.Until("", fmt.Sprint("disposition first=", id, " settled state=accepted"))

							id = send() // for which there is no credit
							f.WantIdle("it waits")
							in.Write(Detach(0, true))
							n.Soon()
							f.Until("who was there has gone", "transfer delivery-id=1")
							f.Write(Accept(1))
							n.Soon()
							out.Until("", fmt.Sprint("disposition first=", id, " settled state=accepted"))
						})
					})
				}
			}
		}
	}
}

// What waits for a fallback destination goes back to the address when that is the only one
// that is left.
func TestFallback_Back(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", Fallback: true}}}, "A", "B").Line()
		f := fallback(m.Router("B"), "q", 1)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		for i := range uint32(3) { // of which one gets there
			for m.Router("A").Credit(0) == 0 {
				m.Soon()
			}
			out.Write(With(Settled(0, i), Text(fmt.Sprint(i))))
		}
		m.Soon()
		f.Until("", "transfer delivery-id=0")
		in := m.Router("A").Receiver("in", "q", 10)
		m.Soon()
		in.WantIdle("the others wait for the fallback")
		f.Write(Detach(0, true))
		m.Soon()
		for i := 1; i < 3; i++ {
			if got := in.Until("", "transfer settled=true").Payload; string(got) != string(Text(fmt.Sprint(i))) {
				t.Errorf("message %d is %q", i, got)
			}
		}
	})
}

// A queue that keeps what nobody takes gives it back when somebody is there again, and not
// to itself.
func TestFallback_Queue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			Addresses: []config.Address{{Prefix: "q", Fallback: true}},
			AutoLinks: []config.AutoLink{
				{Address: "q", ContainerID: "broker", Fallback: true}, {Address: "q", ContainerID: "broker", In: true, Fallback: true},
			},
		})
		p := broker(r)
		answer(p)
		p.Write(On(0, Flow(0, 0, 100)))
		r.Sender("out", "q").Write(With(Transfer(0, 0), Text("m")))
		f := p.Until("", "[0] transfer delivery-id=0")
		p.Write(On(0, Accept(0)))
		p.WantIdle("no credit: nobody is there")
		in := r.Receiver("in", "q", 10)
		p.Until("", "[1] flow handle=0 link-credit=10")
		p.Write(With(Transfer(0, 0), f.Payload).On(1))
		in.Until("", "transfer delivery-id=0")
		in.Write(Accept(0))
		p.Until("", "[1] disposition first=0 settled state=accepted")
		in.Write(Detach(0, true))
		p.Until("nobody again", "[1] flow handle=0 link-credit=9 drain")
		p.Write(With(Transfer(0, 1), f.Payload).On(1)) // which was under way
		p.Until("it stays in the queue", "[1] disposition first=1 settled state=released")
		p.WantIdle("")
	})
}

// Receivers of both kinds come and go, at all routers of a mesh, while messages flow. Each
// message that was sent settled arrives once, and each other one once or is told released.
func TestFallback_Changes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", Fallback: true}}}, "A", "B", "C").Line()
		base := fallback(m.Router("B"), "q", 1_000_000)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		got := make(map[string]int)
		take := func(p *Peer) {
			for _, f := range p.All("transfer") {
				got[string(f.Payload)]++
				var tr frames.Transfer
				if f.Decode(&tr); !tr.Settled {
					p.Write(Accept(uint32(tr.DeliveryID)))
				}
			}
		}
		sent := uint32(0)
		send := func(n int) {
			for range n {
				if m.Router("A").Credit(0) == 0 {
					return
				}
				tr := Settled(0, sent)
				if sent%2 == 1 {
					tr = Transfer(0, sent)
				}
				out.Write(With(tr, Text(fmt.Sprint(sent))))
				sent++
			}
		}
		for round := range 30 {
			send(20)
			at := m.Router([]string{"A", "B", "C"}[round%3])
			p := at.Connect("in")
			a := Receiving("in", 0, "q")
			if round%4 == 3 {
				a.Source.Capabilities = []amqp.Symbol{"qd.fallback"}
			}
			p.Attach(a)
			p.Write(Flow(0, 0, uint32(round*3%20)))
			send(20)
			if round%2 == 0 {
				m.Soon()
			}
			send(20)
			take(p)
			take(base)
			m.Soon()
			take(p) // so that what is settled does not get lost with the link
			p.Write(Detach(0, true))
			send(20)
			take(p)
		}
		for range 5 {
			m.Soon()
			take(base)
		}
		released := len(out.All("disposition ~released"))
		if sent < 1000 {
			t.Errorf("only %d messages were sent", sent)
		}
		lost, twice := 0, 0
		for i := range sent {
			switch n := got[string(Text(fmt.Sprint(i)))]; {
			case n == 0:
				lost++
			case n > 1:
				twice++
			}
		}
		t.Logf("%d sent, %d not received, %d dispositions released", sent, lost, released)
		if lost > 0 || twice > 0 {
			t.Errorf("of %d messages %d did not arrive, and %d did twice", sent, lost, twice)
		}
	})
}

// A message that is not complete may have to go to the fallback destination, too. What comes of it
// from then on counts there, and if it is aborted, it waits there no more.
func TestFallback_Incomplete(t *testing.T) {
	for _, aborted := range []bool{false, true} {
		t.Run(fmt.Sprint("aborted=", aborted), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{
					Addresses: []config.Address{{Prefix: "q", Fallback: true}}, Limits: config.Limits{UnboundBytes: 10},
				})
				f := fallback(r, "q", 0)
				in := r.Dial()
				in.Handshake(Open("in"))
				closed := Begin()
				closed.IncomingWindow = 0
				in.BeginSession(0, closed)
				in.Attach(Receiving("in", 0, "q"))
				in.Write(Flow(0, 0, 1))
				out := r.Sender("out", "q")
				m := Text("a message in three frames")
				out.Write(With(More(Transfer(0, 0)), m[:15]))
				in.WantIdle("the window of its session is closed")
				in.Drop()
				if aborted {
					out.Write(Abort(0))
					synctest.Wait()
					r.Idle()
					return
				}
				out.Write(With(More(Next(0)), m[15:20]))
				synctest.Wait()
				if v := r.Address("q").View(); v.Waiting != 0 || v.WaitingBytes != 0 {
					t.Errorf("%+v", v)
				}
				out.Write(With(Next(0), m[20:]))
				f.Write(Flow(0, 0, 1))
				if _, got, _ := f.Message("it waits there"); string(got) != string(m) {
					t.Errorf("got %q", got)
				}
				f.Write(Accept(0))
				out.Until("", "disposition first=0 settled state=accepted")
			})
		})
	}
}
