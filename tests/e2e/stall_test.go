package e2e

import (
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A halfSent is a router whose only receiver has been sent part of a message.
type halfSent struct{ in, stalled, other *peer.Peer }

// withHalfSent runs a test for anycast and multicast, with these attributes of the address.
func withHalfSent(t *testing.T, attributes string, test func(halfSent)) {
	bubble.StreamAll(t)
	for _, distribution := range []string{"balanced", "multicast"} {
		t.Run(distribution, bubbles(func(t *testing.T) {
			file := loadConfig(t, "address {\nprefix: q\ndistribution: "+distribution+"\n"+attributes+"\n}\n")
			r := bubble.New(t, bubble.Options{PipeBytes: 16 << 10, Configure: func(c *config.Config) { c.Addresses = file.Addresses }})
			h := halfSent{r.Receiver("in", "q", 10), r.Sender("stalled", "q"), r.Sender("other", "q")}
			large(h.stalled)
			test(h)
		}))
	}
}

func (h halfSent) queueAnother() { h.other.Write(peer.With(peer.Settled(0, 0), peer.Text("x"))) }

// survives checks that the message is not aborted for so many seconds while the receiver reads.
func (h halfSent) survives(seconds int) {
	h.in.T.Helper()
	wantFrames(h.in, "transfer aborted", 0)
	wait(seconds)
	wantFrames(h.in, "transfer aborted", 0)
}

func (h halfSent) abortedWithin(seconds int) {
	h.in.T.Helper()
	wait(seconds)
	h.in.Until("the stalled message ends", "transfer aborted")
	h.in.Until("the next one follows", "transfer delivery-id=1")
}

func TestStall_AbortsAfterTheTimeout(t *testing.T) {
	withHalfSent(t, "stallTimeoutSeconds: 5", func(h halfSent) {
		h.queueAnother()
		h.survives(4)
		h.abortedWithin(2)
		wantFrames(h.stalled, "disposition", 0)
		finishLarge(h.stalled)
		h.stalled.Until("the sender is told why", "disposition first=0 settled ~state=rejected ~amqp:resource-limit-exceeded")
		h.stalled.Write(peer.With(peer.Settled(0, 1), peer.Text("x")))
		h.in.Until("its link still works", "transfer delivery-id=2")
	})
}

func TestStall_NotWhileNobodyWaits(t *testing.T) {
	withHalfSent(t, "", func(h halfSent) {
		h.survives(60)
		h.queueAnother()
		h.abortedWithin(2)
	})
}

// Time that the sender spends waiting for its receiver does not count.
func TestStall_NotUnderBackpressure(t *testing.T) {
	withHalfSent(t, "", func(h halfSent) {
		h.queueAnother()
		wait(60)
		h.survives(19)
		h.abortedWithin(2)
	})
}

// Slow progress restarts the timeout. A trickle of single bytes does not.
func TestStall_NotWhileTheMessageGrows(t *testing.T) {
	withHalfSent(t, "", func(h halfSent) {
		h.queueAnother()
		for _, n := range []int{5000, 5000, 5000, 1} {
			h.survives(15)
			h.stalled.Write(peer.With(peer.More(peer.Next(0)), make([]byte, n)))
		}
		h.abortedWithin(6)
	})
}

func TestStall_ZeroMeansNever(t *testing.T) {
	withHalfSent(t, "stallTimeoutSeconds: 0", func(h halfSent) {
		h.queueAnother()
		h.survives(120)
	})
}
