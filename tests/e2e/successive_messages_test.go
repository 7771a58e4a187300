package e2e

import (
	"bytes"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// No message inherits anything from the one before it, or from its neighbour in a batch.

func TestMaxMessageSizeAppliesToEachMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{MaxMessageSize: 1000}})
		l := route(r, r.Broker("broker"), peer.Sending("s", 0, "orders"))
		l.says(peer.Flow(0, 0, 10))
		l.client.Until("credit", "flow")
		in := r.Receiver("in", "q", 10)
		for from, to := range map[*peer.Peer]*peer.Peer{l.client: l.broker, r.Sender("out", "q"): in} {
			for id, frame := range []int{2000, 300, 300, 2000} {
				from.Stream(peer.Transfer(0, uint32(id)), peer.Message(make([]byte, 900)), frame)
				to.Message("each is below the limit")
			}
			from.Stream(peer.Transfer(0, 4), peer.Message(make([]byte, 1100)), 300)
			from.Until("this one is not", "detach ~message-size-exceeded")
		}
	})
}

func TestDeliveryCountIsNotInherited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Redeliver: true}}})
		lost, in := r.Receiver("lost", "q", 10), r.Receiver("in", "q", 0)
		out := r.Sender("out", "q")
		for id := range uint32(20) {
			out.Write(peer.With(peer.Transfer(0, id), peer.Text("m")))
			if id == 0 {
				lost.Message("the first attempt")
				lost.Drop()
				in.Write(peer.Flow(0, 0, 20))
			}
			if _, got, _ := in.Message(""); bytes.Equal(got, peer.Text("m")) == (id == 0) {
				t.Fatalf("only the first message has failed, but number %d is %q", id, got)
			}
			in.Write(peer.Accept(id))
			out.Until("", "disposition")
		}
	})
}

func TestUnsentMessagesKeepTheirOwnPriorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		stalled, in := r.Receiver("stalled", "q", 0), r.Receiver("in", "q", 0)
		flow := peer.Flow(0, 0, 10)
		flow.HasNextIncomingID, flow.IncomingWindow = true, 1
		stalled.Write(flow)
		out := r.Sender("out", "q")
		message := func(priority uint8) []byte {
			return encoded(t, &messaging.Message{Header: &messaging.Header{HasPriority: true, Priority: priority}, Body: "m"})
		}
		for id, priority := range []uint8{0, 1, 9, 2, 7} {
			out.Write(peer.With(peer.Transfer(0, uint32(id)), message(priority)))
		}
		stalled.Want("its window takes one", "transfer")
		stalled.Drop()
		synctest.Wait()
		out.Write(peer.With(peer.Transfer(0, 5), message(5)))
		synctest.Wait()
		in.Write(peer.Flow(0, 0, 10))
		for _, priority := range []uint8{9, 7, 5, 2, 1} {
			if _, got, _ := in.Message(""); !bytes.Equal(got, message(priority)) {
				t.Fatalf("got %q, want priority %d", got, priority)
			}
		}
	})
}
