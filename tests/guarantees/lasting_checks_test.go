package guarantees

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	hidden "sluice/router/address/subscription"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// This file checks each episode of TestLasting against this table:
//
//	                                live      shared                       durable                 declared
//	outlives its workers            no        lastingKeep, or until full      lastingKeep                always
//	deployment, cut, restart        misses    gets all                     gets all                gets all
//	the publisher's router crashes  misses    loses what was kept for it   gets all that is accepted
//	restart with no neighbour       misses    is forgotten                 is forgotten            gets all
//	publishers during an absence    go on     go on                        wait                    wait, or go on if it accepts early
//	when it is full                 slows     slows, or ends if absent     slows                   slows
//	order                           yes       no                           if it is not shared     with singleActive
//	failed event                              retried, then rejected       the same                retrySeconds, dead letters
//
// A durable subscription whose last worker has closed its link is like a shared one. In addition, every event that a known subscription
// misses is counted for it, and no other is.

const (
	// floodEvents is how many events a flood has beyond its publisher's credit. That exceeds the watermark and all prefetch.
	floodEvents = 1000
	// promptly is the time in which an event has its outcome if no subscription holds its publisher.
	promptly = 5 * time.Second
)

// noteDelivery checks an event that a worker has received, and decides whether the workers fail it.
func (l *lastingRun) noteDelivery(s *service, d delivery) {
	if !s.matches(d.message) {
		l.violation("received without a match", "%v got %s", s, l.describeEvent(d.message))
	}
	if d.number <= l.first {
		l.violation("received in a later episode", "%v got %s", s, l.describeEvent(d.message))
	}
	s.receipts = append(s.receipts, d.message)
	switch {
	case l.poison == s && l.poisoned == nil:
		l.poisoned, s.failing[d.message] = d.message, math.MaxInt
	case s.failsOnce && !d.settled:
		s.failsOnce, s.failing[d.message] = false, 1
	}
}

func (l *lastingRun) describeEvent(msg *message) string {
	text := fmt.Sprintf("%v (%s, %s, %d bytes, sent at %v", msg, msg.target, msg.colour, msg.size, msg.sentAt.Sub(l.start))
	if msg.hasOutcome {
		text += fmt.Sprintf(", %v at %v %q", msg.outcome, msg.outcomeAt.Sub(l.start), msg.outcomeRaw[min(len(msg.outcomeRaw), 8):])
	}
	for _, w := range msg.receivers[:min(len(msg.receivers), 8)] {
		text += ", to " + w.conn.name
	}
	return text + ")"
}

func (l *lastingRun) waitingEvents() (text string) {
	for _, p := range l.publishers {
		text += fmt.Sprintf("\n%s: backlog %d, credit %d, unsettled %d", p.name, len(p.backlog), p.credit(), len(p.unsettled))
		if i := slices.IndexFunc(l.messages, func(msg *message) bool { return msg.sender == p.sender && !msg.hasOutcome }); i >= 0 && !p.presettled {
			text += ", first " + l.describeEvent(l.messages[i])
		}
	}
	return text
}

// finished reports whether a worker of s has processed the event.
func (s *service) finished(msg *message) bool {
	accepted := func(v verdict) bool { return s.ever[v.by] && v.outcome == messaging.StateAccepted }
	return slices.ContainsFunc(msg.verdicts, accepted) || slices.ContainsFunc(msg.settledFor, func(w *worker) bool { return s.ever[w] })
}

// times returns how often the workers of s have received the event.
func (s *service) times(msg *message) (n int) {
	for _, w := range msg.receivers {
		if s.ever[w] {
			n++
		}
	}
	return n
}

type direction bool

const (
	anyDirection direction = false
	dialledByIt  direction = true
)

// neighbours returns the routers to which a router has a cable that is not cut.
func (l *lastingRun) neighbours(id string, d direction) (ids []string) {
	for _, c := range l.cables {
		isCut := slices.ContainsFunc(l.outages, func(o *routeOutage) bool {
			return o.overlaps(time.Now(), time.Now()) && slices.Equal(o.routers, []string{c.from, c.to})
		})
		switch {
		case isCut:
		case c.from == id:
			ids = append(ids, c.to)
		case c.to == id && d == anyDirection:
			ids = append(ids, c.from)
		}
	}
	return ids
}

func (l *lastingRun) hasInteriorNeighbour(id string, d direction) bool {
	return slices.ContainsFunc(l.neighbours(id, d), func(other string) bool { return !isEdge(other) })
}

