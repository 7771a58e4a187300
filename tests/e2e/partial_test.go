package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// §2.6.14: the messages of a link are not interleaved. So a small message is complete
// before it is forwarded, and one whose sender takes its time holds up nobody.
func TestSmallMessageIsForwardedWhenItIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 100)
		slow, out := r.Sender("slow", "q"), r.Sender("out", "q")
		m := Message(make([]byte, 1000))
		slow.Write(With(More(Transfer(0, 0)), m[:500]))
		in.WantIdle("it may become long")
		for i := range uint32(20) {
			out.Write(With(Transfer(0, i), Text("x")))
			out.WantAnything()
			in.Want("others go on", fmt.Sprintf("transfer delivery-id=%d !more", i))
		}
		slow.Write(With(Next(0), m[500:]))
		if _, got, n := in.Message("now it is complete"); len(got) != len(m) || n != 1 {
			t.Errorf("%d bytes of %d in %d transfers", len(got), len(m), n)
		}
		in.Write(Disposition(amqp.RoleReceiver, 0, 20, true, messaging.Accepted))
		r.Idle()
	})
}

// A receiver that is in the middle of a large message whose sender takes its time is
// the last to get others.
func TestPartialMessageHoldsUpNobodyBesideAnIdleReceiver(t *testing.T) {
	bubble.StreamAll(t)
	for _, d := range []config.Distribution{config.Balanced, config.Closest} {
		t.Run(string(d), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{
					Limits:    config.Limits{UnboundBytes: 1000},
					Addresses: []config.Address{{Distribution: d}},
				})
				one := r.Receiver("one", "q", 100)
				slow, out := r.Sender("slow", "q"), r.Sender("out", "q")
				slow.Write(With(More(Transfer(0, 0)), Message(make([]byte, 5000))[:2000]))
				one.Want("it is large", "transfer delivery-id=0 more")
				two := r.Receiver("two", "q", 10)
				send := func(from, n uint32) {
					for i := range n {
						out.Write(With(Settled(0, from+i), Text("x")))
						out.WantAnything()
					}
				}
				send(0, 10)
				if n := len(two.All("transfer")); n != 10 {
					t.Errorf("%d of 10 went to the receiver that is idle", n)
				}
				send(10, 5) // it has no credit left, and they wait for the other one
				two.Write(Flow(0, 10, 10))
				two.WantIdle("they are bound to the other link")
				wait(1)
				if n := len(two.All("transfer")); n != 5 {
					t.Errorf("%d of 5 came back from the link that does not go on", n)
				}
				one.WantIdle("nothing but the large one")
				slow.Write(With(Next(0), make([]byte, 3000)))
				one.Want("its end", "transfer !more")
				one.Write(Accept(0))
				send(15, 5)
				if len(one.All("transfer")) == 0 {
					t.Error("a receiver that is free again gets nothing")
				}
				two.WantAnything()
				r.Idle()
			})
		})
	}
}
