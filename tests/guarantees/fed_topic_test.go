package guarantees

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A feedCase is a subscription to an address that an auto-link feeds from a broker.
type feedCase struct {
	name, fed, source string
	selector          string
	jms               bool
}

var feedCases = []feedCase{
	{name: "topic", fed: event, source: event},
	{name: "selector", fed: event, source: event, selector: "colour = 'red'"},
	{name: "wildcard", fed: event, source: events + "/#"},
	{name: "wildcard-selector", fed: event, source: events + "/#", selector: "colour = 'red'"},
	{name: "shared", fed: event, source: "$share/g/" + event},
	{name: "shared-selector", fed: event, source: "$share/g/" + event, selector: "colour = 'red'"},
	{name: "jms", fed: event, source: event, jms: true},
	{name: "jms-unconfigured", fed: "news", source: "news", jms: true},
	{name: "multicast", fed: topic, source: topic},
}

func (c feedCase) options() (list []func(*messaging.Source)) {
	if c.selector != "" {
		list = append(list, withSelector(c.selector))
	}
	if c.jms {
		list = append(list, asJMSSubscriber)
	}
	return list
}

// overFeeds runs a scenario for each kind of subscription. The broker is at the near end, and the subscribers at the far end.
func overFeeds(t *testing.T, scenario func(*run, *broker, feedCase)) {
	slow.Matrix(t, 3)
	for _, routers := range []string{"A", "A-B", "A-E", "E-A", "E1-A-B-E2"} {
		for _, c := range feedCases {
			p := path{name: routers, routers: strings.Split(routers, "-"), configure: func(o *bubble.Options) {
				o.AutoLinks = []config.AutoLink{{Address: c.fed, ContainerID: brokerID, In: true}}
			}}
			t.Run(routers+"/"+c.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, rtt: 6 * time.Millisecond}, func(r *run) {
					r.far.jms = c.jms
					b := r.startBroker(site{router: r.near.router})
					scenario(r, b, c)
					b.close()
					r.sleep(propagation)
				})
			})
		}
	}
}

// store gives the broker n messages of a colour, as a JMS publisher of a topic would have sent them.
// The colour is their subject too.
func (b *broker) store(ledger *run, n int, colour string) { b.storeSized(ledger, n, colour, 100) }

func (b *broker) storeSized(ledger *run, n int, colour string, bodyBytes int) {
	sections := &messaging.Message{
		Properties: &messaging.Properties{Subject: colour}, ApplicationProperties: encoding.Map{{Key: "colour", Value: colour}},
	}
	bareBytes := len(newTemplate(sections, bodyBytes).prefix)
	sections.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-dest"), Value: int8(1)}}
	t := newTemplate(sections, bodyBytes)
	t.bare = len(t.prefix) - bareBytes
	publisher := &sender{link: &link{name: "the broker's publisher"}}
	for range n {
		m := &message{number: len(ledger.messages) + 1, template: t, sender: publisher, stored: true}
		ledger.messages, b.queue = append(ledger.messages, m), append(b.queue, m)
	}
	b.wake.Broadcast()
}

// leaveAfter makes the worker close its connection when it has accepted n messages. It leaves the others unsettled.
func (w *worker) leaveAfter(n int) {
	w.jobTime = time.Millisecond
	w.decide = func() messaging.DeliveryState {
		n--
		if n == 0 {
			w.state = stopped
			w.conn.run.after(0, w.close)
		}
		return messaging.Accepted
	}
}

// isDeletedUnseen reports whether the broker no longer has a message that no subscriber has accepted.
func isDeletedUnseen(m *message) bool { return m.deleted && len(m.verdicts) == 0 }

func TestDepartingSubscriberLeavesTheBrokerItsMessages(t *testing.T) {
	overFeeds(t, func(r *run, b *broker, c feedCase) {
		b.store(r, 600, "red")
		for visit := range 3 {
			w := r.worker(r.far, c.source, 200, 0, c.options()...)
			w.leaveAfter(10)
			r.await(timeout, "the end of the visit", func() bool { return w.ended })
			r.sleep(5 * time.Second)
			if deleted := b.outcomes[messaging.StateAccepted]; deleted != 10*(visit+1) || slices.ContainsFunc(r.messages, isDeletedUnseen) {
				r.Fatalf("the broker has deleted %d messages after %d visits of 10", deleted, visit+1)
			}
		}
		if strings.HasPrefix(c.source, "$share/") {
			r.sleep(keepTime) // until then, the subscription keeps what has been fetched for it
		}
		if len(b.queue) != 570 {
			r.Errorf("the broker has got back %d of the 570 other messages", len(b.queue))
		}
		returned := r.requeued
		r.sleep(5 * time.Second)
		if r.requeued != returned {
			r.Errorf("without a subscriber, the router has fetched and returned %d messages", r.requeued-returned)
		}
		for _, router := range r.routers {
			for _, p := range router.Inside().Problems() {
				if p.Kind == "subscription-loss" {
					r.Errorf("%s reports a loss: %s", router.ID, p.Text)
				}
			}
		}
	})
}