// canLearn reports whether a router that starts now has an interior neighbour which knows all subscriptions. One that has itself
// started with no such neighbour has learned them from its edge routers, unless their logins restrict them.
func (l *lastingRun) canLearn(id string) bool {
	return slices.ContainsFunc(l.neighbours(id, anyDirection), func(other string) bool {
		unrestricted := func(edge string) bool { return isEdge(edge) && l.logins[edge] == "" }
		return !isEdge(other) && (!l.blind[l.mesh.Router(other)] || slices.ContainsFunc(l.neighbours(other, anyDirection), unrestricted))
	})
}

// viaInterior reports whether the publisher's edge router has logged in to a tenant, and s is outside that. The edge router then
// makes the jobs of an upstream subscription, and its interior router those of s.
func (l *lastingRun) viaInterior(s *service, from *sender) bool {
	return s.tenant == "" && l.logins[from.conn.router.ID] == acmeLogin
}

// isDeclaredFor reports whether the publisher's router declares s, or its upstream subscription.
func (l *lastingRun) isDeclaredFor(s *service, from *sender) bool {
	return s.kind == declaredService && (!l.viaInterior(s, from) || from.conn.router.ID == declaresUpstream)
}

// outlastsUpstream reports whether the episode has a cut in which the publisher's edge router may abandon the upstream subscription of s.
func (l *lastingRun) outlastsUpstream(s *service, msg *message) bool {
	isLongCut := s.mayBeOverdue && l.faulty
	return isLongCut && l.viaInterior(s, msg.sender) && !l.isDeclaredFor(s, msg.sender) && (s.isDurable() || s.kind == declaredService)
}

// unknown returns why the publisher's router may not have known of s when it got the event, or "".
func (l *lastingRun) unknown(s *service, msg *message) string {
	r := msg.sender.conn.router
	restarted := slices.ContainsFunc(l.stops, func(stop routerStop) bool { return stop.router.ID == r.ID && stop.router != r })
	dials := slices.ContainsFunc(l.cables, func(c *cable) bool { return c.from == r.ID })
	switch {
	case s.kind == liveService:
		if l.disruptedBetween(l.beganAt, time.Now(), r.ID, s.workers[0].conn.router.ID) {
			return "live subscribers miss events in a fault"
		}
	case l.isDeclaredFor(s, msg.sender):
	case l.blind[r]:
		return "a router that restarts with no neighbour forgets"
	case restarted && !msg.durable && (!dials || l.hasCut):
		return "only persistent events wait for neighbours that may still connect"
	}
	return ""
}

// stopOf returns the stop of the publisher's router in this episode, or nil.
func (l *lastingRun) stopOf(msg *message) *routerStop {
	if i := slices.IndexFunc(l.stops, func(stop routerStop) bool { return stop.router == msg.sender.conn.router }); i >= 0 {
		return &l.stops[i]
	}
	return nil
}

func (l *lastingRun) isStreamed(msg *message) bool { return l.streams && msg.size == largeEvent }

// afterStream reports whether the event is streamed, or may have waited behind one that is.
func (l *lastingRun) afterStream(msg *message) bool {
	return l.streams && slices.ContainsFunc(l.messages[l.first:msg.number], l.isStreamed)
}

// crossesDeparture reports whether a worker of s has left while the event was on its way, and so may not have read it.
func (l *lastingRun) crossesDeparture(s *service, msg *message) bool {
	return slices.ContainsFunc(s.leftAt, func(at time.Time) bool { return !at.Before(msg.sentAt) && at.Sub(msg.sentAt) <= l.propagation() })
}

// A debt says what a subscription can expect of an event that matches it.
type debt int

const (
	owesNothing debt = iota
	owesCount        // the subscription gets it, or its loss is counted
	owesEvent
)

