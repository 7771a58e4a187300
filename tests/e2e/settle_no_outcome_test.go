package e2e

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A settlement without an outcome means the link's default outcome, or else accepted.

func TestNoOutcome_IsAccepted(t *testing.T) {
	for name, section := range map[string]config.Address{
		"plain":      {},
		"topic":      {Distribution: config.Topic},
		"work queue": {WorkQueue: true},
		"queued":     {WorkQueue: true, AcceptWhen: "queued"},
	} {
		t.Run(name, func(t *testing.T) {
			ways(t, bubble.Options{Addresses: []config.Address{section}}, func(n *network, from, to *bubble.Router) {
				in := to.Receiver("in", "q", 10)
				out := publishOn(from.Connect("out"), "q")
				out.send(false, addressedTo("q", "q", "q")...)
				n.Soon()
				wantFrames(in, "transfer", 3)
				in.Write(Disposition(amqp.RoleReceiver, 0, 2, true, messaging.DeliveryState{}))
				wait(5)
				out.Until("", "disposition first=0 last=2 settled state=accepted")
				wantFrames(in, "transfer", 0)
				wantDrops(n, from, 0, 0)
			})
		})
	}
}

func TestNoOutcome_MeansTheDefaultOutcome(t *testing.T) {
	ways(t, bubble.Options{}, func(_ *network, from, to *bubble.Router) {
		in, a := to.Connect("in"), Receiving("in", 0, "q")
		a.Source.DefaultOutcome = []byte{0x00, 0x53, 0x26, 0x45} // released
		in.Write(a, Flow(0, 0, 10))
		out := publishOn(from.Connect("out"), "q")
		out.send(false, addressedTo("q")...)
		in.Until("", "transfer")
		in.Write(Settle(0, messaging.DeliveryState{}))
		out.Until("", "disposition first=0 settled state=released")
	})
}

func TestNoOutcome_KeepsAnEarlierOutcome(t *testing.T) {
	ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 10)
		out := publishOn(from.Connect("out"), "q")
		out.send(false, addressedTo("q")...)
		in.Until("", "transfer")
		in.Write(Disposition(amqp.RoleReceiver, 0, 0, false, messaging.Released))
		out.Until("", "disposition first=0 state=released")
		in.Write(Settle(0, messaging.DeliveryState{}))
		n.Soon()
		wantFrames(out.Peer, "disposition state=accepted", 0)
	})
}

// workerEndings are the frames with which a worker leaves.
var workerEndings = map[string]Frame{
	"close link":  {Body: &frames.Detach{Closed: true}},
	"detach link": {Body: &frames.Detach{}},
	"end session": {Body: &frames.End{}},
	"close":       {Body: &frames.Close{}},
}

// Proton settles its prefetched messages without an outcome when a link is freed, and then ends the link, session or connection.
func TestNoOutcome_FromAWorkerThatLeaves(t *testing.T) {
	sections := map[string]config.Address{"plain": {}, "work queue": {WorkQueue: true}, "queued": {WorkQueue: true, AcceptWhen: "queued"}}
	for kind, section := range sections {
		for name, ending := range workerEndings {
			for _, pause := range []time.Duration{0, 200 * time.Millisecond} {
				t.Run(fmt.Sprint(kind, "/", name, "/", pause), func(t *testing.T) {
					ways(t, bubble.Options{Addresses: []config.Address{section}}, func(n *network, from, to *bubble.Router) {
						first := to.Receiver("first", "q", 10)
						out := publishOn(from.Connect("out"), "q")
						out.send(false, addressedTo("q", "q", "q")...)
						n.Soon()
						wantFrames(first, "transfer", 3)
						first.Write(Disposition(amqp.RoleReceiver, 0, 2, true, messaging.DeliveryState{}))
						time.Sleep(pause)
						first.Write(ending)
						wait(1)
						second := to.Connect("second")
						second.Write(Receiving("second", 0, "q"), Flow(0, 0, 10))
						wait(2)
						wantFrames(second, "transfer", 3)
						second.Write(Disposition(amqp.RoleReceiver, 0, 2, true, messaging.Accepted))
						wait(1)
					})
				})
			}
		}
	}
}

// A worker that has stayed after such a settlement is not slowed down, but is still not believed if it leaves in the same read.
func TestNoOutcome_LaterSettlementsWaitOnlyForTheirRead(t *testing.T) {
	for name, ending := range workerEndings {
		t.Run(name, func(t *testing.T) {
			ways(t, bubble.Options{Addresses: []config.Address{{WorkQueue: true}}}, func(n *network, from, to *bubble.Router) {
				first := to.Receiver("first", "q", 10)
				out := publishOn(from.Connect("out"), "q")
				out.send(false, addressedTo("q", "q", "q")...)
				n.Soon()
				first.Write(Settle(0, messaging.DeliveryState{}))
				time.Sleep(200 * time.Millisecond)
				wantFrames(out.Peer, "disposition", 0)
				time.Sleep(100 * time.Millisecond)
				out.Until("", "disposition first=0 settled state=accepted")
				first.Write(Settle(1, messaging.DeliveryState{}))
				time.Sleep(50 * time.Millisecond)
				out.Until("", "disposition first=1 settled state=accepted")
				first.Write(Settle(2, messaging.DeliveryState{}), ending)
				second := to.Connect("second")
				second.Write(Receiving("second", 0, "q"), Flow(0, 0, 10))
				wait(2)
				wantFrames(second, "transfer", 1)
				second.Write(Settle(0, messaging.Accepted))
				wait(1)
			})
		})
	}
}

// The router may count a message that is left unsettled as failed, so it must not confirm the default outcome released.
func TestNoOutcome_ReleasedIsNotConfirmedAsTheDefault(t *testing.T) {
	ways(t, bubble.Options{}, func(_ *network, _, to *bubble.Router) {
		for descriptor, confirmed := range map[byte]bool{0x26: false, 0x25: true} { // released, rejected
			in, a := to.Connect(fmt.Sprint("in", descriptor)), Receiving("in", 0, "q")
			a.Source.DefaultOutcome = []byte{0x00, 0x53, descriptor, 0x45}
			in.Write(a)
			if got := bytes.Contains(in.Until("", "attach").Raw, a.Source.DefaultOutcome); got != confirmed {
				t.Errorf("the outcome %#x is confirmed: %t", descriptor, got)
			}
		}
	})
}

func TestNoOutcome_DelaysNoRelease(t *testing.T) {
	ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 10)
		out := publishOn(from.Connect("out"), "q")
		out.send(false, addressedTo("q", "q", "q")...)
		n.Soon()
		in.Write(Settle(0, messaging.Accepted), Settle(1, messaging.DeliveryState{}), Settle(2, messaging.Released))
		time.Sleep(50 * time.Millisecond)
		out.Until("", "disposition first=2 settled state=released")
		wait(1)
		out.Until("", "disposition first=1 settled state=accepted")
	})
}
