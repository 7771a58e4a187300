package e2e

import (
	"fmt"
	"testing"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// sendingFrom returns the attach of a sender with this initial-delivery-count.
func sendingFrom(count amqp.SequenceNo, address string) *frames.Attach {
	a := peer.Sending("out", 0, address)
	a.InitialDeliveryCount = count
	return a
}

// The Node library amqp10 announces an initial-delivery-count of 1 and counts from 0. Only such a sender may exceed its
// credit, and only by one delivery.
func TestSpareCredit(t *testing.T) {
	const capacity, exceeded = 4, "detach ~amqp:link:transfer-limit-exceeded"
	for initial, allowed := range []uint32{capacity, capacity + 1, capacity} {
		t.Run(fmt.Sprint("initial-delivery-count=", initial), bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{Limits: config.Limits{LinkCapacity: capacity}})
			r.Receiver("in", "q", 0)
			out := r.Connect("out")
			out.Attach(sendingFrom(amqp.SequenceNo(initial), "q"))
			out.Want("the first flow", fmt.Sprint("flow link-credit=", capacity))
			for id := range allowed {
				out.Write(peer.With(peer.Transfer(0, id), peer.Text("x")))
			}
			out.WantIdle("a flow would invite another delivery")
			out.Write(peer.With(peer.Transfer(0, allowed), peer.Text("x")))
			out.Until("one too many", exceeded)
		}))
	}
	t.Run("without any credit", bubbles(func(t *testing.T) {
		out := bubble.New(t, bubble.Options{}).Connect("out")
		out.Attach(sendingFrom(1, "q"))
		out.Write(peer.With(peer.Transfer(0, 0), peer.Text("x")))
		out.Until("the address has no receiver", exceeded)
	}))
	t.Run("later flows", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{LinkCapacity: capacity}})
		in := r.Receiver("in", "q", 0)
		out := r.Connect("out")
		out.Attach(sendingFrom(1, "q"))
		out.WantAnything()
		for id := range uint32(capacity + 1) {
			out.Write(peer.With(peer.Settled(0, id), peer.Text("x")))
		}
		echo := peer.Flow(0, capacity+1, 0)
		echo.Echo = true
		out.Write(echo)
		out.Want("the limit that the sender knows", "flow delivery-count=5 link-credit=0")
		in.Write(peer.Flow(0, 0, 100))
		out.Until("the next grant counts the spare delivery", "flow delivery-count=6 link-credit=4")
		for id := range uint32(capacity + 1) {
			out.Write(peer.With(peer.Settled(0, capacity+1+id), peer.Text("x")))
		}
		if n := len(in.All("transfer")); n != 2*(capacity+1) {
			t.Errorf("%d messages have arrived, want %d", n, 2*(capacity+1))
		}
	}))
	t.Run("link route", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		l := route(r, r.Broker("broker"), sendingFrom(1, "orders"))
		l.says(peer.Flow(0, 1, 2))
		l.client.Want("the broker's credit", "flow delivery-count=1 link-credit=2")
		for id := range uint32(3) {
			l.client.Write(peer.With(peer.Settled(0, id), peer.Text("x")))
		}
		if n := len(l.broker.All("transfer")); n != 2 {
			t.Errorf("the broker got %d deliveries for a credit of 2", n)
		}
		l.client.WantIdle("the spare delivery waits in the router")
		l.says(peer.Flow(0, 3, 1))
		l.broker.Want("the spare delivery", "transfer")
		l.client.WantIdle("it has used the new credit")
	}))
}
