package transport

import (
	"math"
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

// MarkShared says that one link of the session carries the messages of many addresses.
func (s *Session) MarkShared() { s.shared = true }

// rationInterval is the least time between two windows for a router that is rationed.
const rationInterval = int64(900 * time.Millisecond)

// rationed reports whether the window stays as it is, because the peer is a router that has filled the memory. That is the last
// resort against one that cannot be told to hold back. It still gets a window about every second, when Conn.Relieve is called,
// or two such routers would wait for each other.
func (s *Session) rationed() bool {
	h := s.holder
	return h.Router() && s.conn.Now < s.reopenedAt+rationInterval && h.Pool().Exhausted() && h.Tight()
}
