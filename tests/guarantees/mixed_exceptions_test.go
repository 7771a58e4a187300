package guarantees

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

// An exception is a reason why a message need not arrive. It applies only on the path and for the time of its cause.
// A new one needs a scenario test, and a sentence in a comment beside the code. It enters the guide only if a user must act
// differently because of it.

// exception names the first that applies to a message whoever its receivers are; empty for none.
func (m *mixed) exception(msg *message) string {
	switch p := m.producerOf[msg.sender]; {
	case !msg.complete:
		return "half sent"
	case p.killed() && !msg.hasOutcome && !m.underWayUntil(msg).Before(p.endedAt):
		return "sender killed"
	case m.inOutage(msg):
		return "outage"
	case m.mayHaveExpired(msg):
		return "ttl"
	case m.mayTimeOut(msg):
		return "unsettled timeout"
	case m.mayBeDisplaced(msg):
		return "displaced stream"
	case msg.kind == replyKind && p.to == nil && m.slowFor(msg.replyTo.subscription, msg):
		return "unread reply"
	case msg.streamed() && len(p.conn.links) > 1 && m.mayHaveStalled(msg):
		return "stream in a full session"
	}
	return ""
}

// exceptionAt also has those that apply to one subscription.
func (m *mixed) exceptionAt(s *subscription, msg *message) string {
	tookIt := func(c *consumer) bool { return c.vanished(msg.sentAt) && m.leftDuring(c, msg) }
	switch name := m.exception(msg); {
	case name != "":
		return name
	case m.maySkip(s, msg):
		return "patience"
	case !s.redelivers(msg) && slices.ContainsFunc(s.members, tookIt):
		return "receiver lost"
	}
	return ""
}

// leftDuring reports whether a consumer that has ended may have done so while a message was under way.
func (m *mixed) leftDuring(c *consumer, msg *message) bool {
	return c.expelled || !m.underWayUntil(msg).Before(cmp.Or(c.leftAt, c.endedAt))
}

func (m *mixed) endangered(msg *message) bool { return m.exception(msg) != "" }

