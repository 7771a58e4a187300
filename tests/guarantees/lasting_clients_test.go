package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// This file has the clients of TestLasting.

// A publisher is an application that connects again whenever its link has ended. It resends nothing: an event without an outcome
// is not owed to any subscription, so a resent one is like a new one.
type publisher struct {
	*sender
	tenant string
	topic  string // empty for an anonymous link

	sendsSettled bool
	persistent   bool // its messages have a durable header
}

func (l *lastingRun) drawPublishers() {
	for i := range 2 + l.rng.IntN(2) {
		p := &publisher{sendsSettled: i > 0 && l.oneIn(3), persistent: l.oneIn(2)}
		if l.tenants && !l.oneIn(5) {
			p.tenant = acme
		}
		if !l.oneIn(3) {
			p.topic = pick(l.rng, l.topics)
		}
		l.publishers = append(l.publishers, p)
	}
}

// siteFor picks a running router among some, for a client of a tenant. It prefers edge routers.
func (l *lastingRun) siteFor(tenant string, ids []string) (at site, ok bool) {
	var routers []*bubble.Router
	for _, r := range l.live {
		if id := l.idOf(r); slices.Contains(ids, id) {
			routers = append(routers, r)
			if isEdge(id) {
				routers = append(routers, r)
			}
		}
	}
	if len(routers) == 0 {
		return at, false
	}
	at.router = pick(l.rng, routers)
	if l.logins[at.router.ID] != acmeLogin {
		at.hostname = strings.TrimSuffix(tenant, "/")
	}
	return at, true
}

// idOf returns the name that a router has in the topology.
func (l *lastingRun) idOf(r *bubble.Router) string {
	if l.mesh == nil {
		return "A"
	}
	return r.ID
}

func (l *lastingRun) connectPublisher(p *publisher) {
	at, ok := l.siteFor(p.tenant, l.routersOf(p.tenant))
	if !ok {
		return
	}
	a := amqptest.Sending(fmt.Sprintf("publisher%d@%s", len(l.senders), at.router.ID), 0, p.topic)
	if p.topic == bulletin {
		a.Target.Target.Capabilities = []amqp.Symbol{"topic"}
	}
	p.sender = l.senderOn(l.attach(at, a))
	p.presettled = p.sendsSettled
	l.logf("%s sends to %q in %q, pre-settled %v, persistent %v", p.name, p.topic, p.tenant, p.presettled, p.persistent)
}

// publish has a publisher send n events that are alike.
func (l *lastingRun) publish(p *publisher, n, bodyBytes int, topic, colour string) {
	t := traits{target: topic, colour: colour, durable: p.persistent, toJMSTopic: topic == bulletin}.template(bodyBytes, p.topic == "")
	t.target = p.tenant + topic
	p.enqueue(n, t)
}

// publishSome has most publishers send a few events.
func (l *lastingRun) publishSome() {
	for _, p := range l.publishers {
		if p.ended || l.oneIn(4) {
			continue
		}
		n, bodyBytes, topic := pick(l.rng, []int{1, 1, 1, 3}), 50, p.topic
		if l.largeEvents && l.oneIn(8) {
			n, bodyBytes = 1, largeEvent
		}
		if topic == "" {
			topic = pick(l.rng, l.topics)
		}
		l.publish(p, n, bodyBytes, topic, pick(l.rng, []string{"red", "blue"}))
	}
}

// attachFrame returns the attach of a worker. Some kinds can be named by the link, as in JMS, or by $share.
func (s *service) attachFrame(useJMS bool) *frames.Attach {
	a := amqptest.Receiving(s.name, 0, s.pattern)
	source := a.Source
	asJMSSubscriber(source)
	durable := s.isDurable() || s.kind == declaredService && useJMS
	switch {
	case s.kind == liveService, s.kind == durableService:
	case useJMS, s.kind == volatileService:
		a.Name += "|global"
		if s.kind == volatileService {
			a.Name += "-volatile1"
		}
		source.Capabilities = append(source.Capabilities, "shared", "global")
		source.ExpiryPolicy = "link-detach"
	default:
		source.Address, source.Capabilities = "$share/"+s.name+"/"+s.pattern, nil
	}
	if durable {
		source.Durable, source.ExpiryPolicy = 2, "never"
	}
	if s.colour != "" {
		withSelector(s.selector())(source)
	}
	return a
}

