package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Streams to a receiver that takes nothing wait where they came in, and arrive when
// it takes them.
func TestMesh_StreamsWaitForCredit(t *testing.T) {
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		in := m.Router("B").Receiver("in", "q", 0)
		m.Soon()
		const senders, size, frame = 8, 200_000, 16000
		for i := range senders {
			out := m.Router("A").Sender(fmt.Sprint("out", i), "q")
			out.Stream(Settled(0, 0), Message(make([]byte, size)), frame)
		}
		all, idle := m.Router("A").Inside().Network.Status().Neighbors[0].Trunks[0].Way().StreamLinks()
		if n := all - idle; n != 0 {
			t.Errorf("%d streams are under way", n)
		}
		in.Write(Flow(0, 0, 1000))
		for range senders {
			if _, b, _ := in.Message("each arrives"); len(b) < size {
				t.Fatalf("a message of %d bytes", len(b))
			}
		}
		m.Idle()
	})
}

// Large messages that their receivers have and do not settle hold up nobody else, also
// where they pass a router on their way.
func TestMesh_LargeMessagesWithoutOutcomeHoldUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Limits: config.Limits{MaxSessions: 1000}}, "A", "B", "C").Line()
		for _, address := range []string{"q1", "q2"} {
			in := m.Router("C").Receiver("in "+address, address, 100)
			m.Soon()
			for i := range 10 {
				out := m.Router("A").Sender(fmt.Sprint("out ", address, i), address)
				out.Stream(Transfer(0, 0), Message(make([]byte, 150_000)), 16_000)
				m.Soon()
				in.Message("each arrives")
			}
		}
		in := m.Router("C").Receiver("other", "other", 1)
		m.Soon()
		m.Router("A").Sender("out", "other").Write(With(Transfer(0, 0), Text("small")))
		m.Soon()
		in.Want("it passes the large ones", "transfer")
	})
}

// Large messages for all count at their address until the next routers have outcomes: a
// receiver that takes nothing does not fill the memory of its router.
func TestMesh_LargeMessagesForAllAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := bubble.Options{
			Limits:    config.Limits{MaxSessions: 1000},
			Addresses: []config.Address{{Distribution: config.Multicast}},
		}
		m := bubble.NewMesh(t, o, "A", "C").Line()
		in := m.Router("C").Dial()
		in.Handshake(Open("in"))
		begin, credit := Begin(), Flow(0, 0, 1000)
		begin.IncomingWindow, credit.IncomingWindow = 0, 0
		in.BeginSession(0, begin)
		in.Attach(Receiving("in", 0, "q"))
		in.Write(credit)
		m.Soon()
		sent, most := 0, int(bubble.Address().WaitingHighBytes/150_000)+1
		for ; sent <= 2*most; sent++ {
			out := m.Router("A").Connect(fmt.Sprint("out", sent))
			out.Attach(Sending("out", 0, "q"))
			if len(out.All("flow handle=0")) == 0 {
				break
			}
			out.Stream(Transfer(0, 0), Message(make([]byte, 150_000)), 16_000)
			m.Soon()
		}
		if sent > most {
			t.Errorf("%d messages are under way, want %d at most", sent, most)
		}
	})
}
