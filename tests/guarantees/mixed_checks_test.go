package guarantees

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/forward"
)

func (m *mixed) describe(msg *message) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v (%d bytes to %s at %v", msg, msg.size, msg.target, msg.sentAt.Sub(m.start))
	if msg.hasOutcome {
		fmt.Fprintf(&b, ", %v at %v", msg.outcome, msg.outcomeAt.Sub(m.start))
	}
	for _, w := range msg.receivers {
		fmt.Fprintf(&b, ", to %s", w.name)
	}
	for _, v := range msg.verdicts {
		fmt.Fprintf(&b, ", %v by %s", v.outcome, v.by.name)
	}
	return b.String() + ")"
}

// routerStatus lists the addresses at which something is under way, and the problems.
func (m *mixed) routerStatus() string {
	var b strings.Builder
	for _, r := range m.live {
		r.Inside().Shared.Table.All(func(a *forward.Address) {
			if v := a.Measure(); v.Waiting > 0 || v.Outstanding > 0 || a.View().Wanted > 0 {
				fmt.Fprintf(&b, "%s %.40s: %+v %+v\n", r.ID, a.Key, v, a.Far())
			}
		})
		for _, p := range r.Inside().Problems() {
			fmt.Fprintf(&b, "%s has the problem %s: %s\n", r.ID, p.Kind, p.Text)
		}
	}
	return b.String()
}

// knownAt reports whether every router had heard of a consumer at a time.
func (m *mixed) knownAt(c *consumer, at time.Time) bool {
	known := c.attachedAt.Add(m.propagation())
	for _, stall := range m.network.stalls {
		if stall.overlaps(c.attachedAt, known) {
			known = stall.end.Add(m.propagation())
		}
	}
	return !at.Before(known)
}

// covers reports whether a subscription has a receiver for a message, from before it was sent until now.
func (m *mixed) covers(s *subscription, t *template, sentAt time.Time) bool {
	if !s.wants(t) {
		return false
	}
	if s.kind == alarmKind && s.source.fallback && m.everHad(s.kind, func(c *consumer) bool { return !c.fallback }) {
		return false
	}
	return slices.ContainsFunc(s.members, func(c *consumer) bool { return c.stays() && m.knownAt(c, sentAt) })
}

func (m *mixed) hasReceiver(t *template) bool {
	return slices.ContainsFunc(m.subscriptions, func(s *subscription) bool { return m.covers(s, t, time.Now()) })
}

func (m *mixed) everHad(k *kind, is func(*consumer) bool) bool {
	return slices.ContainsFunc(m.consumers, func(c *consumer) bool { return c.subscription.kind == k && is(c) })
}

// receipts are the members that got a message, in the order of its arrival.
func (m *mixed) receipts(s *subscription, msg *message) (list []*consumer) {
	for _, w := range msg.receivers {
		if c := m.consumerOf[w]; c.subscription == s {
			list = append(list, c)
		}
	}
	return list
}

func (s *subscription) lostMember(since time.Time) bool {
	return slices.ContainsFunc(s.members, func(c *consumer) bool { return c.vanished(since) })
}

// owed reports whether a subscription must get a message.
func (m *mixed) owed(s *subscription, msg *message) bool {
	return m.covers(s, msg.template, msg.sentAt) && m.exceptionAt(s, msg) == ""
}

// redelivers reports whether a message survives the loss of its receiver.
func (s *subscription) redelivers(msg *message) bool {
	if s.kind.settler == byBroker {
		return true
	}
	return s.keeps(msg) && !msg.sender.presettled && !msg.streamed() && msg.sender.open()
}

// keeps reports whether the address always sends the messages of a receiver that has left again, for senders of this kind.
func (s *subscription) keeps(msg *message) bool {
	return s.source.redelivers || (s.source.outlasts && !msg.sender.anonymous())
}

// awaitsReceiver reports whether a message may be waiting for the next receiver. In the end, every address has one. The messages of an
// anonymous sender wait only for guestPatience, which awaitProgress outlasts.
func (m *mixed) awaitsReceiver(msg *message) bool {
	holds := slices.ContainsFunc(msg.kind.sources, func(s source) bool { return s.outlasts })
	return holds && msg.sender.open() && !msg.sender.anonymous() && !m.everHad(msg.kind, (*consumer).stays)
}

