package transport

import (
	"cmp"
	"sync/atomic"

	"sluice/amqp"
)

// The links of a session share its incoming-window, so the frames of one paused link could stop
// all the others. Where the peer sends on more than one link, waiting frames therefore move out of
// the window and count against the connection's overflow instead, until that is full too.

const (
	// defaultOverflow is the overflow of a connection in bytes: the first credit of two links with
	// messages of 64 KiB.
	defaultOverflow = 32 << 20
	// overflowShare divides the memory limit to give the overflow of all connections together.
	overflowShare = 4
	// waitingFrameCost is about how many bytes a waiting frame takes besides its payload.
	waitingFrameCost = 256
)

// totalOverflow is the overflow in use on all connections, in bytes.
var totalOverflow atomic.Int64

// Backlog counts frames and their payload bytes that a link keeps in stage one. Negative
// numbers take them off again, before the link calls Pulled.
func (s *Session) Backlog(frames int, bytes int64) {
	s.backlog += bytes + int64(frames)*waitingFrameCost
	if s.overflow > s.backlog {
		s.growOverflow(s.backlog - s.overflow)
	}
	if frames > 0 {
		s.spill()
	}
	s.holdGrowth()
}

// occupied is the number of waiting frames that count against the window.
func (s *Session) occupied() int64 {
	n := int64(s.waiting)
	if s.overflow > 0 {
		n -= n * s.overflow / s.backlog
	}
	return n
}

// spill reopens the window as far as the overflow makes room in it.
func (s *Session) spill() {
	if s.moveToOverflow() {
		s.reopen()
	}
}

// moveToOverflow moves waiting frames there once they take half of the window.
func (s *Session) moveToOverflow() (moved bool) {
	if s.incomingLinks < 2 || 2*s.occupied() < int64(s.window) {
		return false
	}
	c := s.conn
	n := min(s.backlog-s.overflow, cmp.Or(c.MaxOverflow, defaultOverflow)-c.overflow)
	if limit := s.holder.Pool().Limit(); limit != 0 {
		// A connection with more than half of its share gets no window at all.
		n = min(n, limit/overflowShare-totalOverflow.Load(), s.holder.Room()/2-s.holder.Held())
	}
	if moved = n > 0 && !s.holder.Pool().Short(); moved {
		s.growOverflow(n)
	}
	c.spillDue = c.spillDue || s.overflow < s.backlog
	return moved
}

// spillAgain tries the sessions that found no room. No frame may come that would do so.
func (c *Conn) spillAgain() {
	if c.spillDue {
		c.spillDue = false
		c.Sessions((*Session).spill)
	}
}

func (s *Session) growOverflow(n int64) {
	s.overflow += n
	s.conn.overflow += n
	totalOverflow.Add(n)
}

// countLink counts a link that is attached (n = 1) or gone (n = -1).
func (e *Endpoint) countLink(n int) {
	s := e.session
	s.conn.links += n
	if e.role != amqp.RoleReceiver {
		return
	}
	if s.incomingLinks += n; n > 0 {
		s.spill()
	}
}

// Crowded tells whether paused links have filled both window and overflow, so that another link of
// the session cannot send either.
func (s *Session) Crowded() bool { return s.Full() && s.incomingLinks > len(s.backlogged) }