// owed returns what s can expect of an event, and the reason if that is not the event itself.
func (l *lastingRun) owed(s *service, msg *message) (debt, string) {
	stop := l.stopOf(msg)
	settled := msg.sender.presettled
	absent := !s.departedAt.IsZero() || l.faulty
	// The router alone is responsible for such an event.
	kept := settled || s.acceptsEarly(msg) || s.isMerelyShared() && absent
	ended := !s.endedAt.IsZero() && (s.resumedAt.IsZero() || msg.sentAt.Before(s.resumedAt))
	anyCrash := slices.ContainsFunc(l.stops, func(stop routerStop) bool { return stop.crashed })
	if reason := l.unknown(s, msg); reason != "" {
		return owesNothing, reason
	}
	switch {
	case !msg.complete || !settled && !msg.hasOutcome:
		return owesNothing, "the publisher has no outcome, and resends"
	case stop != nil && !settled && msg.outcome != messaging.StateAccepted:
		return owesNothing, "a router that stops has the publisher resend"
	case stop != nil && settled && (!msg.sentAt.Before(stop.at) || l.afterStream(msg)):
		return owesNothing, "a pre-settled event may not have entered a router that stops"
	case stop != nil && stop.crashed && kept:
		return owesNothing, "a crash loses what its router has kept"
	case l.outlastsUpstream(s, msg) && msg.sentAt.Sub(l.beganAt) > lastingKeep:
		return owesNothing, "the upstream subscription may have ended before the event"
	case ended && (s.kind == liveService || anyCrash || l.flooded || l.afterStream(msg) || s.endedAt.Sub(msg.sentAt) < time.Second):
		return owesNothing, "the subscription may have ended before the event"
	case settled && l.isStreamed(msg) && l.crossesDeparture(s, msg):
		return owesNothing, "a streamed event stays pre-settled, and may have been written to a worker that was leaving"
	case settled && s.isMerelyShared() && absent:
		if l.faulty || !msg.sentAt.After(s.departedAt.Add(l.propagation())) {
			return owesNothing, "a pre-settled event stays settled for a subscription that is merely shared"
		}
	}
	switch {
	case ended:
		return owesCount, "the subscription has ended"
	case l.outlastsUpstream(s, msg):
		return owesCount, "the upstream subscription has ended"
	case l.poison == s && msg == l.poisoned:
		return owesCount, "its workers have failed the event"
	case l.isStreamed(msg) && (absent || s.times(msg) > 0):
		return owesCount, "a streamed event is neither kept nor repeated"
	case stop != nil && stop.alone && kept:
		return owesCount, "a router has stopped with no neighbour"
	}
	return owesEvent, ""
}

func (l *lastingRun) checkEpisode() {
	for _, s := range l.services {
		l.checkService(s)
		l.checkEventOrder(s)
	}
	for _, msg := range l.messages[l.first:] {
		if msg.hasOutcome {
			l.checkOutcome(msg)
		}
	}
	l.checkFailedEvent()
}

func getsAll(k serviceKind) (rule string) { return fmt.Sprintf("a %s subscription gets all", k) }

func (l *lastingRun) checkService(s *service) {
	var least, most, unselected uint64
	var first *message
	for _, msg := range l.messages[l.first:] {
		if !s.matches(msg) {
			if s.matchesTopic(msg) && (l.faulty || !s.departedAt.IsZero()) {
				unselected++
			}
			continue
		}
		owed, reason := l.owed(s, msg)
		undisturbed := !l.faulty && s.departedAt.IsZero()
		if _, failed := s.failing[msg]; undisturbed && !failed && s.times(msg) > 1 {
			l.violation("duplicate without a fault", "%v got %s", s, l.describeEvent(msg))
		}
		if s.finished(msg) {
			l.coverage[fmt.Sprintf("events that %s subscriptions have got", s.kind)]++
			if !undisturbed && (!s.endedAt.IsZero() || len(l.stops) > 0 || l.isStreamed(msg) || msg.sender.presettled && s.isMerelyShared()) {
				most++ // the router may have given it up before it heard from the worker
			}
			continue
		}
		if msg == l.poisoned && l.poison == s && s.deadLetters {
			continue
		}
		most++
		switch owed {
		case owesEvent:
			l.violation(getsAll(s.kind), "%v missed %s", s, l.describeEvent(msg))
		case owesCount:
			if least++; first == nil {
				first = msg
			}
			l.coverage["missed and counted: "+reason]++
		case owesNothing:
			l.coverage["missed: "+reason]++
		}
	}
	switch counted := l.countedLosses(s) - s.countedFirst; {
	case s.kind == liveService:
	case counted+l.upstreamLosses(s)-s.upstreamFirst < least:
		l.violation("every loss is counted", "%v missed at least %d events, first %s, but %d are counted", s, least, l.describeEvent(first), counted)
	case counted > most && (!s.unevaluated || counted > most+unselected):
		l.violation("only losses are counted", "%v missed at most %d events, but %d are counted", s, most, counted)
	}
}

// A lossAt identifies one of the records in which routers count the losses of a subscription.
type lossAt struct {
	router *bubble.Router
	key    string
}

