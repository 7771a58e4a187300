package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// A skipping is a topic whose subscriber "hung" has stopped reading in the middle of a message.
type skipping struct {
	*bubble.Router
	hung, fast, out *peer.Peer
	message         []byte
}

// windowFor makes a flow open the session window to so many frames.
func windowFor(transfers uint32, f *frames.Flow) *frames.Flow {
	f.IncomingWindow = transfers
	return f
}

func skipInMessage(t *testing.T, memoryLimit int64, attributes string, size int, transfer func(handle, id uint32) *frames.Transfer) skipping {
	o := withAddressQ(t, memoryLimit, "multicastPatienceSeconds: 2\n"+attributes)
	r := bubble.New(t, o)
	s := skipping{Router: r, hung: r.Dial(), fast: r.Receiver("fast", "q", 1000), out: r.Sender("out", "q")}
	s.hung.Handshake(peer.Open("hung"))
	begin := peer.Begin()
	begin.IncomingWindow = 1
	s.hung.BeginSession(0, begin)
	s.hung.Write(peer.Receiving("in", 0, "q"), windowFor(1, peer.Flow(0, 0, 10)))
	wait(1)
	body := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body) // which cannot fail
	s.message = peer.Message(body)
	uploadTo(s.fast, s.out, transfer(0, 0), s.message)
	s.out.Write(peer.Next(0))
	for range 24 {
		if len(s.fast.All("transfer !more")) > 0 {
			s.fast.Write(peer.Accept(0))
		}
		time.Sleep(250 * time.Millisecond)
	}
	return s
}

func TestSkipped_GetsTheRestOfACompleteMessage(t *testing.T) {
	for _, distribution := range []string{"multicast", "topic"} {
		for size, whole := range map[int]string{50_000: "wholeBytes: 0", 300_000: "wholeBytes: 8Mi", 3_000_000: "wholeBytes: 8Mi"} {
			t.Run(fmt.Sprint(distribution, "/", size), bubbles(func(t *testing.T) {
				s := skipInMessage(t, 128<<20, "distribution: "+distribution+"\n"+whole, size, peer.Transfer)
				s.out.Until("the sender does not wait", "disposition first=0 settled ~state=accepted")
				if status := s.Incoming(0).Status(); status.MessageBytes != 0 || status.Unsettled != 0 {
					t.Errorf("the sender's link still counts %d bytes and %d messages", status.MessageBytes, status.Unsettled)
				}
				s.out.Write(peer.With(peer.Settled(0, 1), peer.Text("missed")))
				s.fast.Until("the other subscriber goes on", "transfer delivery-id=1")

				s.hung.Write(windowFor(10_000, peer.SessionFlow()))
				if _, got, _ := s.hung.Message("the rest"); !bytes.Equal(got, s.message) {
					t.Errorf("the subscriber has got %d bytes that differ from the %d that were sent", len(got), len(s.message))
				}
				wait(2)
				s.out.Write(peer.With(peer.Settled(0, 2), peer.Text("next")))
				s.hung.Until("it has caught up", "transfer delivery-id=1")
				wantStreamCounts(t, s.Router, 0, 0)
			}))
		}
	}
}

func TestSkipped_LeavesBeforeTheRest(t *testing.T) {
	bubbles(func(t *testing.T) {
		s := skipInMessage(t, 128<<20, "distribution: multicast\nwholeBytes: 8Mi", 3_000_000, peer.Settled)
		s.hung.Drop()
		wait(1)
		if used := s.Memory().InUse(); used > 1<<20 {
			t.Errorf("%d bytes are still in use", used)
		}
	})(t)
}

func TestSkipped_IsAbortedOtherwise(t *testing.T) {
	for name, c := range map[string]struct {
		whole string
		size  int
	}{
		"incomplete":                   {"wholeBytes: 0", 300_000},
		"no room for the next message": {"wholeBytes: 8Mi", 3_000_000},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			s := skipInMessage(t, 24<<20, "distribution: multicast\n"+c.whole, c.size, peer.Transfer)
			s.hung.Write(windowFor(10_000, peer.SessionFlow()))
			s.hung.Until("the message ends", "transfer aborted")
			wantStreamCounts(t, s.Router, 1, 0)
		}))
	}
}
