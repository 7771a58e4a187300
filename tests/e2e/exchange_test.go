package e2e

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// topics is an exchange with bindings.
var topics = bubble.Options{
	Exchanges: []config.Exchange{{Name: "x", Address: "topic", Alternate: "rest"}},
	Bindings: []config.Binding{
		{Exchange: "x", Key: "a.*", NextHop: "one"}, {Exchange: "x", Key: "a.b", NextHop: "one"}, {Exchange: "x", Key: "#.b", NextHop: "two"},
		{Exchange: "x", Key: "#", NextHop: "nobody"},
	},
}

func about(t *testing.T, subject string, body string) []byte {
	return encoded(t, &messaging.Message{Properties: &messaging.Properties{Subject: subject}, Body: body})
}

// Each address that a binding takes a message for gets it once, wherever its receivers are.
// What no binding takes goes to the alternate address.
func TestExchange(t *testing.T) {
	for _, from := range []string{"A", "B", "E", "F"} {
		for _, to := range []string{"A", "B", "E", "F"} {
			t.Run(from+to, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := &network{Mesh: bubble.NewMesh(t, bubble.Options{}, "B")}
					a := n.Add(topics, "A")
					n.Mesh.Join("B", "A", 1)
					n.Settle()
					n.e, n.f = n.AddEdge(bubble.Options{}, "E"), n.AddEdge(bubble.Options{}, "F")
					n.e.Join(a)
					n.f.Join(n.Router("B"))
					one, two := n.at(to).Receiver("one", "one", 10), n.at("A").Receiver("two", "two", 10)
					rest := n.at(to).Receiver("rest", "rest", 10)
					n.Soon()
					out := n.at(from).Connect("out")
					out.Attach(Sending("out", 0, "topic"))
					n.Soon()
					for i, c := range []struct {
						subject string
						to      []*Peer
					}{{"a.b", []*Peer{one, two}}, {"a.c", []*Peer{one}}, {"b", []*Peer{two}}, {"c", []*Peer{rest}}, {"", []*Peer{rest}}} {
						out.WantAnything()
						m := about(t, c.subject, fmt.Sprint(i))
						out.Write(With(Transfer(0, uint32(i)), m))
						n.Soon()
						out.Until("", fmt.Sprintf("disposition first=%d settled state=accepted", i))
						for _, p := range c.to {
							if f := p.Want(c.subject, "transfer settled=true"); !bytes.Equal(f.Payload, m) {
								t.Errorf("got %q", f.Payload)
							}
						}
						for _, p := range []*Peer{one, two, rest} {
							p.WantIdle(c.subject)
						}
					}
				})
			})
		}
	}
}

// A receiver of one of the addresses that takes nothing stops the sender in the end, as one of
// a multicast address does. So what the exchange holds is bounded.
func TestExchange_Credit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topics)
		one, two := r.Receiver("one", "one", 100_000), r.Receiver("two", "two", 0)
		out := r.Connect("out")
		out.Attach(Sending("out", 0, "topic"))
		sent := uint32(0)
		for r.Credit(0) > 0 {
			for range r.Credit(0) {
				out.Write(With(Settled(0, sent), about(t, "a.b", "m")))
				sent++
			}
			if synctest.Wait(); sent > 1000 {
				t.Fatal("there is no end to it")
			}
		}
		if n := uint32(len(one.All("transfer"))); n != sent {
			t.Errorf("%d of %d messages at the receiver that takes them", n, sent)
		}
		two.Write(Flow(0, 0, 100_000))
		if n := uint32(len(two.All("transfer"))); n != sent {
			t.Errorf("%d of %d messages at the other one", n, sent)
		}
		if r.Credit(0) == 0 {
			t.Error("no credit")
		}
		out.WantAnything()
	})
}

// A receiver of the exchange's own address that takes nothing stops the senders. When it has gone,
// bindings take what comes, and they go on.
func TestExchange_OwnReceiverLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topics
		o.Addresses = []config.Address{{WaitingHighCount: 5, WaitingLowCount: 2}}
		r := bubble.New(t, o)
		r.Receiver("one", "one", 100_000)
		own := r.Receiver("own", "topic", 0)
		out := r.Connect("out")
		out.Attach(Sending("out", 0, "topic"))
		sent := uint32(0)
		for ; r.Credit(0) > 0; sent++ {
			if out.Write(With(Settled(0, sent), about(t, "a.b", "m"))); sent > 1000 {
				t.Fatal("there is no end to it")
			}
			synctest.Wait()
		}
		own.Write(Detach(0, true))
		own.Want("", "detach")
		if r.Credit(0) == 0 {
			t.Error("no credit")
		}
		out.WantAnything()
	})
}

