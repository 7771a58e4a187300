package e2e

import (
	"fmt"
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// jmsAt is at for a client that opens as Qpid JMS does.
func (n *requestNet) jmsAt(id string) *rawclient.Session {
	nc, err := n.Router(id).DialConn(config.RoleNormal, 0)
	n.check(err)
	conn, err := rawclient.Client(nc, rawclient.Options{Container: "client", MaxFrame: 16384, Window: 2048, JMS: true})
	n.check(err)
	n.t.Cleanup(conn.Abort)
	return conn.MustSession()
}

// wantNoBroker checks that JMS publishers wait, and that anonymous ones get released.
func (n *requestNet) wantNoBroker(to, routers string) {
	n.t.Helper()
	for _, id := range routers {
		out, anonymous := jmsPublisher.attach(n.at(string(id)), to), publisherKinds[1].attach(n.at(string(id)), to)
		if n.Soon(); out.Credit() != 0 {
			n.t.Errorf("the publisher at %c has credit without the broker", id)
		}
		anonymous.send(n.t, 0, 10, false)
		n.wantOutcomes(anonymous.Sender, 0, 1)
	}
}

// An address with an out auto-link and no section takes no message while its broker is away.
func TestImplicitTopic_AutoLinkWithoutBroker(t *testing.T) {
	const name = "news.eu/*"
	for at, others := range map[string]string{"A": "MBF", "F": "AMBE"} {
		t.Run(at, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			early := jmsPublisher.attach(n.at("E"), name)
			n.Soon()
			n.Router(at).CreateAutoLink(config.AutoLink{Address: name, ContainerID: "broker"})
			n.Settle()
			n.wantNoBroker(name, "AMBEGF")
			if early.Credit() != 0 {
				t.Error("a publisher that is older than the auto-link keeps its credit")
			}

			out, other := jmsPublisher.attach(n.at("G"), name), jmsPublisher.attach(n.at("G"), "news.eu")
			broker := n.Router(at).Broker("broker")
			answer(broker)
			broker.Write(amqptest.Flow(0, 0, 10))
			n.Settle()
			out.send(t, 1, 10, true)
			n.Soon()
			broker.Until("the broker gets the message", "transfer")
			other.send(t, 0, 10, false)
			n.wantOutcomes(other.Sender, 1, 0)

			n.Router(at).Crash()
			wait(10)
			n.wantNoBroker(name, others)
		}))
	}
}

func TestImplicitTopic_AutoLinkIsDeleted(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
		id := n.Router("A").CreateAutoLink(config.AutoLink{Address: "news", ContainerID: "broker"})
		n.AddEdge(bubble.Options{}, "L").Join(n.Router("A"))
		n.Settle()
		n.wantNoBroker("news", "AL")
		out := jmsPublisher.attach(n.at("A"), "news")
		n.check(n.Router("A").DeleteAutoLink(id))
		n.Soon()
		out.send(t, 0, 10, false)
		n.wantOutcomes(out.Sender, 1, 0)
	})(t)
}

// A poller that has left holds up the publishers of an address with subscribers only briefly.
func TestImplicitTopic_Poller(t *testing.T) {
	for _, at := range []string{"AAA", "EEE", "ABA", "EEF", "FEA", "AFE"} { // publisher, poller, subscriber
		t.Run(at, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			subscriber := logNumbers(n.at(at[2:]), "news", jmsSubscriber)
			poller := logNumbers(n.at(at[1:2]), "news", rawclient.ReceiverOptions{Credit: 10, Manual: true, Attach: func(a *frames.Attach) {
				a.Source.Capabilities = []amqp.Symbol{"queue"}
			}})
			first := jmsPublisher.attach(n.at(at[:1]), "news")
			n.Soon()
			first.send(t, 0, 10, false)
			first.send(t, 1, 10, false)
			n.Soon()
			poller.Settle(0, messaging.Accepted)
			n.Soon()
			n.check(poller.Detach())
			second := jmsPublisher.attach(n.at(at[:1]), "news")
			n.Soon()
			second.send(t, 2, 10, false)
			wait(4)
			n.wantOutcomes(first.Sender, 2, 0)
			n.wantOutcomes(second.Sender, 1, 0)
			subscriber.want(t, "the subscriber", 0, 1, 2)
		}))
	}
}