// countedLosses returns how many events all routers, including those that have stopped, have counted as lost for s. It also checks
// that sluice_subscription_lost_total includes them.
func (l *lastingRun) countedLosses(s *service) (n uint64) {
	for _, r := range l.routers {
		topics, sum := r.Inside().Shared.Table.Topics, uint64(0)
		for _, loss := range topics.RecentLosses() {
			if spec, _ := hidden.ParseKey(loss.Key); spec.Share == s.name && !loss.Jobs {
				s.counted[lossAt{r, loss.Key}] = loss.Count + loss.Unevaluated
				s.unevaluated = s.unevaluated || loss.Unevaluated > 0
				sum += loss.Count + loss.Unevaluated
			}
		}
		if total := topics.TotalLost(); total < sum {
			l.violation("every loss is counted", "%s has counted %d losses for %v, but %d in all", r.ID, sum, s, total)
		}
	}
	for _, count := range s.counted {
		n += count
	}
	return n
}

// upstreamLosses returns how many events the edge routers of the tenant have counted for the upstream subscription that represents s.
// That subscription has no selector, and may represent others too.
func (l *lastingRun) upstreamLosses(s *service) (n uint64) {
	pattern, outside := strings.CutPrefix(s.pattern, acme)
	for _, r := range l.routers {
		for _, loss := range r.Inside().Shared.Table.Topics.RecentLosses() {
			if spec, _ := hidden.ParseKey(loss.Key); outside && spec.IsUpstream() && spec.Address == pattern {
				s.countedUpstream[lossAt{r, loss.Key}] = loss.Count
			}
		}
	}
	for _, count := range s.countedUpstream {
		n += count
	}
	return n
}

// checkOutcome checks what a publisher has heard, and when.
func (l *lastingRun) checkOutcome(msg *message) {
	var isOwed, mayWait, mayAbandon, mayFail bool
	for _, s := range l.services {
		mayAbandon = mayAbandon || s.matchesTopic(msg) && l.outlastsUpstream(s, msg) // which has no selector
		if !s.matches(msg) {
			continue
		}
		owed, _ := l.owed(s, msg)
		absent := !s.departedAt.IsZero()
		// A tenant's edge router keeps the job for the upstream subscription, to which the acceptWhen of s does not apply.
		holds := s.isDurable() || s.kind == declaredService && (!s.acceptsEarly(msg) || l.viaInterior(s, msg.sender))
		_, failed := s.failing[msg]
		isOwed = isOwed || owed == owesEvent && s.kind != liveService
		mayWait = mayWait || absent && holds || failed || (s.singleActive || s.kind == durableService) && (absent || len(s.failing) > 0)
		mayAbandon = mayAbandon || s.isDurable() && s.mayBeOverdue
		mayFail = mayFail || l.poison == s && msg == l.poisoned || l.isStreamed(msg) && (absent || l.faulty || failed)
		l.checkWait(s, msg, owed)
	}
	abandoned := bytes.Contains(msg.outcomeRaw, []byte("sluice:subscription-abandoned"))
	switch rejected := msg.outcome == messaging.StateRejected; {
	case rejected && (abandoned && !mayAbandon || !abandoned && !mayFail):
		l.violation("rejected without a reason", "%s", l.describeEvent(msg))
	case !rejected && msg.outcome != messaging.StateAccepted && isOwed:
		l.violation("neither accepted nor rejected", "%s", l.describeEvent(msg))
	case mayWait || l.faulty || l.flooded || l.afterStream(msg):
	case msg.outcomeAt.Sub(msg.sentAt) > promptly:
		l.violation("publishers go on", "%s", l.describeEvent(msg))
	default:
		l.coverage["events whose publishers have gone on"]++
	}
}

// checkWait checks the outcome of an event that a subscription has not got.
func (l *lastingRun) checkWait(s *service, msg *message, owed debt) {
	if s.finished(msg) || owed == owesNothing {
		return
	}
	if l.isStreamed(msg) && s.kind != liveService && s.endedAt.IsZero() && l.stopOf(msg) == nil && msg.outcome == messaging.StateAccepted {
		l.violation("accepted means done or kept", "%v missed %s", s, l.describeEvent(msg))
	}
	if !s.isDurable() || s.mayBeClosed {
		return
	}
	unsubscribed := !s.endedAt.IsZero() && !s.mayBeOverdue
	switch late := msg.outcomeAt.Sub(s.abandonedAt); {
	case unsubscribed && !l.faulty && msg.outcome != messaging.StateAccepted && !l.isStreamed(msg):
		l.violation("an unsubscribe frees the publishers", "%v missed %s", s, l.describeEvent(msg))
	case unsubscribed:
		l.coverage["events that have waited for an unsubscribe"]++
	case msg.outcome != messaging.StateRejected:
		l.violation("accepted means done", "%v missed %s", s, l.describeEvent(msg))
	case s.abandonedAt.IsZero() || l.isStreamed(msg):
	case late < 0 || late > promptly:
		l.violation("publishers wait for keepSubscriptionSeconds", "%v is over at %v, but %s", s, s.abandonedAt.Sub(l.start), l.describeEvent(msg))
	default:
		l.coverage["events that have waited for an abandoned subscription"]++
	}
}

