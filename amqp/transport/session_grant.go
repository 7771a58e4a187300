package transport

import "sluice/amqp"

// A peer may use its incoming-window at any time, so the window pool stays charged for a grown window until it has been
// used or revoked. Only a peer that is pinged, which is a sluice router, has its window revoked: client libraries mishandle
// a lower limit that crosses their transfers.

// confirmingPings is how many answers to pings show that the peer has seen a flow. The first may
// belong to a ping that was sent before it.
const confirmingPings = 2

// A grownGrant is the part of a session's incoming-window that exceeds its budget. It is guarded by the connection's lock.
type grownGrant struct {
	paid      int64  // the maximum bytes that the window pool is charged for the grant
	revoked   uint32 // frames beyond the limit that the peer had been granted, and that are still accepted
	pings     uint8  // ping answers still needed until no revoked frame can be in flight
	revokeDue bool
}

// unused is the number of frames that the peer has been granted and that have not arrived.
func (in *incoming) unused() int64 { return int64(in.limit.Sub(in.nextIncomingID)) }

// excess returns by how many bytes the waiting frames would exceed the budget if the peer used its whole window.
func (in *incoming) excess() int64 {
	frames := in.unused()
	if in.grant.pings > 0 {
		frames += int64(in.grant.revoked)
	}
	return frames*in.frameCost(in.frame) + in.backlog - in.overflow - int64(in.budget)
}

func (in *incoming) holdGrowth() {
	if in.grant.paid > 0 {
		in.tuned.Hold(min(in.grant.paid, in.excess()))
	}
}

// updateLimit sets the limit for the flow that is being sent.
func (s *Session) updateLimit() {
	g := &s.grant
	if more := s.room() - s.unused(); more > 0 && s.takeWindow() {
		s.limit += amqp.TransferNumber(more)
		g.revoked -= min(g.revoked, uint32(more))
	} else if less := s.unused() - int64(s.window); less > 0 && g.revokeDue {
		s.limit -= amqp.TransferNumber(less)
		g.revoked = g.revoked + uint32(less)
		g.pings = confirmingPings
	}
	g.revokeDue = false
	s.commitWindow()
	if g.paid > 0 || s.growth > 0 {
		held := min(max(g.paid, s.growth), s.excess())
		g.paid = max(held, s.growth)
		s.tuned.Hold(held)
	}
}

// useRevoked admits a frame beyond the limit, if the peer may have sent it before the limit was lowered.
func (in *incoming) useRevoked() bool {
	if in.grant.revoked == 0 {
		return false
	}
	in.grant.revoked--
	in.limit++
	return true
}

// reviewGrant revokes unused window if the peer still has more than twice the growth that the session now needs. It is
// called for each answer to a ping.
func (s *Session) reviewGrant() {
	g := &s.grant
	if g.pings > 0 {
		g.pings--
		s.holdGrowth()
	}
	budget := int64(s.budget)
	if g.paid > 0 && s.unused()*s.frameCost(s.frame) > 2*s.tuned.Size(s.conn.Now, budget)-budget {
		g.revokeDue = true
		s.wantFlow()
	}
}
