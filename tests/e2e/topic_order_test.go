package e2e

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// The routers of these tests forward an incomplete message once they have streamThreshold bytes of it.
const (
	streamThreshold = 256
	smallBody       = 100
	streamedBody    = 400
	lastFrameBytes  = 20
)

// publishNumbered sends the sender's next message in one frame. Its number is its delivery-id.
func (s *topicSender) publishNumbered(to string) {
	s.Write(peer.With(peer.Settled(0, s.sent), rawclient.Numbered(rawclient.To(to), smallBody, uint64(s.sent))))
	synctest.Wait()
	s.sent++
}

// begin sends all but the last frame of a message, and returns a function that sends that frame.
func (s *topicSender) begin(payload []byte) (finish func()) {
	cut := len(payload) - lastFrameBytes
	s.Write(peer.With(peer.More(peer.Settled(0, s.sent)), payload[:cut]))
	s.sent++
	return func() { s.Write(peer.With(peer.Next(0), payload[cut:])) }
}

// publishSplit is publishNumbered with two frames.
func (s *topicSender) publishSplit(to string, size int) {
	finish := s.begin(rawclient.Numbered(rawclient.To(to), size, uint64(s.sent)))
	synctest.Wait()
	finish()
	synctest.Wait()
}

func (s *topicSender) numbersSent() (numbers []int) {
	for i := range int(s.sent) {
		numbers = append(numbers, i)
	}
	return numbers
}

func oneTopicRouter(t *testing.T) *filterNet {
	return topicRouterWith(t, 64<<20) // the copies for stalled subscriptions must not stop the sender
}

func topicRouterWith(t *testing.T, linkBytes int64) *filterNet {
	o := topicOptions
	o.Limits.UnboundBytes, o.Limits.LinkBytes = streamThreshold, linkBytes
	r := bubble.New(t, o) // a standalone router gathers nothing
	return &filterNet{nil, t, r, r}
}

// No message overtakes its sender's backlog at a subscription, also if that is so large, over all
// subscriptions, that the router stores it compactly.
func TestTopic_OrderBehindWideBacklog(t *testing.T) {
	for name, publishLast := range map[string]func(*topicSender){
		"to one subscription": func(s *topicSender) { s.publishNumbered("t/b") },
		"streamed":            func(s *topicSender) { s.publishSplit("t/a", streamedBody) },
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := oneTopicRouter(t)
			stalled := n.session(n.last)
			for i := range 150 {
				stalled.MustReceiver(fmt.Sprintf("$share/s%d/t/a", i), rawclient.ReceiverOptions{})
			}
			in := logNumbers(n.session(n.last), "t/*", rawclient.ReceiverOptions{})
			out := publishOn(n.first.Connect("out"), "")
			for range 160 {
				out.publishNumbered("t/a")
			}
			publishLast(out)
			in.AddCredit(1000)
			wait(1)
			in.want(t, "the wildcard", out.numbersSent()...)
		}))
	}
}

// Messages of one frame and of several stay in order when a receiver takes back the credit that they
// were assigned to.
func TestTopic_OrderAfterCreditIsWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := oneTopicRouter(t)
		nc, err := n.last.DialConn(config.RoleNormal, 0)
		n.check(err)
		c, err := rawclient.Client(nc, rawclient.Options{Container: "in", MaxFrame: 16384, Window: 1})
		n.check(err)
		t.Cleanup(c.Abort)
		session := c.MustSession()
		in := logNumbers(session, "t/*", rawclient.ReceiverOptions{})
		in.AddCredit(10)
		session.Shut(true)
		out := publishOn(n.first.Connect("out"), "")
		for range 3 {
			out.publishNumbered("t/a")
			out.publishSplit("t/a", smallBody)
		}
		in.SetCredit(0)
		wait(1)
		in.want(t, "the receiver with a window of one frame", 0)
		session.Shut(false)
		in.SetCredit(10)
		wait(1)
		in.want(t, "the receiver", out.numbersSent()[1:]...)
	})
}

// Streams that begin at the same moment reach all subscriptions in one order. Otherwise each could wait
// for a receiver that has begun the other. Only a race breaks the order, so the test takes many rounds.
func TestTopic_ConcurrentStreamsHaveOneOrder(t *testing.T) {
	slow.Test(t)
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		const rounds = 60
		n := topicRouterWith(t, 16) // so that no stream completes while it waits
		session := n.session(n.last)
		var receivers []*numberLog
		for i := range 40 {
			receivers = append(receivers, logNumbers(session, fmt.Sprintf("$share/s%d/t/a", i), rawclient.ReceiverOptions{Credit: 1000}))
		}
		var senders []*topicSender
		for i := range 16 {
			senders = append(senders, publishOn(n.first.Connect(fmt.Sprint("out", i)), "t/a"))
		}
		for round := range rounds {
			var finishers []func()
			for i, s := range senders {
				finishers = append(finishers, s.begin(rawclient.Numbered(nil, streamedBody, uint64(i))))
			}
			synctest.Wait()
			for _, finish := range finishers {
				finish()
			}
			synctest.Wait()
			order := slices.Clone(receivers[0].numbers)
			if len(order) != len(senders) {
				t.Fatalf("round %d: got %v, want one message of each of %d senders", round, order, len(senders))
			}
			for _, in := range receivers {
				if in.want(t, in.Address(), order...); t.Failed() {
					return
				}
			}
		}
	})
}

// A message that an exchange passes to a topic may return to the router where it entered the network.
func TestTopic_FromExchangeBackToIngressRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Exchanges = []config.Exchange{{Name: "x", Address: "x"}}
		o.Bindings = []config.Binding{{Name: "b", Exchange: "x", Key: "#", NextHop: "t/a"}}
		m := bubble.NewMesh(t, topicOptions, "A")
		m.Add(o, "B")
		m.Join("A", "B", 1)
		m.Settle()
		a := m.Router("A")
		wildcard, shared := a.Receiver("wildcard", "t/*", 10), a.Receiver("shared", "$share/s/t/a", 10)
		publishOn(a.Connect("out"), "x").send(false, &messaging.Message{Properties: &messaging.Properties{Subject: "s"}})
		wait(1)
		wantTopics(wildcard, "t/a")
		wantTopics(shared, "t/a")
	})
}
