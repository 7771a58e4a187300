package transport

import (
	"time"

	"sluice/buffers"
)

// A streamed message that stalls leaves a whole session window in memory, since the peer may use all the window that it has
// been granted. A nearby client needs far less than the budget to keep sending, so it gets less while it streams.
//
// But a busy client looks distant while its window is large: the samples of the round-trip time include the queue that
// the window allows, and the window then grows to match. So, like BBR's ProbeRTT, a session begins its first stream with
// the small window, unless the peer is clearly far away.

const (
	// streamWindow is the minimum to which the window is cut, in bytes: the default budget of a link. Larger messages count
	// as streams.
	streamWindow = 1 << 20
	// streamTrips is how many round trips the cut window covers at the recent throughput, which is averaged over rateTime.
	streamTrips = 4
	rateTime    = int64(50 * time.Millisecond)
	// farRTT is the round-trip time from which a peer is clearly distant, because load on a nearby client cannot explain
	// it.
	farRTT = int64(50 * time.Millisecond)
	// probeTime is how long a session has the small window in order to measure the round-trip time.
	probeTime = int64(250 * time.Millisecond)
)

// streaming is a session's state for the streamed messages that its peer sends. It is guarded by the connection's lock.
type streaming struct {
	active   bool  // the current or previous message of the latest link is a stream
	probeEnd int64 // by clock.Now; 0 before the probe

	since  int64 // when the throughput was last computed
	bytes  int64 // payload bytes that have arrived since then
	window int64 // the window that this throughput needs, in bytes
}

// countTransfer adds a transfer with so many bytes of payload to the size of its message.
func (e *Endpoint) countTransfer(payload int) {
	st := &e.session.streaming
	if e.first {
		st.active = e.size > streamWindow
		e.size = 0
	}
	st.bytes += int64(payload)
	e.size += int64(payload) + waitingFrameCost
	if e.size > streamWindow {
		st.active = true
	}
}

// streamsNearby reports whether the session carries only the streams of one link, from a client that may be near.
func (s *Session) streamsNearby() bool {
	if !s.streaming.active || s.incomingLinks != 1 || !s.conn.cfg.TuneWindows {
		return false
	}
	rtt := s.conn.rtt.minimum // an upper bound, even if it is unconfirmed
	return 0 < rtt && rtt < farRTT && !s.holder.Router()
}

// streamRoom reduces room, the number of frames that the peer may be granted, while a nearby client is streaming.
func (s *Session) streamRoom(room int64) int64 {
	if !s.streamsNearby() {
		return room
	}
	c, st, frame := s.conn, &s.streaming, s.frameCost(s.frame)
	if st.probeEnd == 0 {
		st.probeEnd = c.Now + probeTime
		st.since = c.Now
		st.bytes = 0
	}
	if c.Now >= st.probeEnd && c.rtt.lowest >= buffers.LongRTT {
		return room
	}
	if elapsed := c.Now - st.since; elapsed >= rateTime {
		if c.rtt.lowest < buffers.LongRTT {
			st.window = streamTrips * st.bytes * c.rtt.lowest / elapsed
		}
		st.since = c.Now
		st.bytes = 0
	}
	return min(room, (max(st.window, streamWindow, minWindow*frame)-s.backlog)/frame)
}
