package transport

import "sluice/amqp"

// AllowBurst raises the initial incoming-window that this end grants a distant peer to the given number of frames. The
// initial window assumes the largest frames, so a first burst of small ones would wait a round trip for the window to adapt.
// A window that is configured, or reduced for lack of memory, stays as it is.
func (s *Session) AllowBurst(frames int) {
	c := s.conn
	limit := s.nextIncomingID + amqp.TransferNumber(frames)
	if c.cfg.TuneWindows && s.most == 0 && !s.anyDelivery && s.state == sessionMapped &&
		s.base() == int64(s.budget) && s.limit.Less(limit) && !s.rationed() {
		s.limit = limit
		s.window = uint32(frames)
		s.frame = min(s.frame, s.budget/frames+1)
		s.wantFlow()
	}
}

// expectsBursts reports whether the peer is a distant sluice router. Such a router streams in frames of half the largest
// size, so a window sized for the largest frames would delay a burst by a round trip.
func (c *Conn) expectsBursts() bool { return c.ping.active() && c.cfg.TuneWindows && c.Distant() }
