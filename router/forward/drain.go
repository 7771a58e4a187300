package forward

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/credit"
)

// A drain ends when the receiver has got what waits for it, here and at other routers. Those that
// have reported a backlog get credit, and the drain waits for their messages or their word that
// they have none, but no longer than answerTimeout.

// answerTimeout is how long a router with a backlog may take to use credit. It may have to pass the
// credit on, and to attach a stream link.
func answerTimeout(rtt int64) int64 { return int64(500*time.Millisecond) + 4*rtt }

// silentTimeout is how long a drain waits for a peer that reports no backlog.
func silentTimeout(rtt int64) int64 { return int64(50*time.Millisecond) + 2*rtt }

// Drain implements links.Destination. The receiver gets what waits, also what would leave
// its credit to other routers.
func (s *Destination) Drain(deliveryCount amqp.SequenceNo) (done bool) {
	a, by := s.address, s.Link().Conn()
	a.mu.Lock()
	defer a.unlock(by)
	if !s.drains {
		s.drains, s.drainAt = true, now(nil)
	}
	if s.bound == deliveryCount && a.dests.has(s) {
		a.fill(s, by)
	}
	// What is bound will be sent, and what has no room will have some: the link asks
	// again then. At its quota it has none until the receiver settles, which may wait for the drain.
	_, atQuota := s.Kept()
	waits := a.waitsFor(s) && !atQuota
	if s.bound != deliveryCount || waits && s.credit() > 0 && s.AwaitRoom() {
		return false
	}
	if now(nil) < s.drainDeadline() {
		if x := a.share; !slices.Contains(x.draining, s) {
			x.draining = append(x.draining, s)
		}
		return false
	}
	if s.drains = false; s.credit() > 0 {
		a.metering.creditFell()
	}
	s.setCredit(s.limit, s.limit)
	return true
}

// drainDeadline is until when the drain waits for other routers; 0 if they have nothing for it.
func (s *Destination) drainDeadline() (deadline int64) {
	a := s.address
	if !s.drains || s.credit() <= 0 || !a.share.supplies() || !a.dests.has(s) {
		return 0
	}
	if n, _, rtt := a.share.supply.Expected(); n > 0 {
		deadline = s.drainAt + answerTimeout(rtt)
	}
	for _, from := range a.metering.sources() {
		switch {
		case !from.request.may(s):
		case from.queue == nil && !from.link.Peer().MeshCredit:
			deadline = max(deadline, s.drainAt+silentTimeout(from.RTT))
		case from.Available > 0:
			deadline = max(deadline, s.drainAt+answerTimeout(from.RTT))
		}
	}
	return deadline
}

// endDrains wakes the links whose drains wait no longer, and returns the next deadline; 0 for none.
func (x *sharing) endDrains(by *transport.Conn) (next int64) {
	x.draining = slices.DeleteFunc(x.draining, func(s *Destination) bool {
		deadline := s.drainDeadline()
		if now(nil) >= deadline {
			s.askAgain(by)
			return true
		}
		next = credit.Sooner(next, deadline)
		return false
	})
	return next
}

// askAgain has the link ask again whether it is drained, if it waits for that.
func (s *Destination) askAgain(by *transport.Conn) {
	if s.drains {
		s.Link().Wake(by)
	}
}