// lacks says what is still due to a message; nothing if it is done with.
func (m *mixed) lacks(msg *message) string {
	switch s := msg.sender; {
	case msg.aborted:
		return ""
	case m.awaitsReceiver(msg):
		return ""
	case s.open() && !msg.complete:
		return "is half sent"
	case s.open() && !s.presettled && !msg.hasOutcome:
		return "has no outcome"
	}
	for _, s := range m.subscriptions {
		if s.wants(msg.template) && len(m.receipts(s, msg)) == 0 && m.owed(s, msg) {
			return fmt.Sprintf("has not reached %q of %s", s.source.address, s.members[0].name)
		}
	}
	return ""
}

func (m *mixed) checkMessages() {
	var dropped []*message
	for _, msg := range m.messages {
		m.countCoverage(msg)
		if lack := m.lacks(msg); lack != "" {
			m.violation("loss", "%s %s", m.describe(msg), lack)
		}
		for _, s := range m.subscriptions {
			m.checkReceipts(s, msg)
		}
		if msg.hasOutcome {
			m.checkOutcome(msg)
		}
		if m.dropped(msg) {
			dropped = append(dropped, msg)
		}
	}
	if len(dropped) > m.tally().dropped {
		m.violation("uncounted drops", "%d pre-settled messages, from %s to %s; counted: %v",
			len(dropped), m.describe(dropped[0]), m.describe(dropped[len(dropped)-1]), m.drops())
	}
}

// dropped reports whether a router has dropped a pre-settled message, and so must have counted it.
func (m *mixed) dropped(msg *message) bool {
	p := m.producerOf[msg.sender]
	switch {
	case !p.presettled, !msg.complete, len(msg.receivers) > 0, msg.kind.settler != byReceivers:
		return false
	case p.killed(), m.inOutage(msg):
		return false
	}
	return !m.everHad(msg.kind, func(c *consumer) bool { return c.vanished(msg.sentAt) })
}

func (m *mixed) checkReceipts(s *subscription, msg *message) {
	receipts := m.receipts(s, msg)
	if len(receipts) == 0 {
		return
	}
	if !s.wants(msg.template) {
		m.violation("misrouted", "%s", m.describe(msg))
	}
	// An implicit topic is an ordinary address while it has no subscribers, and so is an exchange at all routers but its own.
	direct := !msg.sender.anonymous() && !msg.sender.presettled
	heldForGuest := msg.sender.anonymous() && !msg.sender.presettled && s.source.outlasts // see guestPatience
	keeps := s.keeps(msg) || heldForGuest || (direct && s.kind == implicitKind && s.source.competing)
	allowed := 1
	for _, c := range receipts {
		if (keeps || c.polls) && c.vanished(msg.sentAt) {
			allowed++
		}
	}
	refused := 0
	for _, v := range msg.verdicts {
		if m.consumerOf[v.by].subscription == s && v.outcome != messaging.StateAccepted {
			refused++
		}
	}
	atTopic := (s.kind == topicKind || s.kind == implicitKind || s.kind == wildcardKind) && !s.source.competing
	if s.source.named() || s.kind.settler == byBroker || atTopic {
		allowed += refused
	} else if slices.ContainsFunc(receipts, msg.orphanReleasedBy) {
		allowed++
	}
	if s.source.named() && m.mayTimeOut(msg) && m.slowFor(s, msg) { // the subscription has taken the job back, and tried it again
		allowed++
	}
	// While routers disagree on the routes, copies of a multicast can take two paths.
	repeatsInOutage := keeps || (direct && s.kind == exchangeKind) || !s.source.competing && s.kind.fansOut()
	if len(receipts) > allowed && (!repeatsInOutage || !m.inOutage(msg)) {
		m.violation("duplicate", "%s", m.describe(msg))
	}
}

// orphanReleasedBy reports whether c has released a message whose sender left without an outcome. An edge router offers
// that again, since nobody else can.
func (msg *message) orphanReleasedBy(c *consumer) bool {
	released := func(v verdict) bool { return v.by == c.worker && v.outcome == messaging.StateReleased }
	return isEdge(msg.sender.conn.router.ID) && msg.sender.ended && !msg.hasOutcome && slices.ContainsFunc(msg.verdicts, released)
}

// precedence orders outcomes as a sender with several receivers sees them.
var precedence = []messaging.StateKind{messaging.StateReleased, messaging.StateModified, messaging.StateAccepted, messaging.StateRejected}