// attachTo opens a connection with one link to a service. It returns nil if none of its routers is running.
func (l *lastingRun) attachTo(s *service, a *frames.Attach) *link {
	at, ok := l.siteFor(s.tenant, s.homes)
	if !ok {
		return nil
	}
	container := fmt.Sprintf("%s.%d@%s", s.name, len(l.conns), at.router.ID)
	if s.kind == durableService {
		container = s.name + "-client"
	}
	return l.dial(container, at, config.RoleNormal).begin(0, false, sessionWindow).attach(a)
}

// staff gives a service its full number of workers, as far as routers are running.
func (l *lastingRun) staff(s *service) {
	s.workers = slices.DeleteFunc(s.workers, func(w *worker) bool { return w.ended || w.conn.closing })
	for len(s.workers) < s.size {
		link := l.attachTo(s, s.attachFrame(l.oneIn(2)))
		if link == nil {
			return
		}
		w := l.workerOn(link, pick(l.rng, []int{1, 10, 100}), pick(l.rng, []time.Duration{0, 0, 5})*time.Millisecond)
		w.decide = func() messaging.DeliveryState {
			if msg := w.pending[0].message; s.failing[msg] > 0 {
				s.failing[msg]--
				return messaging.Modified(true, false, nil)
			}
			return messaging.Accepted
		}
		receive := w.onDelivery
		w.onDelivery = func(d delivery) {
			l.noteDelivery(s, d)
			receive(d)
		}
		s.workers, s.ever[w] = append(s.workers, w), true
		l.logf("%s gets a worker at %s, prefetch %d", s.name, w.conn.router.ID, w.prefetch)
	}
}

// depart has a worker leave in any way that does not close a durable subscription.
func (l *lastingRun) depart(s *service, w *worker) {
	if w.ended {
		return
	}
	l.noteDeparture(s)
	how := pick(l.rng, waysOfLeaving)
	if how.closes && s.isDurable() {
		how = waysOfLeaving[0]
	}
	l.logf("a worker of %s at %s leaves: %s", s.name, w.conn.router.ID, how.name)
	s.leftAt = append(s.leftAt, time.Now())
	how.leave(w.link)
}

// closeLink has a worker close its link, which closes a durable subscription that has no other worker.
func (l *lastingRun) closeLink(s *service, w *worker) {
	if l.noteDeparture(s); !w.ended {
		l.logf("a worker of %s at %s closes its link", s.name, w.conn.router.ID)
		s.mayBeClosed = s.isDurable()
		s.leftAt = append(s.leftAt, time.Now())
		w.close()
	}
}

// unsubscribe ends an absent durable subscription as Qpid JMS does: it attaches without a source, and closes that link.
func (l *lastingRun) unsubscribe(s *service) {
	a := s.attachFrame(true)
	a.Source = nil
	if link := l.attachTo(s, a); link != nil {
		l.logf("a client at %s unsubscribes %s", link.conn.router.ID, s.name)
		link.onChange = func() {
			if link.open() {
				link.close()
			}
		}
	}
}

// readDeadLetters attaches a reader for each tenant.
func (l *lastingRun) readDeadLetters() (readers []*worker) {
	for _, tenant := range []string{"", acme} {
		if at, ok := l.siteFor(tenant, l.routersOf(tenant)); ok && (l.tenants || tenant == "") {
			w := l.worker(at, failedEvents, 10, 0)
			w.onBytes = func(d delivery, _ []byte) {
				l.deadLetters[tenant]++
				w.settle(d, messaging.Accepted)
			}
			readers = append(readers, w)
		}
	}
	return readers
}
