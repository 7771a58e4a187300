package e2e

import (
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// Qpid Dispatch crashes if a session ends before it has answered the detach of a routed link.
func TestDispatch_SessionOutlastsAnUnansweredDetach(t *testing.T) {
	for name, c := range map[string]struct {
		link  *frames.Attach
		leave func(*Peer)
	}{
		"a consumer closes its link":  {Receiving("l", 0, "orders"), func(p *Peer) { p.Write(Detach(0, true)); p.Want("at once", "detach") }},
		"a consumer is lost":          {Receiving("l", 0, "orders"), (*Peer).Drop},
		"a durable consumer detaches": {durableLink("l"), func(p *Peer) { p.Write(Detach(0, false)) }},
		"a producer is lost":          {Sending("l", 0, "orders"), (*Peer).Drop},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{LinkRoutes: orders})
			next, open := r.DialBroker(), Open("broker")
			open.Properties = orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "qpid-dispatch-router"}}))
			next.Handshake(open)
			for _, answers := range []bool{true, false} {
				p := r.Connect("app")
				l := subscribeAt(p, next, c.link)
				c.leave(p)
				next.Want("", "detach")
				time.Sleep(9 * time.Minute)
				next.WantIdle("its broker stalls")
				if answers {
					l.says(Detach(0, true))
				} else {
					time.Sleep(2 * time.Minute)
				}
				l.end()
			}
		}))
	}
}

// Qpid Dispatch closes its connection to the broker if a link has the name of one that it is still detaching.
func TestDispatch_NameIsNotReusedBeforeTheAnswer(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		next, open := r.DialBroker(), Open("broker")
		open.Properties = orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "qpid-dispatch-router"}}))
		next.Handshake(open)
		visit := func() *jmsLink {
			p := r.Connect("app")
			l := subscribeAt(p, next, Receiving("l", 0, "orders"))
			p.Drop()
			next.Want("", "detach")
			return l
		}
		first, second := visit(), visit()
		if first.asked.Name == second.asked.Name {
			t.Errorf("both links have the name %q", first.asked.Name)
		}
		first.says(Detach(0, true))
		first.end()
		third := visit()
		if third.asked.Name != first.asked.Name {
			t.Errorf("after the answer, the name is %q, want %q", third.asked.Name, first.asked.Name)
		}
	})(t)
}