// hidesLiveRejection reports whether the sender is not to hear of a live subscriber's rejection, because it has waited for a named
// subscription. That is certain if the subscription was in force and a worker has answered. Otherwise the outcome decides.
func (m *mixed) hidesLiveRejection(msg *message) bool {
	return slices.ContainsFunc(m.subscriptions, func(s *subscription) bool {
		if !s.source.named() || !s.wants(msg.template) || s.members[0].attachedAt.After(msg.outcomeAt) {
			return false
		}
		waited := len(m.verdictsOf(s, msg)) > 0 && m.inForce(s, msg.sentAt, msg.outcomeAt)
		return waited || msg.outcome != messaging.StateRejected
	})
}

func (m *mixed) checkOutcome(msg *message) {
	switch msg.kind.settler {
	case byRouter:
		return
	case byBroker:
		if msg.outcome == messaging.StateAccepted && len(msg.receivers) == 0 && !msg.stored && !m.inOutage(msg) {
			m.violation("accepted but not stored", "%s", m.describe(msg))
		}
		return
	}
	last := map[*subscription]messaging.StateKind{}
	for _, v := range msg.verdicts {
		s := m.consumerOf[v.by].subscription
		last[s] = v.outcome
		if s.source.named() && v.outcome != messaging.StateAccepted {
			last[s] = messaging.StateRejected
		}
	}
	for _, w := range msg.receivers {
		if c := m.consumerOf[w]; c.acceptedEarly {
			last[c.subscription] = messaging.StateAccepted
		}
	}
	if m.hidesLiveRejection(msg) {
		maps.DeleteFunc(last, func(s *subscription, outcome messaging.StateKind) bool {
			return outcome == messaging.StateRejected && !s.source.named()
		})
	}
	want, accepted := messaging.StateNone, false
	for _, outcome := range last {
		if accepted = accepted || outcome == messaging.StateAccepted; slices.Index(precedence, outcome) > slices.Index(precedence, want) {
			want = outcome
		}
	}
	disturbed := m.endangered(msg) || m.everHad(msg.kind, func(c *consumer) bool { return c.vanished(msg.sentAt) })
	skipped := slices.ContainsFunc(m.subscriptions, func(s *subscription) bool { return m.maySkip(s, msg) })
	unselected := msg.kind.settler == byMatching && len(msg.receivers) == 0
	// A worker that an outage has cut off can give its verdict after the one that took over.
	takenOver := m.inOutage(msg) && slices.ContainsFunc(msg.verdicts, func(v verdict) bool { return v.outcome == messaging.StateAccepted })
	releasedBySuccessor := takenOver && len(last) == 1 &&
		slices.ContainsFunc(msg.verdicts, func(v verdict) bool { return v.outcome == messaging.StateReleased })
	switch got := msg.outcome; {
	case got == messaging.StateAccepted && want != messaging.StateRejected && m.mayBeKeptForAbsent(msg):
	case got == messaging.StateAccepted && !accepted && !unselected && !takenOver && !m.mayBeKeptForAbsent(msg):
		m.violation("accepted by no receiver", "%s", m.describe(msg))
	case got == messaging.StateReleased && accepted && !releasedBySuccessor:
		m.violation("released although a receiver accepted it", "%s", m.describe(msg))
	case disturbed, skipped, want == messaging.StateNone, m.unresolvedInShare(msg):
	case got != want:
		m.violation("wrong outcome", "%s", m.describe(msg))
	case got != messaging.StateAccepted && got != messaging.StateReleased && !bytes.Contains(msg.outcomeRaw, []byte(refusalText)) && !isGivenUp(msg):
		m.violation("outcome without its fields", "%s", m.describe(msg))
	}
}

// mayChangeReceiver reports whether a message of a subscription may have waited for another receiver first.
func (m *mixed) mayChangeReceiver(s *subscription) bool {
	first := s.members[0]
	switch {
	case s.source.exclusive: // the next worker gets the messages in order too
		return m.refusals || (m.patience && len(s.members) > 1)
	case s.kind.settler == byBroker:
		return m.requeued > 0 || len(s.members) > 1
	case s.kind == alarmKind, s.kind == fallbackKind:
		if m.everHad(s.kind, func(c *consumer) bool { return c.fallback != first.fallback }) {
			return true
		}
	case s.source.named() && m.patience && len(s.members) > 1: // a skipped worker gives back what it has not been sent
		return true
	case len(s.members) > 1 && (m.files || slices.Max(m.sizes) > int(defaultLimits.UnboundBytes)): // from behind a slow stream
		return true
	case s.source.named() && m.refusals:
		return true
	}
	return len(s.members) > 1 && slices.ContainsFunc(s.members, func(c *consumer) bool { return c.conn.router != first.conn.router || !c.stays() })
}

