package e2e

import (
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A JMS client's anonymous producer while the broker of a link route is away.

func newJMSProducer(r *bubble.Router) *relayClient {
	p := jmsClient(r, "jms")
	p.Attach(Sending("anonymous", 0, ""))
	return &relayClient{Peer: p, outcomes: map[uint32]string{}}
}

func (p *relayClient) sendPersistent(to, body string) {
	header := (&messaging.Header{Durable: true}).Append(nil)
	p.Write(With(Transfer(0, p.sent), append(header, messageFor(p.T, to, body)...)))
	p.sent++
}

// wantClosed fails the test unless the connection has been closed, with no outcome before that.
func (p *relayClient) wantClosed() {
	p.T.Helper()
	shortly()
	var last string
	for _, f := range p.All("") {
		if last = f.Text; strings.Contains(last, "disposition") {
			p.T.Fatalf("the client has got %s, for which its send would throw", last)
		}
	}
	if !strings.Contains(last, string(amqp.CondConnectionForced)) {
		p.T.Fatalf("the connection is not closed:\n%s", p.Trace())
	}
}

func TestAnonymousJMS_WaitsForBroker(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		p, other, in := newJMSProducer(first), newRelayClient(first), first.Receiver("in", "plain", 10)
		p.send("orders", "0")
		p.sendPersistent("orders", "1")
		p.send("plain", "2")
		other.send("orders", "released")
		other.wantOutcome(0, 0, "released")
		in.Message("other addresses do not wait")
		time.Sleep(2 * time.Second)
		p.wantOutcome(0, 1, "")
		newStoringBroker(last, false).wantStored(t, "orders", "0", "1")
		p.wantOutcome(0, 1, "accepted")
	})
}

// The client resends the persistent message, so the router must not deliver it too. Nobody resends the other one.
func TestAnonymousJMS_LongOutage(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		p := newJMSProducer(first)
		p.send("orders", "non-persistent")
		p.sendPersistent("orders", "persistent")
		time.Sleep(11 * time.Second)
		p.wantClosed()
		time.Sleep(time.Minute)
		newStoringBroker(last, false).wantStored(t, "orders", "non-persistent")
	})
}

func TestAnonymousJMS_NonPersistentMessagesKeepTheirConnection(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		p := newJMSProducer(first)
		p.Write(p.frame(false, "orders", "0"), p.frame(false, "orders", "1"), p.frame(true, "orders", "2"))
		time.Sleep(20 * time.Second)
		p.send("orders", "3")
		newStoringBroker(last, false).wantStored(t, "orders", "0", "1", "2", "3")
		p.wantOutcome(0, 1, "accepted")
	})
}

func TestAnonymousJMS_WaitEndsAfterTheClient(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		p := newJMSProducer(r)
		p.Write(p.frame(false, "orders", "0"), p.frame(true, "orders", "1"))
		shortly()
		p.Drop()
		time.Sleep(11 * time.Minute)
		if n := droppedAt(r); n != 2 {
			t.Errorf("%d messages count as lost, want 2", n)
		}
		newStoringBroker(r, false).wantAsked(t)
	})(t)
}

func TestAnonymousJMS_WaitEndsWithTheRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		p := newJMSProducer(r)
		p.Write(p.frame(false, "orders", "0"), p.frame(true, "orders", "1"))
		shortly()
		r.Stop()
		r.Ended()
		if n := droppedAt(r); n != 2 {
			t.Errorf("%d messages count as lost, want 2", n)
		}
	})(t)
}

func TestAnonymousJMS_BrokerLost(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := newStoringBroker(last, false)
		p, bystander := newJMSProducer(first), jmsClient(first, "bystander")
		bystander.Attach(Receiving("plain", 0, "plain"))
		p.sendPersistent("orders.blocked", "in flight")
		p.sendPersistent("orders.blocked", "waits for credit")
		b.wantStored(t, "orders.blocked", "in flight")
		b.conns[0].Abort()
		p.wantClosed()
		bystander.WantIdle("it has no routed link")
	})
}

// overAbsentBrokers runs a test for each way to a broker that has not connected yet.
func overAbsentBrokers(t *testing.T, test func(t *testing.T, first, last *bubble.Router, queue string)) {
	t.Run("link route", func(t *testing.T) {
		overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) { test(t, first, last, "orders") })
	})
	overQueues(t, func(t *testing.T, first, last *bubble.Router) { test(t, first, last, "q") })
}

func TestAnonymousJMS_TTLRunsOutWhileBrokerIsAway(t *testing.T) {
	overAbsentBrokers(t, func(t *testing.T, first, last *bubble.Router, queue string) {
		p := newJMSProducer(first)
		for _, durable := range []bool{false, true} {
			header := (&messaging.Header{Durable: durable, TTL: 300, HasTTL: true}).Append(nil)
			p.Write(With(Transfer(0, p.sent), append(header, messageFor(t, queue, "expires")...)))
			p.sent++
		}
		wait(2)
		p.wantOutcome(0, 1, "modified")
		wait(15)
		p.sendPersistent(queue, "has its own wait")
		wait(2)
		newStoringBroker(last, false).wantStored(t, queue, "has its own wait")
		p.wantOutcome(2, 2, "accepted")
	})
}

// With jms.forceAsyncSend, a client does not wait for persistent messages either.
func TestAnonymousJMS_CleanCloseKeepsPersistentMessages(t *testing.T) {
	overAbsentBrokers(t, func(t *testing.T, first, last *bubble.Router, queue string) {
		p := newJMSProducer(first)
		p.sendPersistent(queue, "persistent")
		shortly()
		p.Goodbye()
		wait(30)
		newStoringBroker(last, false).wantStored(t, queue, "persistent")
	})
}
