package guarantees

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// The ledger of named subscriptions: each processes every accepted message, or counts its loss.

// maxRounds is how often the same workers may refuse a message.
const maxRounds = 5

// tryAgain is the outcome of a worker that has failed, and wants another attempt.
var tryAgain = messaging.Modified(true, false, mustEncode(encoding.Map{{Key: refusalKey, Value: refusalText}}))

func asksForRetry(outcome messaging.DeliveryState) bool {
	f, err := messaging.ParseModified(outcome)
	return outcome.Kind == messaging.StateReleased || err == nil && !f.UndeliverableHere
}

// quit releases what the worker has not finished and closes its link, as Qpid Proton does.
func (w *worker) quit() {
	for _, d := range w.pending {
		w.answer(d, messaging.Released)
	}
	w.state, w.pending = stopped, nil
	w.close()
}

// workerRestarts replaces a worker of a shared subscription that has a backlog, at any router.
func (m *mixed) workerRestarts() {
	c := m.anyConsumer(func(c *consumer) bool { return c.subscription.source.shared() })
	if c == nil || len(m.live) == 0 {
		return
	}
	s := c.subscription
	m.logf("%s stops in its %s", c.name, c.bottleneck.name)
	c.throttle(0)
	if to := m.drawTarget(s.kind); to != nil {
		m.sendBatch(m.addProducer(pick(m.rng, m.live), to, nil))
	}
	m.addConsumer(pick(m.rng, m.live), s.kind, s.source, s.colour == "" && m.rng.IntN(2) == 0)
	m.sleep(m.upTo(2 * m.propagation()))
	m.logf("%s releases and closes", c.name)
	c.leftAt, c.abrupt = time.Now(), true
	c.quit()
	c.resume()
}

// learnKeys finds the addresses of new shared subscriptions, under which routers count their losses.
func (m *mixed) learnKeys() {
	for _, s := range m.subscriptions {
		if !s.source.named() || s.key != "" {
			continue
		}
		for _, row := range s.members[len(s.members)-1].conn.router.Inside().Subscriptions() {
			sameFilter := strings.Contains(row.Filter, s.colour) && (row.Filter == "") == (s.colour == "")
			sameName := "$share/"+row.Share+"/"+row.Address == s.source.address || (s.source.exclusive && row.Share == exclusiveName)
			if sameName && sameFilter {
				s.key = row.Key
			}
		}
	}
}

// A lossKey names the loss record of an address at a router.
type lossKey struct {
	router  *bubble.Router
	address string
}

// noteLosses reads the routers' loss records. They report a loss for ten minutes, and a flood can take longer.
func (m *mixed) noteLosses() {
	for _, router := range m.routers {
		for _, l := range router.Inside().Shared.Table.Topics.RecentLosses() {
			m.losses[lossKey{router, l.Key}] = l
		}
	}
}

// lostBy adds up what all routers have counted for a subscription. Edge routers do not know who is beyond their
// uplink, and count what does not get there for its topic.
func (m *mixed) lostBy(s *subscription) (own, unevaluated, atEdges int) {
	for at, l := range m.losses {
		if l.Key == s.key {
			own, unevaluated = own+int(l.Count), unevaluated+int(l.Unevaluated)
		} else if isEdge(at.router.ID) && slices.Contains(s.kind.targets, strings.TrimPrefix(l.Key, "M0")) {
			atEdges += int(l.Count + l.Unevaluated)
		}
	}
	return own, unevaluated, atEdges
}

// keptFor returns how many messages wait for the workers of a subscription that is absent.
func (m *mixed) keptFor(s *subscription) (n int) {
	for _, r := range m.live {
		for _, row := range r.Inside().Subscriptions() {
			if row.Key == s.key && row.Absent {
				n += int(row.Waiting)
			}
		}
	}
	return n
}

// verdictsOf are those of the members of a subscription.
func (m *mixed) verdictsOf(s *subscription, msg *message) []verdict {
	return slices.DeleteFunc(slices.Clone(msg.verdicts), func(v verdict) bool { return m.consumerOf[v.by].subscription != s })
}

// processed reports whether a worker has accepted or rejected a message, or has got it settled.
func (m *mixed) processed(s *subscription, msg *message) bool {
	final := func(v verdict) bool {
		return v.outcome == messaging.StateAccepted || v.outcome == messaging.StateRejected
	}
	return slices.ContainsFunc(m.verdictsOf(s, msg), final) ||
		slices.ContainsFunc(msg.settledFor, func(w *worker) bool { return m.consumerOf[w].subscription == s })
}

// inForce reports whether all routers knew of a worker of the subscription throughout a span of time.
func (m *mixed) inForce(s *subscription, begin, end time.Time) bool {
	return slices.ContainsFunc(s.members, func(c *consumer) bool {
		switch {
		case !m.knownAt(c, begin), c.expelled:
			return false
		case c.leftAt.IsZero():
			return c.stays()
		}
		return c.leftAt.After(end) || c.leftAt.After(begin) && m.inForce(s, c.leftAt, end)
	})
}

// hides reports whether the sender has seen accepted for a message that a subscription has not processed.
func (m *mixed) hides(s *subscription, msg *message) bool {
	if !msg.hasOutcome || msg.outcome != messaging.StateAccepted || m.processed(s, msg) || m.inOutage(msg) {
		return false
	}
	if s.source.exclusive && !m.holdsPublisher(s, msg) && !slices.Contains(m.live, msg.sender.conn.router) {
		return false // the jobs of a closed subscription may have ended with their router
	}
	return len(m.receipts(s, msg)) > 0 || m.inForce(s, msg.sentAt, msg.outcomeAt)
}

