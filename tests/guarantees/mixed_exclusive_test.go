package guarantees

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
)

// This file adds an exclusive subscription to the topic of the mixed test. Its workers are ordinary consumers, so the ledger of named
// subscriptions and the check of order apply to it too.

const (
	exclusiveName = "journal" // the container ID and link name of every worker
	// seatPatience is how long a router may postpone the attach of a worker, until the previous one has left.
	seatPatience = 2 * time.Second
)

var exclusiveSource = &source{address: events + "/#", competing: true, redelivers: true, exclusive: true}

func (m *mixed) attachExclusive(at site) *link {
	a := amqptest.Receiving(exclusiveName, 0, exclusiveSource.address)
	a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	if at.settlesSecond {
		a.ReceiverSettleMode = amqp.ReceiverSettleSecond
	}
	return m.dial(exclusiveName, at, config.RoleNormal).begin(0, false, cmp.Or(at.window, sessionWindow)).attach(a)
}

// exclusiveWorker returns the latest worker of the exclusive subscription, or nil.
func (m *mixed) exclusiveWorker() *consumer {
	for _, c := range slices.Backward(m.consumers) {
		if c.subscription.source.exclusive {
			return c
		}
	}
	return nil
}

// seatedAt reports whether every router had heard of a worker at a time, even if its attach was postponed.
func (m *mixed) seatedAt(c *consumer, at time.Time) bool {
	if c != c.subscription.members[0] {
		at = at.Add(-seatPatience)
	}
	return c.attached && m.knownAt(c, at)
}

// addExclusiveWorker attaches the next worker at any router. If the previous one is still there, it is taken over.
func (m *mixed) addExclusiveWorker(plain bool) {
	old := m.exclusiveWorker()
	c := m.addConsumer(pick(m.rng, m.live), topicKind, exclusiveSource, plain)
	m.logf("that is worker %d of the exclusive subscription, at %s", len(c.subscription.members), c.conn.router.ID)
	if old == nil || old.ended {
		return
	}
	if old.leftAt.IsZero() {
		old.leftAt, old.keepsLink = time.Now(), true
	}
	old.abrupt, old.replaced = true, true
	m.coverage["exclusive workers that were taken over"]++
	old.resume()
	m.after(seatPatience+2*m.propagation(), func() {
		stalled := slices.ContainsFunc(m.network.stalls, func(p *period) bool { return p.overlaps(old.attachedAt, time.Now()) })
		if old.open() && c.stays() && !stalled && !m.disrupted(old.attachedAt, time.Now()) {
			m.violation("two exclusive workers", "at %s and %s", old.conn.router.ID, c.conn.router.ID)
		}
		old.conn.abort()
	})
}

// wasReplaced reports whether a link has ended because the next worker has taken its exclusive subscription over.
func (m *mixed) wasReplaced(l *link) bool {
	isStolen := l.cause != nil && l.cause.Condition == amqp.CondStolen
	return isStolen && slices.ContainsFunc(m.consumers, func(c *consumer) bool { return c.link == l && c.replaced })
}

// exclusiveWorkerChanges has the worker leave, or the next one attach. Events are published on either side of that.
func (m *mixed) exclusiveWorkerChanges() {
	c := m.exclusiveWorker()
	if len(m.live) == 0 || (!c.attached && !c.ended) {
		return
	}
	publish := func() {
		if to := m.drawTarget(topicKind); to != nil {
			m.sendBatch(m.addProducer(pick(m.rng, m.live), to, nil))
		}
	}
	if !c.stays() || (m.knownAt(c, time.Now()) && m.rng.IntN(4) == 0) {
		publish()
		m.addExclusiveWorker(m.rng.IntN(2) == 0)
		return
	}
	publish()
	m.sleep(m.upTo(m.propagation()))
	if !c.stays() {
		return
	}
	how := pick(m.rng, waysOfLeaving)
	if m.rng.IntN(3) == 0 {
		how = waysOfLeaving[len(waysOfLeaving)-1]
	}
	m.logf("the exclusive worker leaves: %s", how.name)
	m.coverage["exclusive workers that left: "+how.name]++
	c.leftAt, c.abrupt, c.keepsLink = time.Now(), true, !how.closes
	how.leave(c.link)
	c.resume()
	m.sleep(m.upTo(2 * m.propagation()))
	publish()
}

func (c *consumer) mayHaveClosedLink() bool { return !c.leftAt.IsZero() && !c.keepsLink }

// endExclusiveAbsence attaches a worker if publishers may be waiting for one. A subscription that is certainly closed stays without,
// so that heal checks that its publishers go on.
func (m *mixed) endExclusiveAbsence() {
	c := m.exclusiveWorker()
	switch {
	case c == nil, c.stays():
	case c.mayHaveClosedLink() && c.attached && c.ended && !c.expelled && !m.disrupted(c.attachedAt, time.Now()):
		m.coverage["runs in which publishers go on beside a closed subscription"]++
	default:
		m.addExclusiveWorker(true)
		m.sleep(seatPatience + m.propagation())
	}
}

// knownSince returns the last worker of an exclusive subscription of which every router had heard when a message was sent. It returns
// nil if there is none, or if a fault or keepTime may have made a router forget the subscription before the given end.
func (m *mixed) knownSince(s *subscription, msg *message, end time.Time) *consumer {
	for _, c := range slices.Backward(s.members) {
		if !m.seatedAt(c, msg.sentAt) {
			continue
		}
		if m.disrupted(c.attachedAt, end) || end.Sub(c.attachedAt) >= keepTime {
			return nil
		}
		return c
	}
	return nil
}

// holdsPublisher reports whether s is exclusive, and the sender of a message had to wait for it, with or without a worker.
func (m *mixed) holdsPublisher(s *subscription, msg *message) bool {
	if !s.source.exclusive || !s.wants(msg.template) || m.patience {
		return false
	}
	known := m.knownSince(s, msg, msg.outcomeAt)
	return known != nil && !slices.ContainsFunc(s.members[slices.Index(s.members, known):], func(c *consumer) bool {
		return c.mayHaveClosedLink() && !c.leftAt.After(msg.outcomeAt)
	})
}

// checkExclusive checks that the subscription has processed every accepted message, also if it had no worker when that was published.
// Only a closed subscription may accept a message in advance, and lose it if it then counts a loss.
func (m *mixed) checkExclusive() {
	if !m.exclusive {
		return
	}
	s := m.exclusiveWorker().subscription
	counted, _, atEdges := m.lostBy(s)
	for _, msg := range m.messages {
		accepted := msg.hasOutcome && msg.outcome == messaging.StateAccepted
		if !accepted || !s.wants(msg.template) || m.endangered(msg) {
			continue
		}
		state := "had a worker"
		switch holds := m.holdsPublisher(s, msg); {
		case holds && !m.processed(s, msg):
			m.violation("accepted although the exclusive subscription has not processed it", "%s", m.describe(msg))
		case !holds && m.knownSince(s, msg, time.Now()) == nil:
			continue
		case !m.processed(s, msg) && counted+atEdges == 0:
			m.violation("a closed subscription keeps what it accepts", "%s", m.describe(msg))
		case !holds:
			state = "may have been closed"
		case !m.inForce(s, msg.sentAt, msg.outcomeAt):
			state = "was absent"
		}
		m.coverage[fmt.Sprintf("accepted messages checked for an exclusive subscription that %s", state)]++
	}
}
