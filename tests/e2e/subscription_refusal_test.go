package e2e

import (
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// A receiver that asks for a subscription gets one, or a refusal that says why. It never competes with other receivers.

func wantNoSubscription(t *testing.T, s *rawclient.Session, source string, o rawclient.ReceiverOptions, why string) {
	t.Helper()
	if _, err := s.Receiver(source, o); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("the attach to %s ends with %v, want %q", source, err, why)
	}
}

// sharing asks for a shared subscription without the capability topic.
func sharing(name string) rawclient.ReceiverOptions {
	return rawclient.ReceiverOptions{Name: name, Credit: 100, Attach: func(a *frames.Attach) {
		a.Source.Capabilities = []amqp.Symbol{"shared", "global"}
	}}
}

func TestSubscriber_IsRefusedWithTheReason(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := bubble.Options{Addresses: []config.Address{
			{Prefix: "jobs", WorkQueue: true},
			{Prefix: "single", SingleActive: true},
			{Prefix: "invoices", Waypoint: true, EgressPhase: 1},
			{Prefix: "spare", Fallback: true},
			{Prefix: "even", Distribution: config.Balanced},
			{Prefix: "near", Distribution: config.Closest},
			{Prefix: "all", Distribution: config.Multicast},
		}}
		n := newImplicitNet(t, o, o)
		for source, why := range map[string]string{
			"jobs":     `"jobs" is a work queue`,
			"single":   `"single" is a work queue`,
			"invoices": `"invoices" is a waypoint`,
			"spare":    `"spare" has enableFallback`,
			"even":     `"even" has distribution: balanced`,
			"near":     `"near" has distribution: closest`,
			"news/*":   `the wildcard in "news/*" works only on topics`,
			"all":      `"all" has distribution: multicast`,
		} {
			for _, id := range []string{"A", "E"} {
				if source != "all" { // where each receiver gets every message
					wantNoSubscription(t, n.at(id), source, jmsSubscriber, why)
				}
				wantNoSubscription(t, n.at(id), source, jmsWorker, why)
				wantNoSubscription(t, n.at(id), source, sharing("work"), why)
				wantNoSubscription(t, n.at(id), "$share/work/"+source, plainReceiver, why)
			}
		}
	})(t)
}

func TestSubscriber_IsDetachedIfOnlyTheInteriorRouterHasTheQueue(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{Addresses: []config.Address{{Prefix: "jobs", WorkQueue: true}}}, bubble.Options{})
		in := n.Router("E").Connect("in")
		in.Write(jmsConsumer(0, "jobs", "topic"), amqptest.Flow(0, 0, 10))
		n.Soon()
		if f := in.Until("", "detach"); !strings.Contains(f.Text, "is a work queue") {
			t.Errorf("the subscriber gets %s", f.Text)
		}
	})(t)
}

func TestSubscriber_SharedImpliesTopic(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newImplicitNet(t, bubble.Options{}, bubble.Options{})
		first := []*numberLog{logNumbers(n.at("F"), "news", sharing("first")), logNumbers(n.at("A"), "news", sharing("first|2"))}
		second, third := logNumbers(n.at("B"), "news", sharing("second")), logNumbers(n.at("G"), "$share/third/news", plainReceiver)
		out := plainPublisher.attach(n.at("E"), "news")
		n.Soon()
		for i := range 4 {
			out.send(t, i, 10, false)
		}
		n.wantOutcomes(out.Sender, 4, 0)
		wantBetween(t, "the first subscription", first, 0, 1, 2, 3)
		second.want(t, "the second subscription", 0, 1, 2, 3)
		third.want(t, "the third subscription", 0, 1, 2, 3)
	})(t)
}

func TestSubscriber_HasTheLimitsOfItsSection(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", UnsettledTimeout: 3e9}}}
	ways(t, o, func(_ *network, from, to *bubble.Router) {
		in := to.Connect("in")
		in.Write(jmsConsumer(0, "news", "topic"), amqptest.Flow(0, 0, 10))
		out := publishOn(from.Connect("out"), "news")
		out.send(false, addressedTo("news")...)
		in.Until("", "transfer")
		wait(6)
		out.Until("the subscriber has not settled in time", "disposition first=0 settled ~modified")
	})
}

func TestSubscriber_GetsOnlyWholeMessages(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", WholeBytes: 1 << 20}}}
	ways(t, o, func(_ *network, from, to *bubble.Router) {
		subscribers := []*amqptest.Peer{to.Connect("first"), to.Connect("second")}
		for _, in := range subscribers {
			in.Write(jmsConsumer(0, "news", "topic"), amqptest.Flow(0, 0, 10))
		}
		out := publishOn(from.Connect("out"), "news")
		f := amqptest.Transfer(0, 0)
		for part := range slices.Chunk(amqptest.Message(make([]byte, 200_000)), 16_000) {
			out.Write(amqptest.With(amqptest.More(f), part))
			f = amqptest.Next(0)
		}
		wait(2)
		for _, in := range subscribers {
			wantFrames(in, "transfer", 0)
		}
		out.Write(f)
		wait(1)
		for _, in := range subscribers {
			in.Message("each subscriber gets the complete message")
			in.Write(amqptest.Accept(0))
		}
		out.Until("", "disposition first=0 settled state=accepted")
	})
}

// With withoutReceiver: release, a JMS publisher hears that there is no subscriber.
func TestSubscriber_IsMissedIfTheSectionSaysSo(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := bubble.Options{Addresses: []config.Address{{Prefix: "news", WithoutReceiver: "release"}}}
		n := newImplicitNet(t, o, o)
		out := jmsPublisher.attach(n.at("E"), "news")
		wait(2)
		out.send(t, 0, 10, false)
		n.wantOutcomes(out.Sender, 0, 1)
		first, second := logNumbers(n.at("B"), "news", jmsSubscriber), logNumbers(n.at("F"), "news", jmsSubscriber)
		n.Soon()
		out.send(t, 1, 10, false)
		n.Soon()
		first.want(t, "a subscriber", 1)
		second.want(t, "another subscriber", 1)
	})(t)
}

func TestSubscriber_IsRefusedOnceTheSectionNamesBalanced(t *testing.T) {
	bubbles(func(t *testing.T) {
		section := bubble.Address()
		section.Prefix = "news"
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{section}})
		r.Connect("before").Attach(jmsConsumer(0, "news", "topic"))
		section.DistributionOmitted = false
		r.ReloadWith(section)
		after := r.Connect("after")
		after.Write(jmsConsumer(0, "news", "topic"))
		after.Until("", "detach ~amqp:invalid-field")
	})(t)
}