func (m *mixed) checkShares() {
	m.learnKeys()
	m.noteLosses()
	for _, s := range m.subscriptions {
		if s.key != "" {
			m.checkLedgerOf(s)
		}
	}
}

func (m *mixed) checkLedgerOf(s *subscription) {
	var hidden []*message
	doubtful, unwanted := 0, 0
	for _, msg := range m.messages {
		if !s.wants(msg.template) {
			switch unfiltered := (subscription{kind: s.kind, source: s.source}); {
			case !unfiltered.wants(msg.template):
			case m.longSelectors: // a router without workers has only their hash, and must assume that they match
				doubtful++
			default:
				unwanted++
			}
			continue
		}
		m.checkKept(s, msg)
		if m.hides(s, msg) {
			expired := m.mayHaveExpired(msg) && len(m.receipts(s, msg)) == 0 // which need only be counted
			// A gathered message may be kept for a subscription that seems absent. It then still waits, or was received after its outcome.
			kept := m.keptFor(s) > 0 || msg.receivedAt.After(msg.outcomeAt)
			if hidden = append(hidden, msg); msg.streamed() && !expired && !kept {
				m.violation("accepted although a shared subscription lost the stream", "%s, for %s", m.describe(msg), s.members[0].name)
			}
		}
		if !m.processed(s, msg) || m.endangered(msg) || m.maySkip(s, msg) || s.lostMember(msg.sentAt) {
			doubtful++
		}
	}
	switch counted, unevaluated, atEdges := m.lostBy(s); {
	case counted+unevaluated+atEdges+m.keptFor(s) < len(hidden):
		m.violation("uncounted loss of a subscription", "%q of %s lacks %d accepted messages, from %s to %s; %d are counted",
			s.source.address, s.members[0].name, len(hidden), m.describe(hidden[0]), m.describe(hidden[len(hidden)-1]), counted)
	case counted > doubtful:
		m.violation("processed but counted as lost", "%q of %s: %d, want at most %d", s.source.address, s.members[0].name, counted, doubtful)
	case counted+unevaluated > doubtful+unwanted:
		m.violation("processed but counted as unevaluated", "%q of %s: %d, want at most %d", s.source.address, s.members[0].name, unevaluated, doubtful+unwanted-counted)
	}
}

// checkKept finds a message that a subscription has given up before a worker had dealt with it.
func (m *mixed) checkKept(s *subscription, msg *message) {
	if !m.owed(s, msg) || !s.redelivers(msg) || m.processed(s, msg) {
		return
	}
	verdicts := m.verdictsOf(s, msg)
	if undeliverable := slices.ContainsFunc(verdicts, func(v verdict) bool { return !v.retry }); !undeliverable && len(verdicts) < maxRounds {
		m.violation("a shared subscription keeps what a worker has not dealt with", "%s, for %s", m.describe(msg), s.members[0].name)
	}
}

// isGivenUp reports whether the sender has heard that a shared subscription has given its job up.
func isGivenUp(msg *message) bool { return bytes.Contains(msg.outcomeRaw, []byte("sluice:job-failed")) }

// mayBeKeptForAbsent reports whether a shared subscription may have accepted a message in place of its absent workers.
func (m *mixed) mayBeKeptForAbsent(msg *message) bool {
	return slices.ContainsFunc(m.subscriptions, func(s *subscription) bool {
		unfiltered := subscription{kind: s.kind, source: s.source}
		mayWant := s.wants(msg.template) || (m.longSelectors && unfiltered.wants(msg.template))
		cutOff := m.inOutage(msg) && msg.receivedAt.After(msg.outcomeAt) // its workers seemed absent, and got the message later
		if m.holdsPublisher(s, msg) {
			return false
		}
		return s.source.named() && mayWant && (cutOff || !m.inForce(s, msg.sentAt, msg.outcomeAt))
	})
}

// unresolvedInShare reports whether a shared subscription may have given a message another outcome than its
// last worker did: because its workers have left before the next attempt, or it has lost a stream, or had no worker for one.
func (m *mixed) unresolvedInShare(msg *message) bool {
	return slices.ContainsFunc(m.subscriptions, func(s *subscription) bool {
		if !s.source.named() || !s.wants(msg.template) || m.processed(s, msg) {
			return false
		}
		verdicts, stays := m.verdictsOf(s, msg), m.covers(s, msg.template, msg.sentAt)
		if msg.streamed() {
			notKept := bytes.Contains(msg.outcomeRaw, []byte("cannot keep a streamed message")) && !m.inForce(s, msg.sentAt, msg.outcomeAt)
			return notKept || (isGivenUp(msg) && (len(verdicts) > 0 || !stays))
		}
		return len(verdicts) > 0 && verdicts[len(verdicts)-1].retry && !stays
	})
}

// workerPauses has a worker of a shared subscription drain its credit, and grant none for a while. A file that has
// just chosen its router is recalled from there.
func (m *mixed) workerPauses() {
	workers := slices.DeleteFunc(slices.Clone(m.consumers), func(c *consumer) bool {
		return !c.subscription.source.shared() || !c.stays() || !c.attached || c.throttled || c.credit == 0
	})
	if len(workers) < 2 {
		return
	}
	c := workers[m.crossings%len(workers)]
	m.logf("%s drains its credit and pauses", c.name)
	c.bottleneck = slowCredit
	c.throttle(0)
	c.grant(c.link.credit(), true)
	m.resumeAfter(4*time.Second, c)
}
