package transport

import (
	"math"
	"slices"
	"time"
)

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

// carriesStreams reports whether another router has begun the session for the messages of one link. There may be
// thousands of those, and each may fill its window at any time, so their windows count as committed memory.
func (in *incoming) carriesStreams() bool {
	return in.byPeer && in.holder.Router() && !in.sharedByRouter()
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

// rationInterval is the least time between two windows for a router that is rationed.
const rationInterval = int64(900 * time.Millisecond)

// A ration is the last resort against a router that fills the memory although it has been told to hold back, or
// that cannot be told. It still gets a window about every second, when Conn.Relieve is called, or two such routers
// would wait for each other.
type ration struct{ due int64 }

// ration returns the one that applies to the session now, or nil. All streams of a connection share one.
func (s *Session) ration() *ration {
	switch {
	case !s.holder.Router():
	case s.carriesStreams():
		if s.overcommits() {
			return &s.conn.streamRation
		}
	case s.conn.overruns():
		return &s.ownRation
	}
	return nil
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

// leastFrames is the smallest window. Streams get fewer frames than other sessions while their router is short of memory.
func (in *incoming) leastFrames() int64 {
	if in.carriesStreams() && !in.streaming.active && in.holder.Pool().Short() {
		return minStreamWindow
	}
	return minWindow
}

// windowWithheld reports whether the window has to stay as it is.
func (s *Session) windowWithheld() bool {
	r := s.ration()
	if r == nil || s.conn.Now >= r.due {
		return false
	}
	s.conn.withholding.Store(true)
	return true
}

// takeWindow reports whether the window may be opened, and counts that against the ration.
func (s *Session) takeWindow() bool {
	if s.windowWithheld() {
		return false
	}
	if r := s.ration(); r != nil {
		r.due = s.conn.Now + rationInterval
	}
	return true
}

// revokeIdleWindow takes back what a sluice router does not use between two streams, if other streams need the memory.
func (s *Session) revokeIdleWindow() {
	idle := s.anyDelivery && !slices.ContainsFunc(s.byHandle, func(e *Endpoint) bool { return e != nil && e.inDelivery })
	if idle && s.carriesStreams() && s.conn.ping.active() && s.unused() > minStreamWindow && s.conn.Withholding() {
		s.incoming.window, s.largest, s.grant.revokeDue = minStreamWindow, 0, true
		s.wantFlow()
	}
}

// Withholding reports whether a window has been withheld since the last Relieve. It needs no lock.
func (c *Conn) Withholding() bool { return c.withholding.Load() }