// underWayUntil is the last time at which a message may have been in a router.
func (m *mixed) underWayUntil(msg *message) time.Time {
	if settler := msg.kind.settler; msg.hasOutcome && settler != byRouter && settler != byBroker {
		return latest(msg.outcomeAt, msg.receivedAt)
	}
	lacksIt := func(s *subscription) bool {
		return m.covers(s, msg.template, msg.sentAt) && len(m.receipts(s, msg)) == 0
	}
	if len(msg.receivers) > 0 && !slices.ContainsFunc(m.subscriptions, lacksIt) {
		return msg.receivedAt
	}
	return latest(cmp.Or(msg.quietAt, time.Now()), msg.receivedAt)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// noteQuiet finds the messages that must have left the routers: their receivers have been ready for a while, and have
// got nothing. No later fault excuses the loss of one.
func (m *mixed) noteQuiet() {
	now := time.Now()
	since := now.Add(-m.propagation())
	if m.disrupted(since, now) || slices.ContainsFunc(m.network.stalls, func(p *period) bool { return p.overlaps(since, now) }) {
		return
	}
	busy := map[*kind]bool{}
	for _, c := range m.consumers {
		received := len(c.received) > 0 && c.received[len(c.received)-1].receivedAt.After(since)
		if received || c.polls || c.incoming != nil || c.slowBetween(since, now) || c.attachedAt.After(since) {
			busy[c.subscription.kind] = true
		}
	}
	for _, msg := range m.messages {
		if msg.sentAt.After(since) || msg.sender.current == msg || msg.kind.settler == byBroker {
			busy[msg.kind] = true
		}
	}
	for _, msg := range m.messages {
		quiet := len(busy) == 0 || !busy[msg.kind] && m.producerOf[msg.sender].isolated()
		if quiet && msg.quietAt.IsZero() {
			msg.quietAt = now
		}
	}
}

// inOutage reports whether a message may have been on a route while that was broken.
func (m *mixed) inOutage(msg *message) bool {
	if len(m.outages) == 0 {
		return false
	}
	until := m.underWayUntil(msg)
	if !m.disrupted(msg.sentAt, until) {
		return false
	}
	ends := []string{msg.sender.conn.router.ID}
	if msg.kind.settler == byRouter || msg.kind.settler == byBroker {
		ends = append(ends, "A")
	}
	for _, c := range m.consumers {
		if id := c.conn.router.ID; c.subscription.kind == msg.kind && !c.attachedAt.After(until) && !slices.Contains(ends, id) {
			ends = append(ends, id)
		}
	}
	return m.disruptedBetween(msg.sentAt, until, ends...)
}

func (m *mixed) mayHaveExpired(msg *message) bool {
	return msg.ttl > 0 && m.underWayUntil(msg).Sub(msg.sentAt) >= msg.ttl
}

// slowFor reports whether a receiver of the subscription was throttled while a message was under way,
// or so shortly before that it may not have caught up.
func (m *mixed) slowFor(s *subscription, msg *message) bool {
	begin := msg.sentAt.Add(-m.propagation() - sweepInterval)
	return slices.ContainsFunc(s.members, func(c *consumer) bool { return c.slowBetween(begin, m.underWayUntil(msg)) })
}

// maySkip reports whether the patience may have cost a subscription a message.
func (m *mixed) maySkip(s *subscription, msg *message) bool {
	if !m.patience || !s.source.skippable() || !s.wants(msg.template) {
		return false
	}
	distantWorkers := s.source.named() && m.mesh != nil && m.rtt > 2*time.Millisecond // their credit takes round trips
	return distantWorkers || m.slowFor(s, msg) || m.maySkipRouter(s, msg)
}

// maySkipRouter reports whether a router on the path to a subscriber has skipped messages for this address, while that
// path was too slow for a crowd or for files: long, and throttled for memory.
func (m *mixed) maySkipRouter(s *subscription, msg *message) bool {
	from, to := msg.sender.conn.router, s.members[0].conn.router
	slowPath := m.squeezed && (m.crowd || m.files) && m.rtt >= 100*time.Millisecond
	if !slowPath || from == to {
		return false
	}
	drops, onPath := m.drops(), m.between([]string{from.ID, to.ID})
	return slices.ContainsFunc(m.routers, func(r *bubble.Router) bool {
		return r != to && onPath[r.ID] && drops[r.ID+"/M0"+msg.target+"/slow"] > 0
	})
}

// mayTimeOut reports whether a receiver may have kept a message for longer than the unsettled timeout.
func (m *mixed) mayTimeOut(msg *message) bool {
	lasted := m.hadUnsettledTimeout && m.underWayUntil(msg).Sub(msg.sentAt) >= mixedUnsettledTimeout
	return lasted && slices.ContainsFunc(m.subscriptions, func(s *subscription) bool {
		return s.wants(msg.template) && m.slowFor(s, msg)
	})
}

// mayBeDisplaced reports whether a stream has waited for the stall timeout, after a worker that it may have
// chosen has left.
func (m *mixed) mayBeDisplaced(msg *message) bool {
	left := func(c *consumer) bool { return c.vanished(msg.sentAt) || c.leftAt.After(msg.sentAt) }
	return msg.streamed() && m.mayHaveStalled(msg) &&
		slices.ContainsFunc(m.subscriptions, func(s *subscription) bool {
			return s.source.named() && s.wants(msg.template) && slices.ContainsFunc(s.members, left)
		})
}

// mayHaveStalled reports whether the stall timeout may have ended a message. A pre-settled one has no outcome, so its
// sender's router must have logged the abort and counted a drop instead.
func (m *mixed) mayHaveStalled(msg *message) bool {
	deadline := msg.sentAt.Add(config.DefaultAddress().StallTimeout)
	if !msg.sender.presettled {
		return msg.hasOutcome && !msg.outcomeAt.Before(deadline)
	}
	from := msg.sender.conn
	logged := time.Now().After(deadline) && slices.ContainsFunc(from.router.Inside().Logs.Recent(1000), func(l logging.Line) bool {
		return !l.Time.Before(deadline) && strings.Contains(l.Text, "aborted a half-sent message") &&
			strings.Contains(l.Text, " container="+from.name+" ")
	})
	return logged && slices.ContainsFunc(slices.Collect(maps.Keys(m.drops())), func(key string) bool {
		return strings.HasPrefix(key, from.router.ID+"/") && strings.HasSuffix(key, "/other")
	})
}

// A coverage counts what runs have checked, by a description.
type coverage map[string]int

const (
	allRuns      = "runs"
	replayedRuns = "runs that gave the same trace twice"
	allMessages  = "messages"
	// An exception covers each message that it would have excused. It excuses those that a receiver lacks.
	coveredMessages = "messages covered by an exception"
	excusedMessages = "messages excused by an exception"
)

func (m *mixed) countCoverage(msg *message) {
	covered, excused := m.exception(msg), ""
	for _, s := range m.subscriptions {
		if !m.covers(s, msg.template, msg.sentAt) {
			continue
		}
		name := m.exceptionAt(s, msg)
		covered = cmp.Or(covered, name)
		if len(m.receipts(s, msg)) == 0 {
			excused = cmp.Or(excused, name)
		}
	}
	m.coverage[allMessages]++
	for total, name := range map[string]string{coveredMessages: covered, excusedMessages: excused} {
		if name != "" {
			m.coverage[total]++
			m.coverage[total+": "+name]++
		}
	}
}

func (c coverage) add(run coverage) {
	c[allRuns]++
	for name, n := range run {
		c[name] += n
	}
}

// maxExcused returns the percentage of all messages that exceptions may excuse in a run of so many seeds. A few floods
// decide that share in a small sample, so the only small sample with a limit is CI's, in which the share is 4.5%.
func maxExcused(seeds int) int {
	switch {
	case *mixedFirst > 0, *mixedTime > 0, *mixedWith+*mixedWithout != "":
	case seeds == ciSeeds && seeded():
		return 7
	case seeds >= 2000:
		return 10
	}
	return 100
}

// report logs the counts, and fails if exceptions have excused too many messages.
func (c coverage) report(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		t.Logf("%9d %s", c[name], name)
	}
	if limit := maxExcused(c[allRuns]); 100*c[excusedMessages] > limit*c[allMessages] {
		t.Errorf("exceptions excused %d of %d messages, want at most %d%%", c[excusedMessages], c[allMessages], limit)
	}
}