// A message that is still arriving when it is forwarded arrives complete everywhere.
func TestExchange_Stream(t *testing.T) {
	bubble.StreamAll(t)
	for _, aborted := range []bool{false, true} {
		t.Run(fmt.Sprint(aborted), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, topics)
				one, two := r.Receiver("one", "one", 10), r.Receiver("two", "two", 10)
				out := r.Connect("out")
				out.Attach(Sending("out", 0, "topic"))
				text := about(t, "a.b", strings.Repeat("0123456789", 50_000))
				got := map[*Peer][]byte{}
				take := func() {
					for _, p := range []*Peer{one, two} {
						for _, f := range p.All("transfer") {
							got[p] = append(got[p], f.Payload...)
						}
					}
				}
				for at, first := 0, true; at < len(text); first = false {
					n := min(8<<10, len(text)-at)
					tr := Next(0)
					if first {
						tr = Transfer(0, 0)
					}
					if tr.More = at+n < len(text); aborted && !tr.More {
						out.Write(Abort(0))
					} else {
						out.Write(With(tr, text[at:at+n]))
					}
					if at += n; at == 400_000/(8<<10)*(8<<10) && len(got[one]) == 0 {
						t.Error("nothing has come yet")
					}
					take()
				}
				take()
				for _, p := range []*Peer{one, two} {
					if !aborted && !bytes.Equal(got[p], text) {
						t.Errorf("%d of %d bytes", len(got[p]), len(text))
					}
				}
				out.WantAnything()
				one.Write(Detach(0, true))
			})
		})
	}
}

// Exchanges may be bound to each other, also in circles: a message gets to each address once.
func TestExchange_Circles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const exchanges = 12
		o := bubble.Options{Exchanges: []config.Exchange{{Name: "lost", Address: "lost", Alternate: "found"}, {Name: "found", Address: "found", Alternate: "lost"}}}
		for i := range exchanges {
			name := fmt.Sprint("x", i)
			o.Exchanges = append(o.Exchanges, config.Exchange{Name: name, Address: name})
			o.Bindings = append(o.Bindings, config.Binding{Exchange: name, Key: "#", NextHop: "all"})
			for j := range exchanges {
				o.Bindings = append(o.Bindings, config.Binding{Exchange: name, Key: "#", NextHop: fmt.Sprint("x", j)})
			}
		}
		r := bubble.New(t, o)
		all, last := r.Receiver("all", "all", 100), r.Receiver("last", fmt.Sprint("x", exchanges-1), 100)
		out := r.Connect("out")
		out.Attach(Sending("out", 0, "x0"))
		out.Write(Sending("lost", 1, "lost"))
		out.WantAnything()
		for i := range uint32(3) {
			out.Write(With(Transfer(0, i), about(t, "a", "m")))
			out.Until("", "disposition settled state=accepted")
			all.Want("a leaf of all exchanges", "transfer")
			all.WantIdle("once")
			last.Want("an exchange that has receivers itself", "transfer")
			last.WantIdle("once")
		}
		out.Write(With(Transfer(1, 3), about(t, "a", "m")))
		out.Until("nobody takes what each leaves to the other", "disposition first=3 settled")
	})
}

// What a binding takes is sent in frames that its receiver takes.
func TestExchange_SmallFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topics)
		in := r.Dial()
		open := Open("in")
		open.MaxFrameSize = 512
		in.Handshake(open)
		in.BeginSession(0, Begin())
		in.Attach(Receiving("in", 0, "one"))
		in.Write(Flow(0, 0, 10))
		out := r.Sender("out", "topic")
		m := about(t, "a.c", strings.Repeat("long ", 600))
		out.Write(With(Transfer(0, 0), m))
		for got := 0; got < len(m); {
			f := in.Want("", "transfer settled=true")
			if len(f.Raw) > 512 {
				t.Fatalf("a frame of %d bytes", len(f.Raw))
			}
			got += len(f.Payload)
		}
		out.Until("", "disposition first=0 settled state=accepted")
	})
}
