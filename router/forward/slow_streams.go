package forward

import (
	"slices"
	"time"
)

// A stream keeps its worker for as long as its sender or its slowest receiver likes. The patience of a shared subscription
// does not run meanwhile, wherever its messages wait. The worker's interior router sees the stream, also on its way to an
// edge router, and sends a notice with each grant, and at each sweep, to the routers that ask it for credit.

// busyWorkers is what a shared subscription knows of such workers. It is guarded by the lock of the address.
type busyWorkers struct {
	here  bool  // at the last sweep, this router or one of its edge routers had one
	until int64 // when the last notice of another router expires
}

// noticeLifetime is the interval of sweeps (sweepInterval in package router), with a margin for routers that sweep at
// the same moment. The patience takes another sweep to run out, so a single notice may be later still.
const noticeLifetime = int64(1250 * time.Millisecond)

// sweepStreaming reports whether a worker at any router is busy with a stream. Clients are those at this one.
func (s *subscriber) sweepStreaming(now int64, clients []*Destination) bool {
	a, relayed := s.a.held(), false
	s.busy.here = slices.ContainsFunc(clients, func(w *Destination) bool { return !w.lag.isSkipped() })
	for _, w := range a.dests.list {
		if a.senders.streamed && w.Streaming() {
			relayed, s.busy.here = true, s.busy.here || !w.elsewhere()
		}
	}
	if s.announcesStreaming() {
		a.remote.repeatGrants()
	}
	return s.busy.here || relayed || now < s.busy.until
}

// announcesStreaming reports whether other routers get notices. S may be nil.
func (s *subscriber) announcesStreaming() bool {
	return s != nil && s.busy.here && s.a.Patience > 0 && !s.isSkipped()
}

// hearStreaming takes the notice of another router. S may be nil.
func (s *subscriber) hearStreaming(now int64) {
	if s != nil {
		s.busy.until = now + noticeLifetime
	}
}
