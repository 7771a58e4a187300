package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// rabbit returns a link on which a client receives from RabbitMQ 3.10.8.
func rabbit(t *testing.T) *routed {
	r := bubble.New(t, bubble.Options{LinkRoutes: orders})
	broker := r.DialBroker()
	o := Open("broker")
	o.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "RabbitMQ"}, {Key: amqp.Symbol("version"), Value: "3.10.8"}})
	broker.Handshake(o)
	return route(r, broker, Receiving("r", 0, "orders"))
}

// answers has the broker answer a flow: so many deliveries have been sent, and so many messages are left.
func (l *routed) answers(sent, left uint32) {
	f := Flow(0, sent, 0)
	f.NextOutgoingID = amqp.TransferNumber(sent)
	f.HasAvailable, f.Available = true, left
	l.says(f)
}

// RabbitMQ 3.10.8 ends the connection if it is asked to drain a classic queue. The router finds out by itself that the queue
// is empty: it takes credit back, and all that has been sent before has come when the second flow after that is answered.
func TestRouteDrainsWithoutTheBroker(t *testing.T) {
	t.Run("a queue with one message", bubbles(func(t *testing.T) {
		l := rabbit(t)
		l.client.Write(Drain(Flow(0, 0, 10)))
		l.broker.Want("the credit", "flow link-credit=10 !drain")
		l.broker.WantIdle("it has not answered")
		l.answers(0, 1)
		l.broker.Want("taken back", "flow link-credit=0 !drain")
		l.answers(0, 0)
		l.broker.Want("once more", "flow link-credit=0 !drain")
		l.client.WantIdle("there may be more")
		l.sends(Settled(0, 0), nil)
		l.client.Want("", "transfer delivery-id=0")
		l.answers(1, 0)
		l.client.Want("§2.6.7", "flow delivery-count=10 link-credit=0 drain")
		l.client.Write(Flow(0, 10, 3))
		l.broker.Want("it goes on", "flow link-credit=3 !drain")
	}))
	t.Run("a queue that is slow", bubbles(func(t *testing.T) {
		l := rabbit(t)
		l.client.Write(Drain(Flow(0, 0, 10)))
		l.broker.Want("", "flow link-credit=10 !drain")
		l.sends(Settled(0, 0), nil)
		l.answers(1, 5)
		for range 2 {
			l.broker.Want("", "flow delivery-count=1 link-credit=0 !drain")
			l.answers(1, 4)
		}
		l.broker.Want("there are more", "flow delivery-count=1 link-credit=9 !drain")
		for range 2 {
			l.answers(1, 4)
			l.broker.Want("", "flow delivery-count=1 link-credit=0 !drain")
		}
		l.client.All("transfer")
		l.answers(1, 4)
		l.client.Want("but not for this client", "flow delivery-count=10 link-credit=0 drain")
	}))
	t.Run("frames for which the session has no window", bubbles(func(t *testing.T) {
		l := rabbit(t)
		l.client.Write(Drain(Flow(0, 0, 10)))
		l.broker.Want("", "flow link-credit=10")
		for range 2 {
			l.answers(0, 0)
			l.broker.Want("", "flow link-credit=0")
		}
		full := Flow(0, 0, 0)
		full.NextOutgoingID = 1 << 30
		l.says(full)
		l.client.WantIdle("messages may wait at the broker until there is room")
		l.broker.Want("", "flow link-credit=0 !drain")
		l.answers(0, 0)
		l.client.Want("", "flow delivery-count=10 link-credit=0 drain")
	}))
	t.Run("a client that changes its mind", bubbles(func(t *testing.T) {
		l := rabbit(t)
		l.client.Write(Drain(Flow(0, 0, 10)))
		l.broker.Want("", "flow link-credit=10")
		l.answers(0, 0)
		l.broker.Want("", "flow link-credit=0")
		l.client.Write(Flow(0, 0, 10))
		l.broker.Want("", "flow link-credit=10 !drain")
		l.answers(0, 0)
		l.answers(0, 0)
		l.broker.WantIdle("")
		l.client.WantIdle("")
	}))
}

// The end of a drain concerns that drain alone: a receiver that wants more messages, and drains again, waits for the broker.
func TestRouteDrainsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 10)
		shut := Flow(0, 0, 10)
		shut.IncomingWindow = 1
		l.client.Write(Drain(shut))
		l.broker.Want("", "flow link-credit=10 drain")
		l.sends(Settled(0, 0), nil)
		l.sends(Settled(0, 1), nil)
		l.says(Drain(Flow(0, 10, 0)))
		l.client.Want("its window is for one frame", "transfer delivery-id=0")
		l.client.WantIdle("the drain has not ended")
		l.client.Write(Flow(0, 1, 9))
		l.client.Want("", "transfer delivery-id=1")
		l.broker.Want("", "flow !drain")
		l.client.Write(Drain(Flow(0, 2, 8)))
		l.client.WantIdle("there may be another message by now")
		l.broker.Want("", "flow drain")
		l.says(Drain(Flow(0, 18, 0)))
		l.client.Want("", "flow link-credit=0 drain")
	})
}

// A client may go while the broker sends: nothing of that stays in memory.
func TestRouteForgetsWhatNobodyTakes(t *testing.T) {
	slow.UnderRace(t)
	for range 200 {
		synctest.Test(t, func(t *testing.T) {
			l := receiving(t, 10)
			go l.client.Write(Detach(0, true))
			for i := range uint32(5) {
				l.sends(Settled(0, i), make([]byte, 10_000))
			}
			synctest.Wait()
			l.client.WantAnything()
			l.broker.WantAnything()
		})
	}
}
