package forward

import (
	"slices"
	"time"

	"sluice/amqp/transport"
)

// A streamed message (one that is forwarded before it is complete) occupies a worker (a receiver) of a shared subscription
// for as long as its sender or its slowest receiver takes. That is not the worker's fault, so the subscription's
// slow-receiver timeout (slow_receivers.go) does not run meanwhile, at whichever router its messages wait.
//
// The worker's interior router sees the streamed message, also if the worker is at one of its edge routers. If the
// subscription has a timeout and is not being skipped as too slow, that router sends a notice with each credit grant, and at
// each sweep, to the routers that ask it for credit. Edge connections carry the notice too, because edge routers make jobs: an
// interior router passes on what it knows, and an edge router speaks for its own workers. Everything here runs under the lock of the subscription's address.

// busyWorkers records whether a shared subscription has workers that are occupied by a streamed message.
type busyWorkers struct {
	here  bool  // at the last sweep, this router or one of its edge routers had such a worker
	until int64 // when the last notice from another router expires, by clock.Now
	below int64 // the same for a notice from an edge router of this one
}

// noticeLifetime is the interval of sweeps (sweepInterval in package router), with a margin for routers that sweep at the
// same moment. The timeout takes another sweep to run out, so a single notice may arrive later still without harm.
const noticeLifetime = int64(1250 * time.Millisecond)

// sweepStreaming updates s.busy, repeats the notice to other routers, and reports whether a worker at any router is occupied
// by a streamed message. clients lists the local workers that are in the middle of one.
func (s *subscriber) sweepStreaming(now int64, clients []*Destination) bool {
	a := s.a.held()
	relayed := false
	s.busy.here = slices.ContainsFunc(clients, func(w *Destination) bool { return !w.lag.isSkipped() })
	for _, w := range a.dests.list {
		if a.senders.streamed && w.Streaming() {
			relayed, s.busy.here = true, s.busy.here || !w.elsewhere()
		}
	}
	if s.busy.here {
		s.repeatNotice(nil)
	}
	return s.busy.here || relayed || now < max(s.busy.until, s.busy.below)
}

// repeatNotice tells all other routers that may have messages for the workers of this router and its edge routers.
func (s *subscriber) repeatNotice(by *transport.Conn) {
	if a := s.a.held(); s.announcesStreaming() {
		a.remote.repeatGrants()
		a.senders.tell(by)
	}
}

// announcesStreaming reports whether credit grants to other routers carry the notice. s may be nil.
func (s *subscriber) announcesStreaming() bool {
	return s != nil && s.a.Patience > 0 && !s.isSkipped() && (s.busy.here || now(nil) < s.busy.below)
}

// notifiesEdges reports whether the flows on edge connections carry the notice. s may be nil.
func (s *subscriber) notifiesEdges() bool {
	return s.announcesStreaming() || (s != nil && s.a.Patience > 0 && s.a.topic.uplinkHop == nil && now(nil) < s.busy.until)
}

// handleStreamingNotice records a notice from an interior router, and passes it on to edge routers. s may be nil.
func (s *subscriber) handleStreamingNotice(by *transport.Conn) {
	if s == nil {
		return
	}
	s.busy.until = now(by) + noticeLifetime
	if s.notifiesEdges() {
		s.a.held().senders.tell(by)
	}
}

// HearStreaming implements links.Destination.
func (s *Destination) HearStreaming(by *transport.Conn) {
	a := s.address.lock()
	defer a.unlock(by)
	switch sub := a.subscriber(); {
	case sub == nil:
	case s.elsewhere():
		sub.handleStreamingNotice(by)
	default:
		sub.busy.below = now(by) + noticeLifetime
		sub.repeatNotice(by)
	}
}
