package transport

import (
	"cmp"

	"sluice/amqp"
	"sluice/buffers"
)

// Distant reports whether the peer is far enough away for windows to grow. It may be called from any goroutine.
func (c *Conn) Distant() bool { return c.RTT() >= buffers.LocalRTT }

// TopUpDue reports whether credit or a window is worth renewing with a flow, given its full size and the part that is left.
// That is when half has been used, or a quarter for a distant peer, which could otherwise use little more than half in a
// round trip.
func (c *Conn) TopUpDue(left, window int64) bool {
	return 2*left <= window || (4*left <= 3*window && c.Distant())
}

// topUpDue is TopUpDue for the session window. A window that cannot grow because the window pool is used up is renewed in
// small steps, so that nearly all of it is in flight.
func (s *Session) topUpDue(left, room int64) bool {
	return s.conn.TopUpDue(left, room) || (s.tuned.Starved(s.conn.Now) && 16*left <= 15*room)
}

// base is the budget without growth: less than configured where memory is short.
func (in *incoming) base() int64 { return min(int64(in.budget), in.holder.Promise()) }

// frameCost returns how many bytes of the budget a frame of this size takes.
func (in *incoming) frameCost(size int) int64 { return int64(max(size, in.budget/budgetFrames)) }

// tune counts the frames that links have pulled since the last call, and lets the adaptive window grow with them.
func (s *Session) tune() {
	c := s.conn
	pulled := s.nextIncomingID - amqp.TransferNumber(s.waiting)
	n := int64(pulled.Sub(s.pulled))
	s.pulled = pulled
	if (s.growth > 0 || c.Distant()) && c.cfg.TuneWindows && s.state == sessionMapped {
		cost := s.frameCost(cmp.Or(s.largest, s.frame))
		bounds := buffers.WindowBounds{Min: s.base(), Irrevocable: !c.ping.active(), Pool: s.holder.Pool()}
		bounds.Max = max(bounds.Min, cost*int64(s.mostFrames()))
		s.tuned.Pass(c.Now, c.RTT(), n*cost, bounds)
	}
	s.holdGrowth()
}

// mostFrames returns the maximum window in frames, however small the frames are and however far the budget has grown.
func (in *incoming) mostFrames() uint32 {
	if in.most != 0 {
		return min(in.most, grownFrames)
	}
	return grownFrames
}

// LinkBounds returns the bounds for the byte window of a link of the session, given the link's budget in bytes. Bytes that
// a link receives beyond its budget wait in its Backlog, for which the session has already charged the window pool. The
// limit leaves room for an estimate of the message size that is too high.
func (s *Session) LinkBounds(budget int64) buffers.WindowBounds {
	budget = min(budget, s.conn.cfg.Holder.Promise()/int64(max(s.conn.links, 1)))
	limit := max(budget, 2*(int64(s.budget)+s.growth))
	return buffers.WindowBounds{Min: budget, Max: limit, Prepaid: limit, Pool: s.holder.Pool()}
}

// GrownLinkRoom is LinkRoom for a link whose window has grown by so many bytes.
func (c *Conn) GrownLinkRoom(growth int64) int64 {
	if growth == 0 {
		return c.LinkRoom()
	}
	return min(c.LinkRoom()+growth, c.cfg.Holder.Room()/2)
}
