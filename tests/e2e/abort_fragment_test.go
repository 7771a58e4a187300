package e2e

import (
	"bytes"
	"fmt"
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/tests/harness/bubble"
)

// A library that ignores the flag "aborted" must not be able to decode a fragment.

// brokenUploads are the bytes of a message with many data sections, up to the end of one, and up to just before that.
func brokenUploads(t *testing.T, test func(t *testing.T, fragment []byte)) {
	sections := bytes.Repeat(peer.Message(make([]byte, 1000)), 30)
	for missing := range 5 {
		t.Run(fmt.Sprint(missing, " bytes missing"), func(t *testing.T) { test(t, sections[:len(sections)-missing]) })
	}
}

func wantUndecodable(t *testing.T, in *peer.Peer, size int) {
	t.Helper()
	got := payloads(in)
	if len(got) != 1 || len(got[0]) < size {
		t.Fatalf("%d deliveries have ended, want one with the whole fragment", len(got))
	}
	at := 0
	for at >= 0 && at < len(got[0]) {
		at = encoding.ValueEnd(got[0], at, len(got[0]))
	}
	if at >= 0 {
		t.Errorf("the fragment of %d bytes can be decoded", at)
	}
}

func TestAbort_FragmentCannotBeDecoded(t *testing.T) {
	brokenUploads(t, func(t *testing.T, fragment []byte) {
		for _, from := range []string{"A", "B"} {
			t.Run(from, bubbles(func(t *testing.T) {
				o := withAddressQ(t, 0, "wholeBytes: 0")
				o.Limits.UnboundBytes = 4096
				m := bubble.NewMesh(t, o, "A", "B").Line()
				in := m.Router("B").Receiver("in", "q", 10)
				wait(2)
				out := m.Router(from).Sender("out", "q")
				wait(1)
				out.Write(inFrames(0, peer.Message(make([]byte, 40_000)), 16_000)...) // its sections do not count for the next message
				wait(1)
				payloads(in)
				out.Write(peer.With(peer.More(peer.Transfer(0, 1)), fragment[:15_000]), peer.With(peer.More(peer.Next(0)), fragment[15_000:]))
				wait(1)
				out.Drop()
				wait(1)
				wantUndecodable(t, in, len(fragment))
			}))
		}
	})
}

func TestAbort_RoutedFragmentCannotBeDecoded(t *testing.T) {
	brokenUploads(t, func(t *testing.T, fragment []byte) {
		bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			l := route(r, jmsBroker(r, "broker"), peer.Receiving("in", 0, "orders"))
			l.client.Write(peer.Flow(0, 0, 10))
			shortly()
			l.sends(peer.More(peer.Transfer(0, 0)), fragment[:15_000])
			l.sends(peer.More(peer.Next(0)), fragment[15_000:])
			l.says(peer.Abort(0))
			shortly()
			wantUndecodable(t, l.client, len(fragment))
		})(t)
	})
}
