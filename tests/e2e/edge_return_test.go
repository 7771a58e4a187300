package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A message that an exchange has copied is not returned to its edge router, which would send it again.
func TestEdge_ExchangeCopiesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{
			Exchanges: []config.Exchange{{Name: "x", Address: "topic", Alternate: "rest"}},
			Bindings:  []config.Binding{{Exchange: "x", Key: "#", NextHop: "rest"}},
		}, "A")
		m.SetRTT(10 * time.Millisecond)
		edge := m.AddEdge(bubble.Options{}, "E")
		edge.Join(m.Router("A"))
		m.Settle()
		in := m.Router("A").Receiver("in", "rest", 100)
		out := edge.Connect("out")
		out.Write(amqptest.Receiving("idle", 1, "topic"), amqptest.Sending("out", 0, "topic"))
		m.Soon()
		out.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("once")))
		wait(2)
		if n := len(in.All("transfer")); n != 1 {
			t.Errorf("%d copies arrived, want 1", n)
		}
	})
}

// A receiver's release reaches the sender although only the interior router has the multicast rule.
func TestEdge_ReleaseWithDifferentDistributions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Addresses: []config.Address{{Distribution: config.Multicast}}}, "A")
		edge := m.AddEdge(bubble.Options{}, "E")
		edge.Join(m.Router("A"))
		m.Settle()
		in := m.Router("A").Receiver("in", "q", 10)
		out := edge.Sender("out", "q")
		out.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("once")))
		in.Want("the message", "transfer")
		in.Write(amqptest.Disposition(amqp.RoleReceiver, 0, 0, true, messaging.Released))
		out.Until("the outcome", "disposition first=0 settled state=released")
		in.WantIdle("it is not sent again")
	})
}
