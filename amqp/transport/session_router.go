package transport

import "math"

// The session windows of another router while memory is short. Its socket is always read.

// minRouterWindow is the least that routerRoom leaves for a session, in bytes.
const minRouterWindow = 32 << 10

// routerRoom is the most bytes for a session's window, before growth, if the peer is a router. It is always read from, so
// its sessions may all be filled at once.
func (c *Conn) routerRoom() int64 {
	if !c.cfg.Holder.Router() {
		return math.MaxInt64
	}
	return max(c.cfg.Holder.Room()/int64(c.channels.Load()+1), minRouterWindow)
}

// sharedByRouter reports whether another router sends to many addresses on the session. A small window would
// delay the messages of all its clients, and none of them would stay away.
func (in *incoming) sharedByRouter() bool {
	return in.holder.Router() && (in.shared || in.incomingLinks > 1)
}

// sharedWindowShare divides the limit of the pool to give the least window of such a session.
const sharedWindowShare = 12

// MarkShared says that one link of the session serves many addresses or clients.
func (s *Session) MarkShared() { s.shared = true }

// MarkStreams says that the link of the session is for one large message after the other.
func (s *Session) MarkStreams() {
	s.forStreams = true
	s.commitWindow()
}

// carriesStreams reports whether another router has begun the session for the large messages of one link, or may have. There
// may be thousands of those, and each is about to fill its window, so their windows count as committed memory. The
// session of a routed link counts only while it brings a message or is paused.
func (in *incoming) carriesStreams() bool {
	return in.byPeer && in.holder.Router() && !in.sharedByRouter() && (in.forStreams || !in.anyLink || in.inDelivery || in.backlog > 0)
}

// commitStep is the precision of that count, in bytes.
const commitStep = 32 << 10

// commitWindow brings the count up to date.
func (s *Session) commitWindow() {
	var n int64
	if s.carriesStreams() && !s.Ended() {
		n = s.unused() * int64(s.frame) / commitStep * commitStep
	}
	if n != s.committed {
		s.holder.Commit(n - s.committed)
		s.committed = n
	}
}

// newStreamShare divides the limit of the pool to give the memory that streams leave alone until they have proved to flow.
const newStreamShare = 6

// overcommits reports whether there is no memory for another window of a stream. Windows that have been granted are
// renewed while little of what came is still here.
func (s *Session) overcommits() bool {
	h, margin := s.holder, s.holder.Pool().Limit()/newStreamShare
	if s.streaming.active {
		margin = 0
	}
	return h.Overcommitted(margin) && (!s.anyDelivery || h.Throttle())
}

// overruns reports whether the peer has much of a memory that is exhausted. If it heeds no limits, it is enough that it has
// nearly all: nothing else would stop it, and giving up its messages takes memory too.
func (c *Conn) overruns() bool {
	h := c.cfg.Holder
	return h.Tight() && (h.Pool().Exhausted() || !c.HeedsLimits && h.Held() > h.Pool().Limit()/8*7)
}

// minStreamWindow is the smallest window of a stream's session, in frames.
const minStreamWindow = 2

// leastFrames is the smallest window. Streams get fewer frames than other sessions while their router is short of memory,
// or would be if they all used their windows at once.
func (in *incoming) leastFrames() int64 {
	if !in.carriesStreams() || in.streaming.active {
		return minWindow
	}
	if pool := in.holder.Pool(); pool.Short() || in.holder.Overcommitted(pool.Limit()/2) {
		return minStreamWindow
	}
	return minWindow
}
