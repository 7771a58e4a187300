package e2e

import (
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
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
