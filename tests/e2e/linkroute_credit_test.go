package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A broker's credit is not passed on for more messages than fit.
func TestRouteBoundsCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		l := route(r, r.Broker("broker"), Sending("s", 0, "orders"))
		l.says(Flow(0, 0, 65536))
		l.client.Want("", "flow link-credit=4096")
		for i := range uint32(4096) {
			l.client.Write(With(Settled(0, i), make([]byte, 1024)))
			if i%32 == 0 {
				l.broker.WantAnything()
			}
		}
		var f frames.Flow
		l.client.Until("a top-up for messages of that size", "flow handle=0").Decode(&f)
		if f.LinkCredit != 1024 || f.DeliveryCount < 4096-1024 {
			t.Errorf("credit %d after %d messages, want 1024 without a lower limit", f.LinkCredit, f.DeliveryCount)
		}
	})
}

// A client that sends on, and whose broker tells no outcome, is stopped in the end: unsettled
// deliveries take memory.
func TestRouteBoundsUnsettled(t *testing.T) {
	slow.UnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		const most = 1 << 16
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{LinkBytes: 1 << 30}})
		l := route(r, r.Broker("broker"), Sending("s", 0, "orders"))
		l.says(Flow(0, 0, 2*most))
		sent := uint32(0)
		for limit := l.limit(0); sent < limit; limit = l.limit(limit) {
			batch := make([]any, min(int64(limit-sent), l.client.Window(0)))
			for i := range batch {
				batch[i] = Transfer(0, sent)
				sent++
			}
			l.client.Write(batch...)
			l.broker.All("transfer")
		}
		if sent != most {
			t.Errorf("the client has sent %d deliveries that nobody has settled, want %d", sent, most)
		}
		l.says(Disposition(amqp.RoleReceiver, 0, 99, true, messaging.Accepted))
		l.client.Until("there are outcomes", "flow handle=0 link-credit=100")
	})
}

// limit is how many deliveries the client has had credit for in all, if that was so many before.
func (l *routed) limit(before uint32) uint32 {
	for _, f := range l.client.All("flow handle=0") {
		var flow frames.Flow
		f.Decode(&flow)
		before = uint32(flow.DeliveryCount) + flow.LinkCredit
	}
	return before
}

// Credit goes to the sender as the receiver gives it, and can be taken back.
func TestRouteOfCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 10)
		for i := range uint32(3) {
			l.sends(Settled(0, i), nil)
		}
		l.client.All("")
		l.client.Write(Flow(0, 3, 10))
		l.broker.WantIdle("it has more than half of that")
		for i := range uint32(4) {
			l.sends(Settled(0, 3+i), nil)
		}
		l.broker.Want("half has been used", "flow delivery-count=7 link-credit=6")
		l.client.Write(Flow(0, 7, 0))
		l.broker.Want("taken back", "flow delivery-count=7 link-credit=0")
		l.client.All("")
		l.sends(Settled(0, 7), nil)
		l.client.WantIdle("it has been sent before the broker knew, and the client has no credit for it")
		l.client.Write(Flow(0, 7, 1))
		l.client.Want("", "transfer delivery-id=7")
	})
}

// A client that sends without credit loses its link, and the broker hears why. A broker that does
// so is RabbitMQ: what comes too early waits for credit.
func TestRouteWithoutCredit(t *testing.T) {
	t.Run("client", bubbles(func(t *testing.T) {
		l := sending(t, 1)
		l.client.Write(Settled(0, 0), Settled(0, 1))
		l.client.Want("", "detach closed ~transfer-limit-exceeded")
		l.broker.Want("", "transfer delivery-id=0")
		l.broker.Want("", "detach closed ~transfer-limit-exceeded")
	}))
	t.Run("broker", bubbles(func(t *testing.T) {
		l := receiving(t, 1)
		for i := range uint32(3) {
			l.sends(Settled(0, i), nil)
		}
		l.client.Want("", "transfer delivery-id=0")
		l.client.WantIdle("it has no credit for more")
		l.client.Write(Flow(0, 1, 5))
		l.client.Want("", "transfer delivery-id=1")
		l.client.Want("", "transfer delivery-id=2")
		l.broker.Until("", "flow delivery-count=3 link-credit=3")
	}))
}