// An absent shared subscription keeps its jobs, but leaves it to the other subscribers what the broker hears.
func TestAbsentSubscriptionDoesNotHoldUpABroker(t *testing.T) {
	overFeeds(t, func(r *run, b *broker, c feedCase) {
		const absent = "$share/absent/" + event
		if c.fed != event {
			r.Skip("the address has no shared subscriptions")
		}
		first := r.worker(r.far, absent, 10, 0)
		r.sleep(propagation)
		first.close()
		w := r.worker(r.far, c.source, 10, 0, c.options()...)
		r.sleep(propagation)
		b.store(r, 600, "red")
		r.awaitReceived(timeout, 600, w)
		r.sleep(propagation)
		if deleted := b.outcomes[messaging.StateAccepted]; deleted != 600 || r.requeued > 0 {
			r.Errorf("the broker has deleted %d of 600 messages, and got %d back", deleted, r.requeued)
		}
		r.awaitReceived(timeout, 600, r.worker(r.far, absent, 10, 0))
	})
}

// A message that the broker got back would be fetched and refused again, for ever.
func TestFilteredOutMessagesOfABrokerAreAccepted(t *testing.T) {
	overFeeds(t, func(r *run, b *broker, c feedCase) {
		c.selector = "colour = 'red'"
		w := r.worker(r.far, c.source, 10, 0, c.options()...)
		r.sleep(propagation)
		b.store(r, 300, "blue")
		b.store(r, 5, "red")
		r.awaitReceived(timeout, 5, w)
		r.sleep(propagation)
		if len(b.queue) > 0 || r.requeued > 0 {
			r.Errorf("the broker still has %d messages, and got %d back", len(b.queue), r.requeued)
		}
	})
}

// In the mixed test, the auto-link of the broker feedID feeds fedTopic. That of exchangeFeedID feeds fedExchange, which is bound
// to fedBinding.
const feedID, fedTopic, exchangeFeedID, fedBinding = "feed", "fed", "exchange-feed", "painted"

// subscriberVisitsFeed is a probe of the mixed test: a subscriber at any router takes a few of a broker's messages and leaves.
func (m *mixed) subscriberVisitsFeed() {
	const rule = "a broker deletes only messages that a subscriber has accepted"
	m.visitFeed(rule, feedID, fedTopic, fedTopic+"/#", "$share/feed/"+fedTopic)
}

// receiverVisitsExchangeFeed is the same probe for the receiver of a binding.
func (m *mixed) receiverVisitsExchangeFeed() {
	m.visitFeed("a broker deletes only messages that a binding's receiver has accepted", exchangeFeedID, fedBinding)
}

// visitFeed runs once for each rule, because its broker has a single auto-link.
func (m *mixed) visitFeed(rule, container string, sources ...string) {
	at := slices.IndexFunc(m.live, func(r *bubble.Router) bool { return r.ID == "A" })
	if at < 0 || slices.ContainsFunc(m.probes, func(p *probe) bool { return p.rule == rule }) {
		return
	}
	p := m.startProbe(rule, 2)
	p.sites[0].router = m.live[at]
	b := &broker{conn: m.dial(container, p.sites[0], config.RoleRouteContainer)}
	p.conns = append(p.conns, b.conn)
	b.accept = func(l *link) {
		l.run = p.ledger
		b.addConsumer(l)
	}
	b.store(p.ledger, 100, "red")
	source := pick(m.rng, sources)
	w, isShared := p.receive(p.sites[1], source, 20), strings.HasPrefix(source, "$share/")
	isAway := func(m *message) bool { return !m.stored && len(m.verdicts) == 0 }
	w.leaveAfter(5)
	isMistreated := func(m *message) bool { return (m.deleted && len(m.verdicts) == 0) || m.requeues > 5 }
	p.await(func() bool {
		// The messages for an exchange or a shared subscription stay in the router, and the others go back to the broker.
		areBack := container != feedID || isShared || !slices.ContainsFunc(p.ledger.messages, isAway)
		return w.ended && areBack && !slices.ContainsFunc(p.ledger.messages, isMistreated)
	})
}
