package e2e

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

func flowWithProperties(properties []byte) *frames.Flow {
	f := amqptest.Flow(0, 0, 5)
	f.Properties = properties
	return f
}

func TestLinkRoute_FlowProperties(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker := last.Broker("broker")
		time.Sleep(5 * time.Second)
		l := route(first, broker, amqptest.Receiving("r", 0, "orders"))
		want := func(p *amqptest.Peer, why string, properties []byte) {
			t.Helper()
			var f frames.Flow
			if p.Want(why, "flow link-credit=5").Decode(&f); !bytes.Equal(f.Properties, properties) {
				t.Errorf("%s: got %q, want %q", why, f.Properties, properties)
			}
		}
		txn, active := encodedMap("txn-id", []byte("t")), encodedMap("rabbitmq:active", true)
		l.client.Write(flowWithProperties(txn))
		want(broker, "with the credit", txn)
		l.says(amqptest.Echo(flowWithProperties(active)))
		want(broker, "the receiver's are repeated", txn)
		want(l.client, "from the sender", active)
		l.client.Write(amqptest.Echo(flowWithProperties(nil)))
		want(broker, "the receiver's are cleared", nil)
		want(l.client, "the sender's are not repeated", nil)
	})
}

func TestLinkRoute_FlowPropertiesTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		broker, open := r.DialBroker(), amqptest.Open("broker")
		open.MaxFrameSize = 512
		broker.Handshake(open)
		l := route(r, broker, amqptest.Receiving("r", 0, "orders"))
		l.client.Write(flowWithProperties(encodedMap("large", make([]byte, 500))))
		broker.Want("the frame would end the connection", "detach")
		l.client.Want("only this link ends", "detach")
	})
}