// How many messages the broker has is what the client hears.
func TestRouteOfAvailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 10)
		f := Flow(0, 0, 10)
		f.HasAvailable, f.Available = true, 7
		l.says(f)
		l.client.WantIdle("it has to ask")
		l.client.Write(Echo(Flow(0, 0, 10)))
		l.client.Want("", "flow link-credit=10 available=7")
	})
}

// A drain passes, and its end does, however the broker counts.
func TestRouteDrains(t *testing.T) {
	answers := map[string]func(l *routed){
		"all credit is used up": func(l *routed) { l.says(Drain(Flow(0, 10, 0))) },
		"RabbitMQ says first what it gives up": func(l *routed) {
			l.says(Drain(Flow(0, 9, 0)))
			l.client.WantIdle("one more comes")
			l.sends(Settled(0, 2), nil)
			l.client.Want("", "transfer delivery-id=2")
		},
		"drain is not mirrored": func(l *routed) { l.says(Flow(0, 10, 0)) },
	}
	for name, answer := range answers {
		t.Run(name, bubbles(func(t *testing.T) {
			l := receiving(t, 10)
			l.sends(Settled(0, 0), nil)
			l.sends(Settled(0, 1), nil)
			l.client.All("")
			l.client.Write(Drain(Flow(0, 2, 8)))
			l.broker.Want("", "flow delivery-count=2 link-credit=8 drain")
			l.client.WantIdle("the broker has not answered")
			answer(l)
			l.client.Want("§2.6.7", "flow delivery-count=10 link-credit=0 drain")
			l.client.Write(Flow(0, 10, 3))
			l.broker.Want("", "flow link-credit=3 !drain")
			next := uint32(2)
			if name == "RabbitMQ says first what it gives up" {
				next = 3
			}
			l.sends(Settled(0, next), nil)
			l.client.Want("", "transfer")
		}))
	}
	t.Run("without credit", bubbles(func(t *testing.T) {
		l := receiving(t, 10)
		l.client.Write(Drain(Flow(0, 0, 0)))
		l.client.Want("go-amqp asks like that", "flow link-credit=0 drain")
	}))
	t.Run("messages use up the credit", bubbles(func(t *testing.T) {
		l := receiving(t, 2)
		l.client.Write(Drain(Flow(0, 0, 2)))
		l.broker.Want("", "flow link-credit=2 drain")
		l.sends(Settled(0, 0), nil)
		l.sends(Settled(0, 1), nil)
		l.client.Until("", "flow delivery-count=2 link-credit=0 drain")
	}))
}

// A drain ends behind all that the sender has sent before it gave up its credit.
func TestRouteDrainsBehindMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 20)
		shut := Flow(0, 0, 20)
		shut.IncomingWindow = 1
		l.client.Write(Drain(shut))
		l.broker.Want("", "flow link-credit=20 drain")
		for i := range uint32(10) {
			l.sends(Settled(0, i), make([]byte, 15_000))
		}
		l.says(Drain(Flow(0, 20, 0)))
		l.client.Want("its window is for one frame", "transfer delivery-id=0")
		for i := range amqp.TransferNumber(9) {
			l.client.Write(taking(1, i+1))
			l.client.Want("", "transfer")
		}
		l.client.Write(taking(100, 10))
		l.client.Want("", "flow delivery-count=20 link-credit=0 drain")
	})
}

// While a receiver owes messages, its sender is not told again and again that it has no credit.
func TestRouteSaysOnceThatThereIsNoCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := receiving(t, 10)
		l.client.Write(Flow(0, 0, 5))
		l.broker.Want("half is taken back", "flow link-credit=5")
		for i := range uint32(10) {
			l.sends(Transfer(0, i), nil)
		}
		l.client.All("")
		l.broker.All("")
		for i := range uint32(5) {
			l.client.Write(Accept(i))
			l.broker.Want("an outcome alone", "disposition")
			l.broker.WantIdle("no flow")
		}
	})
}
