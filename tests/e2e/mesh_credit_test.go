package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A message waits where it came in until a receiver somewhere has credit, and goes
// there, wherever that is.
func TestMesh_MessagesWaitForCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		near, far := m.Router("A").Receiver("near", "q", 0), m.Router("C").Receiver("far", "q", 0)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		for i := range uint32(4) {
			out.Write(With(Transfer(0, i), Text("job")))
			synctest.Wait()
		}
		m.Soon()
		near.WantIdle("it has not asked")
		far.WantIdle("it has not asked")
		for _, in := range []*Peer{far, near} {
			in.Write(Flow(0, 0, 2))
			m.Soon()
			if n := len(in.All("transfer")); n != 2 {
				t.Errorf("a receiver that asked for 2 messages got %d", n)
			}
		}
	})
}

// What a receiver was not sent when it leaves goes to receivers at other routers,
// also if it was sent settled, and if the routers have had nothing to do with the address
// for long.
func TestMesh_WhatALostReceiverWasNotSentGoesToOthers(t *testing.T) {
	for _, c := range []struct {
		settled bool
		seconds int
	}{{false, 0}, {true, 0}, {false, 40}, {true, 40}} {
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
			// It asks for messages, and takes none: its window is closed.
			far := m.Router("C").Dial()
			far.Handshake(Open("far"))
			begin, credit := Begin(), Flow(0, 0, 100)
			begin.IncomingWindow, credit.IncomingWindow = 0, 0
			far.BeginSession(0, begin)
			far.Attach(Receiving("far", 0, "q"))
			far.Write(credit)
			m.Soon()
			out := m.Router("A").Sender("out", "q")
			near := m.Router("A").Receiver("near", "q", 0)
			m.Soon()
			for i := range uint32(50) {
				transfer := Transfer(0, i)
				if c.settled {
					transfer = Settled(0, i)
				}
				out.Write(With(transfer, Text("job")))
				synctest.Wait()
			}
			m.Soon()
			wait(c.seconds)
			far.Write(Detach(0, true))
			m.Soon()
			near.Write(Flow(0, 0, 100))
			m.Soon()
			if n := len(near.All("transfer")); n != 50 {
				t.Errorf("%+v: the other receiver has %d of 50 messages", c, n)
			}
		})
	}
}

// A receiver that releases a message decides for its sender: the message does not go
// to others.
func TestMesh_ReleasedByAReceiverIsAnOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		far := m.Router("C").Receiver("far", "q", 10)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		out.Write(With(Transfer(0, 0), Text("job")))
		m.Soon()
		far.Write(Disposition(amqp.RoleReceiver, 0, 0, true, messaging.Released))
		m.Soon()
		out.Until("its outcome comes back", "disposition first=0 settled state=released")
		if n := len(far.All("transfer")); n != 1 {
			t.Errorf("the receiver got the message %d times", n)
		}
	})
}

// A receiver that drains gets what waits at its router, also while the credit for it has
// been given to another router.
func TestMesh_DrainTakesWhatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "C").Line()
		in := m.Router("C").Receiver("in", "q", 0)
		m.Soon()
		near, far := m.Router("C").Sender("near", "q"), m.Router("A").Sender("far", "q")
		for i := range uint32(2) {
			far.Write(With(Transfer(0, i), Text("far")))
			m.Soon()
		}
		m.Freeze("A")
		in.Write(Flow(0, 0, 2))
		in.Want("the first message from A goes without credit", "transfer")
		near.Write(With(Transfer(0, 0), Text("near")))
		in.WantIdle("A has been given credit for the second one, and does not use it")
		in.Write(Drain(Flow(0, 1, 1)))
		in.Want("the message that waits here", "transfer")
		in.Want("the end of the drain", "flow handle=0 delivery-count=2 link-credit=0 drain")
	})
}

// A router whose connection was lost and is back shares in the credit as before.
func TestMesh_CreditAfterALostConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C")
		cable := m.Join("C", "A", 1)
		m.Join("C", "B", 1)
		m.Settle()
		in := m.Router("C").Receiver("in", "q", 0)
		m.Soon()
		out := map[string]*Peer{"A": m.Router("A").Sender("A", "q"), "B": m.Router("B").Sender("B", "q")}
		taken := uint32(0)
		// round has both routers send some messages, which all arrive.
		round := func(when string, id uint32) {
			t.Helper()
			for _, from := range out {
				for i := range uint32(3) {
					from.Write(With(Transfer(0, 3*id+i), Text("job")))
					synctest.Wait()
				}
			}
			for range 6 {
				in.Write(Flow(0, taken, 1))
				time.Sleep(10 * time.Millisecond)
				in.Until(when, "transfer")
				in.Write(Accept(taken))
				taken++
			}
		}
		for i := range uint32(5) {
			round("before", i)
		}
		cable.Cut()
		m.Join("C", "A", 1)
		m.Settle()
		m.Soon()
		for i := range uint32(20) {
			round("after", 5+i)
		}
	})
}

// Clients may write an address like a URL. It leads to the same receivers, however many routers are
// on the way.
func TestMesh_AddressesLikeURLs(t *testing.T) {
	for _, anonymous := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
			far := m.Router("C").Receiver("far", "q", 10)
			m.Soon()
			target, message := "amqp://broker/q", &messaging.Message{Body: "job"}
			if anonymous {
				target, message.Properties = "", &messaging.Properties{To: target, HasTo: true}
			}
			m.Router("A").Sender("out", target).Write(With(Transfer(0, 0), encoded(t, message)))
			m.Soon()
			if n := len(far.All("transfer")); n != 1 {
				t.Errorf("anonymous %v: %d messages", anonymous, n)
			}
		})
	}
}

// Workers at two routers share jobs also if the near one would take all of them.
func TestMesh_FarWorkersHaveTheirShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		near, far := m.Router("A").Receiver("near", "q", 1000), m.Router("B").Receiver("far", "q", 1000)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		for i := range uint32(200) {
			out.Write(With(Transfer(0, i), Text("job")))
			time.Sleep(time.Millisecond)
			synctest.Wait()
		}
		m.Soon()
		if n, f := len(near.All("transfer")), len(far.All("transfer")); n+f != 200 || f < 90 || f > 110 {
			t.Errorf("the near one has %d, the far one %d", n, f)
		}
	})
}
