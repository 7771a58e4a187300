package forward

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/credit"
)

// A drain ends when the receiver has got what waits for it, here and at other routers. Those that
// have reported a backlog get credit, and the drain waits for their messages or their word that
// they have none, but no longer than answerTimeout.
//
// A broker reports no backlog, so the drain is passed on to it, also over edge connections. Interior routers
// cannot pass it on. There the broker's router reports a backlog until the broker has left credit unused.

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
		s.beginDrain(by)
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
			s.passDrainOn(by)
		}
		return false
	}
	if s.drains = false; s.credit() > 0 {
		a.metering.creditFell()
	}
	s.setCredit(s.limit, s.limit)
	return true
}

func (s *Destination) beginDrain(by *transport.Conn) {
	s.drains, s.drainAt = true, now(nil)
	if m := s.address.metering; m != nil {
		s.drainAt = max(s.drainAt, m.emptyAt+1) // the clock may not have moved
	}
	s.passDrainOn(by)
}

// passDrainOn has the links that lead to brokers ask whether a drain waits for them.
func (s *Destination) passDrainOn(by *transport.Conn) {
	for from := range s.address.metering.sources(draining).All {
		if from.takesDrains() {
			from.wake(by)
		}
	}
}

// takesDrains reports whether the source is a broker that can be drained, or a router that leads to one.
func (s *source) takesDrains() bool {
	if s.queue != nil {
		return !s.link.Conn().BreaksOnDrain
	}
	return s.link.Peer().MeshCredit && (s.Stored || s.link.Peer().ByNeed && s.a.behindWaypoint())
}

// behindWaypoint reports whether the address is the phase of a waypoint that clients receive from.
func (a *Address) behindWaypoint() bool { return a.Egress != a.Ingress && a.phase() == '0'+a.Egress }

// awaits reports whether the drain of s waits for the answer of a source to a drain of its own.
func (s *Destination) awaits(from *source) bool {
	return s.drains && s.drainAt > from.emptyAt && from.takesDrains() && from.request.may(s)
}

// lastDrain is when the newest of those drains began; 0 if there are none. Their credit is free, or reserved for the source.
func (s *source) lastDrain() (at int64) {
	if s.a.share == nil {
		return 0
	}
	for _, d := range s.a.share.draining {
		if d.credit() > 0 && d.awaits(s) {
			at = max(at, d.drainAt)
		}
	}
	for _, r := range s.reserved {
		if r.dest.awaits(s) {
			at = max(at, r.dest.drainAt)
		}
	}
	return at
}

// noteDrained ends the wait of the drains if the peer has given up its credit, and so has no backlog.
func (s *source) noteDrained(o *links.Offer) {
	if !o.Drained || s.lastDrain() == 0 {
		return
	}
	if s.emptyAt, o.Available = s.lastDrain(), 0; s.queue != nil {
		s.queue.busyUntil = 0
	}
	s.a.metering.emptyAt = max(s.a.metering.emptyAt, s.emptyAt)
}

// drainedCredit is the credit of the receivers whose drains the source has answered, and which are about to give it up. A message
// that a broker sent for it would wait here, out of reach of the queue's other consumers.
func (s *source) drainedCredit(now int64) (n int) {
	if s.emptyAt == 0 || now-s.emptyAt > 2*answerTimeout(s.RTT) { // they have ended
		return 0
	}
	for _, d := range s.a.dests.list {
		if d.drains && d.drainAt <= s.emptyAt && s.request.may(d) {
			n += int(max(d.credit(), 0))
		}
	}
	return n
}

// expectBroker is called when the address gets its first receiver. The router of a waypoint's broker has yet to hear
// of that, and drains wait for it.
func (a *Address) expectBroker(by *transport.Conn) {
	if a.behindWaypoint() && a.hooks.Exchange != nil && !a.knowsBroker() {
		a.shares().brokerBy = now(by) + answerTimeout(0)
	}
}

func (a *Address) knowsBroker() bool { return a.fedByBroker() || a.metering.isActive() }

// drainDeadline is until when the drain waits for other routers; 0 if they have nothing for it.
func (s *Destination) drainDeadline() (deadline int64) {
	a := s.address
	if !s.drains || s.credit() <= 0 || a.share == nil || !a.dests.has(s) {
		return 0
	}
	if !a.knowsBroker() {
		deadline = a.share.brokerBy
	}
	if !a.share.supplies() {
		return deadline
	}
	if n, _, rtt := a.share.supply.Expected(); n > 0 {
		deadline = s.drainAt + answerTimeout(rtt)
	} else if a.share.supply.Stored() { // a message that the broker has just got may be on its way
		deadline = s.drainAt + silentTimeout(a.share.supply.Trip())
	}
	for from := range a.metering.sources(draining).All {
		switch {
		case !from.request.may(s):
		case s.awaits(from):
			deadline = max(deadline, s.drainAt+answerTimeout(from.RTT))
		case from.takesDrains(): // and has answered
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