// What waited for a poller before there were subscribers goes on waiting.
func TestImplicitTopic_PollerKeepsItsBacklog(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
		o := rawclient.ReceiverOptions{Credit: 10, Manual: true, Attach: func(a *frames.Attach) { a.Source.Capabilities = []amqp.Symbol{"queue"} }}
		poller, out := logNumbers(n.at("A"), "news", o), jmsPublisher.attach(n.at("A"), "news")
		n.Soon()
		out.send(t, 0, 10, false)
		out.send(t, 1, 10, false)
		n.Soon()
		poller.Settle(0, messaging.Accepted)
		n.Soon()
		n.check(poller.Detach())
		logNumbers(n.at("A"), "news", jmsSubscriber)
		wait(30)
		next := logNumbers(n.at("A"), "news", plainReceiver)
		n.wantOutcomes(out.Sender, 2, 0)
		next.want(t, "the next poll", 1)
	})(t)
}

// A JMS subscriber that does not call receive holds up no publisher, and what it leaves behind is counted.
func TestJMSTopic_IdleSubscriber(t *testing.T) {
	topic := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Topic}}}
	for name, o := range map[string]bubble.Options{"implicit": {}, "configured": topic} {
		for _, at := range []string{"AA", "AAA", "EF", "EEFB"} { // the publisher, and the subscribers
			t.Run(name+"/"+at, bubbles(func(t *testing.T) {
				n := newImplicitNet(t, o, o)
				var idle []*numberLog
				for _, id := range at[1:] {
					idle = append(idle, logNumbers(n.jmsAt(string(id)), "news", asJMS(rawclient.ReceiverOptions{Manual: true})))
				}
				out := jmsPublisher.attach(n.at(at[:1]), "news")
				n.Soon()
				for i, size := range []int{10, 10, 200 << 10, 10} {
					out.send(t, i, size, false)
				}
				n.wantOutcomes(out.Sender, 4, 0)
				n.check(out.Detach())
				for _, l := range idle {
					l.want(t, "a subscriber", 0, 1, 2, 3)
					l.Settle(0, messaging.Accepted)
					l.Settle(1, messaging.Released)
					n.Soon()
					n.check(l.Detach())
				}
				n.Soon()
				var lost uint64
				for _, id := range "AMBEGF" {
					lost += n.Router(string(id)).Inside().Shared.Table.Topics.TotalLost()
				}
				if want := uint64(3 * len(idle)); lost != want {
					t.Errorf("%d messages count as lost, want %d", lost, want)
				}
				n.Idle()
			}))
		}
	}
}

// Publishers still wait for subscribers whose messages go on to others or are expected to last, and on a queue.
func TestJMSTopic_WhoseOutcomesCount(t *testing.T) {
	manual := rawclient.ReceiverOptions{Name: "sub", Credit: 100, Manual: true}
	durable := manual
	durable.Attach = func(a *frames.Attach) { a.Source.Durable, a.Source.ExpiryPolicy = 2, "never" }
	for to, o := range map[string]rawclient.ReceiverOptions{"shared": asJMS(manual, "shared"), "durable": asJMS(durable), "queue": manual} {
		t.Run(to, bubbles(func(t *testing.T) {
			queue := bubble.Options{Addresses: []config.Address{{Prefix: "queue", Distribution: config.Balanced}}}
			n := newImplicitNet(t, queue, queue)
			in, out := logNumbers(n.jmsAt("A"), to, o), jmsPublisher.attach(n.at("A"), to)
			n.Soon()
			out.send(t, 0, 10, false)
			n.wantOutcomes(out.Sender, 0, 0)
			in.Settle(0, messaging.Accepted)
			n.wantOutcomes(out.Sender, 1, 0)
		}))
	}
}

// Publishers wait for a subscriber without credit, and for one that goes on giving credit without settling.
func TestJMSTopic_IdleSubscriberIsBounded(t *testing.T) {
	for credit, accepted := range map[uint32]int{5: 5, 1 << 20: 8192} {
		t.Run(fmt.Sprint(credit), bubbles(func(t *testing.T) {
			n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
			o := asJMS(rawclient.ReceiverOptions{Manual: true})
			o.Credit = 0
			logNumbers(n.jmsAt("A"), "news", o).AddCredit(credit)
			out := jmsPublisher.attach(n.at("A"), "news")
			for i := range accepted + 3 {
				if out.Credit() == 0 {
					n.Soon()
				}
				out.send(t, i, 10, false)
			}
			n.wantOutcomes(out.Sender, accepted, 0)
		}))
	}
}
