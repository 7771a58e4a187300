package transport

import (
	"math"
	"time"
)

// A Bottleneck is the limit that holds the transfers of a connection back.
type Bottleneck uint8

// The bottlenecks. If several apply, the last one counts.
const (
	BottleneckNone          Bottleneck = iota
	BottleneckLinkCredit               // messages wait for the peer's credit
	BottleneckSessionWindow            // frames wait for the peer's incoming-window
	BottleneckNetwork                  // the socket takes no more
	BottleneckMemoryPool               // a window of this end cannot grow
)

func (b Bottleneck) String() string {
	return [...]string{"none", "link-credit", "session-window", "network", "memory-pool"}[b]
}

// Limited is a Link that can report its own bottleneck.
type Limited interface{ Bottleneck(now int64) Bottleneck }

// A FlowStatus is a snapshot of a connection's flow control.
type FlowStatus struct {
	RTT           time.Duration // the minimum; 0 if unknown
	ReceiveWindow int64         // bytes; the largest of the sessions
	Bottleneck    Bottleneck
}

// blockedTime is a moving average, over about a second, of the share of time in which writes blocked. It is guarded by
// the connection's lock.
type blockedTime struct {
	average float64
	at      int64
}

func decay(nanoseconds int64) float64 { return math.Exp(-time.Duration(nanoseconds).Seconds()) }

func (b *blockedTime) share(now int64) float64 { return b.average * decay(max(now-b.at, 0)) }

// Unblock clears Blocked after a write that has lasted from since until now.
func (c *Conn) Unblock(since, now int64) {
	c.Blocked.Store(false)
	c.blocked = blockedTime{c.blocked.share(now) + 1 - decay(now-since), now}
}

// Saturated reports whether a write is blocked, or writes have been blocked for most of the last second or so.
func (c *Conn) Saturated(now int64) bool { return c.Blocked.Load() || c.blocked.share(now) > 0.5 }

// FlowStatus returns a snapshot of the connection's flow control, for which it visits every session and link. The time now
// is by clock.Now.
func (c *Conn) FlowStatus(now int64) FlowStatus {
	st := c.SessionFlowStatus(now)
	c.Sessions(func(s *Session) { s.Links(func(l Link) { st.AddLink(l, now) }) })
	return st
}

// AddLink includes the bottleneck of l in the status.
func (st *FlowStatus) AddLink(l Link, now int64) {
	if l, ok := l.(Limited); ok {
		st.Bottleneck = max(st.Bottleneck, l.Bottleneck(now))
	}
}

// SessionFlowStatus is FlowStatus without the links, for a caller that visits them anyway.
func (c *Conn) SessionFlowStatus(now int64) FlowStatus {
	st := FlowStatus{RTT: time.Duration(c.RTT())}
	found := func(b Bottleneck) { st.Bottleneck = max(st.Bottleneck, b) }
	if c.Saturated(now) {
		found(BottleneckNetwork)
	}
	c.Sessions(func(s *Session) {
		st.ReceiveWindow = max(st.ReceiveWindow, s.tuned.Size(now, s.base()))
		if s.tuned.Starved(now) {
			found(BottleneckMemoryPool)
		}
		if s.Shut() && !s.Ended() {
			found(BottleneckSessionWindow)
		}
	})
	return st
}
