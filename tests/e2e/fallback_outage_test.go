package e2e

import (
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A message that has waited for the fallback's broker is for the address itself again once that broker has gone.
func TestFallback_MessageOutlastsItsBroker(t *testing.T) {
	for _, receiverAt := range []string{"A", "B"} {
		t.Run(receiverAt, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := bubble.NewMesh(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", Fallback: true}}}, "A", "B").Line()
				a := m.Router("A")
				a.CreateAutoLink(config.AutoLink{Address: "q", ContainerID: "broker", Fallback: true})
				broker := a.Broker("broker")
				channel, asked := attachAt(broker)
				broker.Write(On(channel, Flow(asked.Handle, 0, 1)))
				m.Soon()
				out := a.Sender("out", "q")
				out.Write(With(Settled(0, 0), Text("stored")), With(Transfer(0, 1), Text("waiting")))
				broker.Until("", "transfer")
				m.Soon()
				broker.Drop()
				m.Soon()

				in := m.Router(receiverAt).Receiver("in", "q", 0)
				in.Write(Flow(0, 0, 10))
				m.Soon()
				in.Until("the message that waited", "transfer")
				in.Write(Settle(0, messaging.Accepted))
				out.Until("", "disposition first=1 ~accepted")
			})
		})
	}
}
