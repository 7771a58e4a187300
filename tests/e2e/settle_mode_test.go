package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A client hears no outcome before its last transfer, because go-amqp would miss it.
func TestEarlyOutcomeWaitsForTheLastFrame(t *testing.T) {
	bubble.StreamAll(t)
	settles := func(s messaging.DeliveryState) []any { return []any{peer.Settle(0, s)} }
	unsettled := peer.Disposition(amqp.RoleReceiver, 0, 0, false, messaging.Accepted)
	for _, c := range []struct {
		name   string
		credit uint32
		frames []any // of the receiver
		want   string
	}{
		{"accepted", 1, settles(messaging.Accepted), "settled state=accepted"},
		{"released", 1, settles(messaging.Released), "settled state=released"},
		{"rejected", 1, settles(messaging.Rejected(notFound)), "settled ~state=rejected ~amqp:not-found"},
		{"modified", 1, settles(messaging.Modified(true, false, nil)), "settled state=modified[true]"},
		{"not settled", 1, []any{unsettled}, "state=accepted"},
		{"settled later", 1, []any{unsettled, peer.Accept(0)}, "settled state=accepted"},
		{"receiver lost", 1, []any{peer.Detach(0, true)}, "settled state=modified[true]"},
		{"no receiver", 0, []any{peer.Detach(0, true)}, "settled state=released"},
	} {
		for _, aborted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/aborted=%t", c.name, aborted), bubbles(func(t *testing.T) {
				r := bubble.New(t, pausing())
				in := r.Receiver("in", "q", c.credit)
				out := r.Sender("out", "q")
				large(out)
				for _, f := range c.frames {
					in.WantAnything()
					in.Write(f)
				}
				wantFrames(out, "disposition", 0)
				if aborted {
					out.Write(peer.Abort(0))
				} else {
					finishLarge(out)
					in.WantAnything()
					out.Until("the message is complete", "disposition first=0 "+c.want)
				}
				wantFrames(out, "disposition", 0)
			}))
		}
	}
}

// finishLarge sends the rest of the message that large has begun.
func finishLarge(out *peer.Peer) {
	out.Stream(peer.Next(0), peer.Message(make([]byte, 1_000_000))[200_000:], 10_000)
}

// wantSettledByDisposition reads n deliveries, each sent unsettled and settled after its last transfer.
func wantSettledByDisposition(in *peer.Peer, n int) {
	in.T.Helper()
	complete, settled := 0, 0
	for _, f := range in.All("") {
		switch code, _, _ := frames.PeekPerformative(f.Raw); code {
		case frames.PerformativeTransfer:
			var x frames.Transfer
			if f.Decode(&x); x.Settled {
				in.T.Fatalf("§2.7.5: a settled transfer: %s", f.Text)
			}
			if !x.More {
				complete++
			}
		case frames.PerformativeDisposition:
			var d frames.Disposition
			f.Decode(&d)
			settled += int(max(d.First, d.Last)-d.First) + 1
			if !d.Settled || d.Role != amqp.RoleSender || settled > complete {
				in.T.Fatalf("after %d deliveries: %s", complete, f.Text)
			}
		}
	}
	if complete != n || settled != n {
		in.T.Fatalf("%d delivered and %d settled, want %d\n%s", complete, settled, n, in.Trace())
	}
}

func TestSettleModeUnsettled(t *testing.T) {
	for _, c := range []struct {
		name        string
		count, size int
	}{{"single", 1, 10}, {"run", 20, 10}, {"multi-frame", 1, 30_000}, {"streamed", 1, 300_000}} {
		t.Run(c.name, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{})
			in, a := r.Connect("in"), peer.Receiving("in", 0, "q")
			a.SenderSettleMode = amqp.SenderSettleUnsettled
			if got := in.Attach(a).SenderSettleMode; got != a.SenderSettleMode {
				t.Fatalf("the router answers with mode %v", got)
			}
			in.Write(peer.Flow(0, 0, 100))
			out, message := r.Sender("out", "q"), peer.Message(make([]byte, c.size))
			out.Stream(peer.Settled(0, 0), message, 10_000)
			var batch []any
			for id := 1; id < c.count; id++ {
				batch = append(batch, peer.With(peer.Settled(0, uint32(id)), message))
			}
			out.Write(batch...)
			wantSettledByDisposition(in, c.count)
			r.Idle()
		}))
	}
	t.Run("link route", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		a := peer.Sending("s", 0, "orders")
		a.SenderSettleMode = amqp.SenderSettleUnsettled
		l := route(r, r.Broker("broker"), a)
		l.says(peer.Flow(0, 0, 2))
		l.client.Want("", "flow link-credit=2")
		// The sender settles while its messages wait in the router.
		l.says(peer.Flow(0, 0, 0))
		synctest.Wait()
		l.client.Write(peer.With(peer.Transfer(0, 0), peer.Text("x")))
		l.client.Stream(peer.Transfer(0, 1), peer.Message(make([]byte, 30_000)), 10_000)
		l.client.Write(peer.Disposition(amqp.RoleSender, 0, 1, true, messaging.DeliveryState{}))
		synctest.Wait()
		l.says(peer.Flow(0, 0, 2))
		wantSettledByDisposition(l.broker, 2)
		r.Idle()
	}))
}
