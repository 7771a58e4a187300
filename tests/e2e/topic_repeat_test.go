package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// subscriberAttempts is how often a subscriber gets a message that it keeps releasing.
const subscriberAttempts = 10

var (
	deliveryFailed = messaging.Modified(true, false, nil)
	newsTopic      = bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Topic}}}
)

// A subscriberKind is a way to get the messages of the topic "news".
type subscriberKind struct {
	name, source string
	options      bubble.Options
	jms          bool // its messages are accepted early
}

var subscriberKinds = []subscriberKind{
	{"plain", "news", newsTopic, false},
	{"wildcard", "news/#", newsTopic, false},
	{"JMS", "news", newsTopic, true},
	{"implicit", "news", bubble.Options{}, true},
}

// A manualSubscriber has a session of its own, and settles its deliveries in order.
type manualSubscriber struct {
	*numberLog
	settled int
}

func (k subscriberKind) attach(n *requestNet, at string, credit uint32) *manualSubscriber {
	o, dial := rawclient.ReceiverOptions{Manual: true}, n.at
	if k.jms {
		o, dial = asJMS(o), n.jmsAt
	}
	o.Credit = 0
	s := &manualSubscriber{numberLog: logNumbers(dial(at), k.source, o)}
	s.AddCredit(credit)
	return s
}

// answer gives the next deliveries these outcomes.
func (s *manualSubscriber) answer(outcomes ...messaging.DeliveryState) {
	for _, outcome := range outcomes {
		s.Settle(amqp.DeliveryNumber(s.settled), outcome)
		s.settled++
	}
}

// answerAll gives all deliveries so far this outcome, and returns their number.
func (s *manualSubscriber) answerAll(outcome messaging.DeliveryState) int {
	n := s.Messages() - s.settled
	s.answer(slices.Repeat([]messaging.DeliveryState{outcome}, n)...)
	return n
}

// wantLosses checks the losses of all subscriptions, and that each cause contains this text.
func (n *requestNet) wantLosses(want int, cause string) {
	n.t.Helper()
	n.Soon()
	var lost uint64
	for _, r := range n.Routers() {
		topics := r.Inside().Shared.Table.Topics
		lost += topics.TotalLost()
		for _, l := range topics.RecentLosses() {
			if !strings.Contains(l.Cause, cause) {
				n.t.Errorf("the last lost message %s, want a cause with %q", l.Cause, cause)
			}
		}
	}
	if lost != uint64(want) {
		n.t.Errorf("%d messages count as lost, want %d", lost, want)
	}
}

// A repeatCase has a publisher, a subscriber under test, and perhaps another subscriber beside it that accepts everything.
type repeatCase struct {
	*requestNet
	kind  subscriberKind
	out   *publisher
	in    *manualSubscriber
	other *numberLog // nil if the subscriber is alone
}

func forEachSubscriber(t *testing.T, credit uint32, test func(*testing.T, repeatCase)) {
	slow.Matrix(t, 3)
	for _, k := range subscriberKinds {
		for _, at := range []string{"AA", "AAA", "AB", "ABB", "EE", "EEE", "EF", "EFF"} { // the publisher, and the subscribers
			t.Run(k.name+"/"+at, sampledBubbles(func(t *testing.T) {
				c := repeatCase{requestNet: newImplicitNet(t, k.options, k.options), kind: k}
				c.in = k.attach(c.requestNet, at[1:2], credit)
				if len(at) > 2 {
					c.other = logNumbers(c.at(at[2:]), k.source, jmsSubscriber)
				}
				c.Soon()
				c.out = jmsPublisher.attach(c.at(at[:1]), "news")
				c.Soon()
				test(t, c)
				c.Idle()
			}))
		}
	}
}

// publish sends one message of each size, and checks that the subscribers get them.
func (c repeatCase) publish(t *testing.T, sizes ...int) {
	t.Helper()
	var numbers []int
	for i, size := range sizes {
		c.out.send(t, i, size, false)
		numbers = append(numbers, i)
	}
	c.Soon()
	c.in.want(t, "the subscriber", numbers...)
	if c.other != nil {
		c.other.want(t, "the other subscriber", numbers...)
	}
}

// wantFailed checks the end of n messages that the subscriber has released for good.
func (c repeatCase) wantFailed(t *testing.T, n int) {
	t.Helper()
	if c.kind.jms || c.other != nil {
		c.wantOutcomes(c.out.Sender, n, 0)
	} else {
		c.wantOutcomes(c.out.Sender, 0, n)
	}
	if c.other != nil {
		c.other.want(t, "the other subscriber")
	}
}

func TestTopicRepeat_OnlyTheFailingSubscriberGetsItAgain(t *testing.T) {
	forEachSubscriber(t, 100, func(t *testing.T, c repeatCase) {
		c.publish(t, 10, 10, 10, 40<<10, 300<<10)
		for i, outcome := range []messaging.DeliveryState{messaging.Released, messaging.Accepted, deliveryFailed, messaging.Released, deliveryFailed} {
			c.in.answer(outcome)
			if c.Soon(); i != 1 {
				c.in.want(t, "the subscriber", i)
			}
		}
		c.in.answerAll(messaging.Accepted)
		c.wantOutcomes(c.out.Sender, 5, 0)
		c.in.want(t, "the subscriber")
		if c.other != nil {
			c.other.want(t, "the other subscriber")
		}
		c.wantLosses(0, "")
	})
}