// checkEventOrder checks that the events of a publisher to a topic have first arrived in order.
func (l *lastingRun) checkEventOrder(s *service) {
	isExclusive := s.kind == durableService && l.poison != s && s.endedAt.IsZero()
	if !s.singleActive && (s.kind != liveService && !isExclusive || l.faulty) {
		return
	}
	type flow struct {
		sender *sender
		topic  string
	}
	last, seen := map[flow]*message{}, map[*message]bool{}
	for _, msg := range s.receipts {
		f := flow{msg.sender, msg.target}
		if seen[msg] || l.stopOf(msg) != nil || l.isStreamed(msg) || l.unknown(s, msg) != "" { // later jobs may overtake those that are handed over
			continue
		}
		if seen[msg] = true; last[f] != nil && msg.number < last[f].number {
			l.violation("order", "%v got %s after %s", s, l.describeEvent(msg), l.describeEvent(last[f]))
		}
		last[f] = msg
		l.coverage["events checked for order"]++
	}
}

// checkFull checks a publisher that has flooded s, which either slows it or ends.
func (l *lastingRun) checkFull(s *service, p *publisher, ends bool) {
	l.coverage["floods"]++
	// If the events wait at a later router, only their outcomes are certain to be held back.
	waitElsewhere := s.kind == liveService || l.viaInterior(s, p.sender)
	switch slowed := len(p.backlog) > 0 || waitElsewhere && len(p.unsettled) >= floodEvents; {
	case ends && slowed:
		l.violation("a full shared subscription ends if it is absent", "%v:%s", s, l.waitingEvents())
	case ends && s.kind == sharedService && l.countedLosses(s) == s.countedFirst:
		l.violation("every loss is counted", "%v has kept %d events, or lost them without a count", s, floodEvents)
	case !ends && !slowed && (!p.presettled || !s.isMerelyShared() && !waitElsewhere):
		l.violation("a full subscription slows publishers", "%v:%s", s, l.waitingEvents())
	}
}

// checkEnded checks that an absent subscription exists at no router any more and holds no publisher, unless it is declared.
func (l *lastingRun) checkEnded(s *service) {
	l.coverage["subscriptions that have been ended or abandoned"]++
	for _, r := range l.live {
		listed := slices.ContainsFunc(r.Inside().Subscriptions(), func(row measure.Subscription) bool { return row.Share == s.name })
		if declared := s.kind == declaredService; listed != declared && (listed || slices.Contains(l.routersOf(s.tenant), l.idOf(r))) {
			l.violation("only a declared subscription lasts for ever", "router %s lists %v: %v", r.ID, s, listed)
		}
	}
	if s.kind != declaredService && slices.ContainsFunc(l.publishers, func(p *publisher) bool { return p.waiting() }) {
		l.violation("publishers wait for a subscription that has ended", "%v:%s", s, l.waitingEvents())
	}
}

// checkFailedEvent checks the event that the workers have failed for good.
func (l *lastingRun) checkFailedEvent() {
	s, msg := l.poison, l.poisoned
	if msg == nil {
		return
	}
	l.coverage["events that have failed for good"]++
	want, letters := messaging.StateRejected, map[string]int{}
	if s.deadLetters {
		want, letters[s.tenant] = messaging.StateAccepted, 1
	}
	var faults []string
	if s.times(msg) < 2 || s.kind == declaredService && msg.receivedAt.Sub(msg.sentAt) < declaredRetry/2 {
		faults = append(faults, "it was not retried for long enough")
	}
	if msg.outcome != want {
		faults = append(faults, fmt.Sprint("its outcome is not ", want))
	}
	if fmt.Sprint(l.deadLetters) != fmt.Sprint(letters) {
		faults = append(faults, fmt.Sprint("the dead letters by tenant are ", l.deadLetters))
	}
	if len(faults) > 0 {
		l.violation("failed event", "%v failed %s, but %s", s, l.describeEvent(msg), strings.Join(faults, ", and "))
	}
}
