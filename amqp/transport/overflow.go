package transport

import "sluice/amqp"

// The links of a session share its incoming-window, so the frames of one paused link could stop
// all the others. Where the peer sends on more than one link, waiting frames therefore move out of
// the window and count against the connection's overflow instead, until that is full too.

const (
	// maxOverflow is the maximum overflow of a connection in bytes: enough for a first credit of messages of 2 MiB.
	maxOverflow = 512 << 20
	// streamOverflow is the limit of the overflow, in bytes, while a paused link is receiving a message that is larger than
	// this. Credit bounds the number of messages, but nothing bounds the size of a streamed message, which would always
	// fill the whole overflow.
	streamOverflow = 32 << 20
	// waitingFrameCost is about how many bytes a waiting frame takes besides its payload.
	waitingFrameCost = 256
)

// Backlog counts frames, and their payload bytes, that a link has received and keeps without pulling them. The link
// subtracts them again with negative numbers before it calls Pulled.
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

// moveToOverflow moves waiting frames to the overflow once they take half of the window, if the session has several
// incoming links. It reports whether it has moved any.
func (s *Session) moveToOverflow() (moved bool) {
	if s.incomingLinks < 2 || 2*s.occupied() < int64(s.window) {
		return false
	}
	c := s.conn
	n := min(s.backlog-s.overflow, s.overflowLimit()-c.overflow, s.holder.OverflowRoom())
	if moved = n > 0; moved {
		s.growOverflow(n)
	}
	c.spillDue = c.spillDue || s.overflow < s.backlog
	return moved
}

// overflowLimit is how far the session may fill the connection's overflow, if there is memory.
func (s *Session) overflowLimit() int64 {
	if s.conn.MaxOverflow != 0 {
		return s.conn.MaxOverflow
	}
	if s.conn.overflow+s.backlog > streamOverflow {
		for e := range s.backlogged {
			if e.inDelivery && e.size > streamOverflow {
				return streamOverflow
			}
		}
	}
	return maxOverflow
}

// Overflow returns the bytes in the connection's overflow, and whether the session could add to them if there were more memory.
func (s *Session) Overflow() (bytes int64, needsMemory bool) {
	return s.conn.overflow, s.conn.overflow < s.overflowLimit()
}

// spillAgain retries the sessions that found no room in the overflow. They may receive no further frame that would trigger
// a retry.
func (c *Conn) spillAgain() {
	if c.spillDue {
		c.spillDue = false
		c.Sessions(func(s *Session) {
			s.spill()
			s.awaitOverflow()
		})
	}
}

// awaitOverflow marks a Tight holder as waiting for memory if the window is full and cannot spill. Such a session grants
// neither window nor credit, so nothing else would show that the peer is throttled.
func (s *Session) awaitOverflow() {
	if _, needsMemory := s.Overflow(); needsMemory && s.incomingLinks > 1 && s.Full() {
		s.holder.Wait()
	}
}

func (s *Session) growOverflow(n int64) {
	s.overflow += n
	s.conn.overflow += n
	s.holder.CountOverflow(n)
}

// countLink counts a link that is attached (n = 1) or gone (n = -1).
func (e *Endpoint) countLink(n int) {
	s := e.session
	s.conn.links += n
	if e.role != amqp.RoleReceiver {
		return
	}
	s.incomingLinks += n
	s.conn.incoming += int32(n)
	if n > 0 {
		s.spill()
	}
}

// Backlogged calls f for each link of the connection that has frames which it has not pulled.
func (c *Conn) Backlogged(f func(Link)) {
	c.Sessions(func(s *Session) {
		for e := range s.backlogged {
			f(e.link)
		}
	})
}

// IncomingLinks returns the number of links on which the peer sends, in all sessions.
func (c *Conn) IncomingLinks() int { return int(c.incoming) }

// Crowded reports whether paused links have filled both window and overflow, so that another link of the session cannot
// send either.
func (s *Session) Crowded() bool {
	return (s.Full() || s.overflowAtQuota()) && s.incomingLinks > len(s.backlogged)
}

// overflowAtQuota reports whether the window is closed because a client with an overflow waits for memory. The
// overflow ends about where that wait begins, so the window may not be quite full then.
func (s *Session) overflowAtQuota() bool {
	return s.overflow > 0 && s.limit == s.nextIncomingID && !s.holder.Router() && s.holder.Waits()
}