func TestTopicRepeat_SubscriberReleasesEverything(t *testing.T) {
	forEachSubscriber(t, 1000, func(t *testing.T, c repeatCase) {
		c.publish(t, 10, 10, 300<<10)
		for range subscriberAttempts + 2 {
			c.in.answerAll(messaging.Released)
			c.Soon()
		}
		if got := c.in.Messages(); got != 3*subscriberAttempts {
			t.Errorf("%d deliveries, want %d", got, 3*subscriberAttempts)
		}
		c.wantFailed(t, 3)
		c.wantLosses(3, "its subscriber")
	})
}

// Qpid JMS withdraws its credit, releases its prefetch, and detaches later. Proton does not withdraw its credit.
func TestTopicRepeat_SubscriberReleasesItsPrefetchAndCloses(t *testing.T) {
	for _, withdraws := range []bool{true, false} {
		t.Run(fmt.Sprint("withdraws=", withdraws), func(t *testing.T) {
			forEachSubscriber(t, 100, func(t *testing.T, c repeatCase) {
				c.publish(t, 10, 10, 300<<10)
				if withdraws {
					c.in.SetCredit(0)
				}
				c.in.answerAll(messaging.Released)
				if withdraws {
					c.Soon()
				}
				c.check(c.in.Detach())
				c.wantFailed(t, 3)
				if c.kind.jms {
					c.wantLosses(3, "went away")
				} else {
					c.wantLosses(0, "")
				}
			})
		})
	}
}

// The publisher may have gone by the time that the subscriber fails.
func TestTopicRepeat_OutlastsThePublisher(t *testing.T) {
	forEachSubscriber(t, 100, func(t *testing.T, c repeatCase) {
		c.publish(t, 10)
		c.check(c.out.Detach())
		for range 2 {
			c.Soon()
			c.in.answer(messaging.Released)
			c.Soon()
			c.in.want(t, "the subscriber", 0)
		}
		c.in.answer(messaging.Accepted)
		c.wantLosses(0, "")
	})
}

func TestTopicRepeat_NotForOtherOutcomesOrAddresses(t *testing.T) {
	multicast := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Multicast}}}
	for name, c := range map[string]struct {
		options bubble.Options
		outcome messaging.DeliveryState
	}{
		"multicast":          {multicast, messaging.Released},
		"rejected":           {newsTopic, messaging.Rejected(nil)},
		"undeliverable here": {newsTopic, messaging.Modified(true, true, nil)},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, c.options, c.options)
			in, out := subscriberKinds[0].attach(n, "A", 10), plainPublisher.attach(n.at("A"), "news")
			n.Soon()
			out.send(t, 0, 10, false)
			n.Soon()
			in.answer(c.outcome)
			n.Soon()
			in.want(t, "the subscriber", 0)
			n.Idle()
		}))
	}
}

// An idle subscriber with a large prefetch neither stops its publisher nor makes the router keep all its messages.
func TestTopicRepeat_KeepsOnlyWhatMemoryAllows(t *testing.T) {
	const messages, size, free = 200, 100 << 10, 32 << 20
	for _, subscribers := range []int{1, 2} {
		t.Run(fmt.Sprint(subscribers), bubbles(func(t *testing.T) {
			n := newImplicitNet(t, newsTopic, newsTopic)
			n.Router("A").LeaveFree(free)
			var idle []*manualSubscriber
			for range subscribers {
				idle = append(idle, subscriberKinds[2].attach(n, "A", 2*messages))
			}
			out := jmsPublisher.attach(n.at("A"), "news")
			n.Soon()
			base := buffers.InUse()
			for i := range messages {
				out.send(t, i, size, false)
				n.Soon()
			}
			n.wantOutcomes(out.Sender, messages, 0)
			if used := buffers.InUse() - base; used > free/8 {
				t.Errorf("the router keeps %d KiB, want at most %d KiB", used>>10, free/8>>10)
			}
			lost := 0
			for _, in := range idle {
				in.answerAll(messaging.Released)
				n.Soon()
				repeated := in.answerAll(messaging.Accepted)
				if repeated == 0 {
					t.Error("no message was repeated")
				}
				lost += messages - repeated
			}
			n.wantLosses(lost, "its subscriber")
			n.Idle()
		}))
	}
}

// Messages that were kept while there was memory to spare do not stop their publisher when memory becomes short.
func TestTopicRepeat_GivesWayToThePublisher(t *testing.T) {
	for name, c := range map[string]struct {
		kind              subscriberKind
		subscribers, size int
	}{
		"alone":    {subscriberKinds[2], 1, 10_000},
		"together": {subscriberKinds[2], 2, 10_000},
		"batches":  {subscriberKinds[0], 1, 3000},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newImplicitNet(t, newsTopic, newsTopic)
			var idle []*manualSubscriber
			for range c.subscribers {
				idle = append(idle, c.kind.attach(n, "A", 1000))
			}
			out := jmsPublisher.attach(n.at("A"), "news")
			n.Soon()
			base := buffers.InUse()
			for i := range 200 {
				out.send(t, i, c.size, false)
			}
			wait(2)
			idle[0].Settle(amqp.DeliveryNumber(199), messaging.Accepted)
			kept := buffers.InUse() - base
			n.Router("A").LeaveFree(1 << 20)
			wait(2)
			if left := buffers.InUse() - base; kept < int64(200*c.size) || left > kept/2 {
				t.Errorf("the router kept %d KiB, and has %d KiB left", kept>>10, left>>10)
			}
			for _, in := range idle {
				n.check(in.Detach())
			}
			n.Idle()
		}))
	}
}
