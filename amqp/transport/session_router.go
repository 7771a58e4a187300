package transport

import "math"

// This file limits the session windows of a peer router while memory is short. A router's socket is always read, so pausing
// reads cannot limit its memory.

// minRouterWindow is the smallest result of routerRoom, in bytes.
const minRouterWindow = 32 << 10

// routerRoom returns the maximum bytes for a session's window, before growth, if the peer is a router. A router's socket is
// always read, so its sessions may all be filled at once.
func (c *Conn) routerRoom() int64 {
	if !c.cfg.Holder.Router() {
		return math.MaxInt64
	}
	return max(c.cfg.Holder.Room()/int64(c.channels.Load()+1), minRouterWindow)
}

// sharedByRouter reports whether another router sends to many addresses on the session. A small window would delay the
// messages of all that router's clients, without keeping any of them from sending.
func (in *incoming) sharedByRouter() bool {
	return in.holder.Router() && (in.shared || in.incomingLinks > 1)
}

// sharedWindowShare divides the limit of the pool to give the minimum window of a session that is sharedByRouter.
const sharedWindowShare = 12

// MarkShared says that one link of the session serves many addresses or clients.
func (s *Session) MarkShared() { s.shared = true }

// MarkStreams says that the session's link carries streamed messages: large messages, one after the other.
func (s *Session) MarkStreams() {
	s.forStreams = true
	s.commitWindow()
}

// carriesStreams reports whether another router has begun the session for the large messages of one link, or may have done
// so. There may be thousands of such sessions, and each is about to fill its window, so their windows count as committed
// memory. The session of a routed link counts only while it is receiving a message or is paused.
func (in *incoming) carriesStreams() bool {
	return in.byPeer && in.holder.Router() && !in.sharedByRouter() && (in.forStreams || !in.anyLink || in.inDelivery || in.backlog > 0)
}

// commitStep is the granularity in which committed memory is counted, in bytes.
const commitStep = 32 << 10

// commitWindow updates the holder's committed memory: the unused window of the session counts if it carries streams.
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

// newStreamShare divides the limit of the pool to give a margin of memory that a stream's session may not commit until a
// large message is actually flowing on it.
const newStreamShare = 6

// overcommits reports whether there is no memory for another window of a stream's session. A session that has already
// received a delivery still gets its window renewed while the peer holds little memory.
func (s *Session) overcommits() bool {
	h, margin := s.holder, s.holder.Pool().Limit()/newStreamShare
	if s.streaming.active {
		margin = 0
	}
	return h.Overcommitted(margin) && (!s.anyDelivery || h.Throttle())
}

// overruns reports whether the peer is Tight while the pool is exhausted. For a peer that ignores requests to hold back, it
// is enough that it holds seven eighths of the limit: nothing else would stop it, and dropping its messages takes memory
// too.
func (c *Conn) overruns() bool {
	h := c.cfg.Holder
	return h.Tight() && (h.Pool().Exhausted() || (!c.HeedsLimits && h.Held() > h.Pool().Limit()/8*7))
}

// minStreamWindow is the smallest window of a stream's session, in frames.
const minStreamWindow = 2

// leastFrames returns the minimum window in frames. The sessions of streams get fewer frames than other sessions while
// memory is short, or would be short if they all used their windows at once.
func (in *incoming) leastFrames() int64 {
	if !in.carriesStreams() || in.streaming.active {
		return minWindow
	}
	if pool := in.holder.Pool(); pool.Short() || in.holder.Overcommitted(pool.Limit()/2) {
		return minStreamWindow
	}
	return minWindow
}