func (m *mixed) checkOrderAt(c *consumer) {
	type flow struct {
		sender   *sender
		target   string
		priority uint8
	}
	newest := map[flow]*message{}
	seen := map[*message]bool{}
	for _, msg := range c.received {
		f := flow{msg.sender, msg.target, msg.priority}
		askedAgain := seen[msg] && slices.ContainsFunc(msg.verdicts, func(v verdict) bool { return v.by == c.worker && v.retry })
		timedOut := seen[msg] && c.subscription.source.exclusive && m.mayTimeOut(msg)
		seen[msg] = true
		switch before := newest[f]; {
		case askedAgain, timedOut:
		case before == nil || before.number <= msg.number:
			newest[f] = msg
		case m.inOutage(msg), m.publishedLate(c, msg), m.beforeDelegation(c, msg), msg.orphanReleasedBy(c):
		default:
			m.violation("order", "%s got %s after %s", c.name, m.describe(msg), m.describe(before))
		}
	}
}

func (m *mixed) checkClients() {
	for _, c := range m.consumers {
		if !m.mayChangeReceiver(c.subscription) {
			m.checkOrderAt(c)
		}
		if c.open() && len(c.awaitsRouter) > 0 {
			m.violation("no second settlement", "%d messages of %s", len(c.awaitsRouter), c.name)
		}
		if !c.leftAt.IsZero() && !c.ended {
			m.violation("drain without end", "%s, credit %d", c.name, c.link.credit())
		}
	}
	for _, p := range m.producers {
		if p.open() && p.credit() == 0 {
			m.violation("no credit", "%s", p.name)
		}
	}
	for _, c := range m.conns {
		for _, l := range c.links {
			excused := l.expelled && (m.disrupted(m.lastRead(l), l.endedAt) || m.recovery.depot.excuses(l))
			if l.expelled && c.accept == nil && !excused && !l.overQuota && !c.expectsHangUp && !l.mayBeUnrouted && !m.wasReplaced(l) {
				m.violation("link ended without a fault", "%s", l.name)
			}
		}
	}
}

// lastRead is a time at which a link that has ended was certainly up to date with its socket.
func (m *mixed) lastRead(l *link) time.Time {
	for _, c := range m.consumers {
		if c.link == l && c.bottleneck == slowSocket && c.throttles > 0 {
			return c.attachedAt
		}
	}
	return l.endedAt
}

// checkExpiry finds messages that still wait for credit long after their ttl.
func (m *mixed) checkExpiry() {
	for _, msg := range m.messages {
		p := m.producerOf[msg.sender]
		switch {
		case msg.ttl == 0, time.Since(msg.sentAt) < 3*time.Second, msg.hasOutcome, msg.aborted, p.presettled, !p.open():
		case !p.isolated() || p.queued > 128<<10: // it may not have entered the router
		case m.everHad(msg.kind, func(c *consumer) bool { return c.throttled && c.bottleneck != slowCredit }): // it may have left it
		case msg.kind.settler == byBroker:
		default:
			m.violation("expiry", "%s", m.describe(msg))
		}
	}
}

// checkIdle checks the routers' counters while the clients are still attached. The harness
// does so again when they have gone, and checks buffers and addresses too.
func (m *mixed) checkIdle() {
	var busy []string
	isIdle := func() bool {
		busy = nil
		m.unlocked(func() {
			for _, r := range m.live {
				busy = append(busy, r.UnderWay()...)
			}
		})
		return len(busy) == 0
	}
	// The jobs of an absent subscription wait so long. A look at all addresses is costly, so there are few.
	idle := isIdle()
	for deadline := time.Now().Add(keepTime + timeout); !idle && time.Now().Before(deadline); {
		m.sleep(2 * time.Second)
		idle = m.eventually(5*tick, isIdle)
	}
	if !idle {
		m.violation("counters", "%s", strings.Join(busy, "\n"))
	}
}

// checkAborts checks that no receiver has had an abort if the routers could gather every message. They may still abort a message
// when they skip a slow receiver, and they do not gather on link routes.
func (m *mixed) checkAborts() {
	if (m.wholeBytes && m.wholeLimit() != allWhole) || m.memoryLimit || m.squeezed || m.patience || slices.Contains(m.kinds, linkRouteKind) {
		return
	}
	workers := slices.Clone(m.workers)
	for _, c := range m.crews {
		workers = append(workers, c.ledger.workers...)
	}
	m.coverage["receivers with wholeBytes"] += len(workers)
	for _, w := range workers {
		if w.aborts > 0 {
			m.violation("abort despite wholeBytes", "%s has had %d", w.name, w.aborts)
		}
	}
}
