package transport

import (
	"cmp"

	"sluice/amqp"
	"sluice/buffers"
)

// Distant tells whether the peer is far enough away for windows to grow. It may be called from
// any goroutine.
func (c *Conn) Distant() bool { return c.RTT() >= buffers.LocalRTT }

// TopUpDue tells whether credit or a window of which so much is left is worth a flow. That is when
// half has been used, or a quarter for a distant peer, who would otherwise get to use little more
// than half in a round trip.
func (c *Conn) TopUpDue(left, window int64) bool {
	return 2*left <= window || 4*left <= 3*window && c.Distant()
}

// topUpDue is TopUpDue for the session window. One that the pool cannot pay more for is renewed in
// small steps, so that nearly all of it is in flight.
func (s *Session) topUpDue(left, room int64) bool {
	return s.conn.TopUpDue(left, room) || s.tuned.Starved(s.conn.Now) && 16*left <= 15*room
}

// base is the budget without growth: less than configured where memory is short.
func (in *incoming) base() int64 { return min(int64(in.budget), in.holder.Promise()) }

// frameCost is what a frame of this size takes of the budget.
func (in *incoming) frameCost(size int) int64 { return int64(max(size, in.budget/budgetFrames)) }

// tune reports the frames that links have pulled since the last call.
func (s *Session) tune() {
	c, pulled := s.conn, s.nextIncomingID-amqp.TransferNumber(s.waiting)
	n := int64(pulled.Sub(s.pulled))
	s.pulled = pulled
	if (s.growth > 0 || c.Distant()) && c.cfg.TuneWindows && s.state == sessionMapped {
		cost, bounds := s.frameCost(cmp.Or(s.largest, s.frame)), buffers.WindowBounds{Min: s.base(), Irrevocable: !c.ping.active(), Pool: s.holder.Pool()}
		bounds.Max = max(bounds.Min, cost*int64(s.mostFrames()))
		s.tuned.Pass(c.Now, c.RTT(), n*cost, bounds)
	}
	s.holdGrowth()
}

// mostFrames bounds the window that small frames and growth lead to.
func (in *incoming) mostFrames() uint32 {
	if in.most != 0 {
		return min(in.most, grownFrames)
	}
	return grownFrames
}

// LinkBounds are the bounds for the byte window of a link of the session, whose budget is so many
// bytes. What a link gets beyond its budget waits in stage one, which the session has paid for. The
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
