package links

import (
	"slices"
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// The stream links of a Way.
//
// A link carries one pipeline at a time (stream_pipeline.go). Its messages do not wait for each other's outcomes and
// need no attach, and one session window covers the path whatever their size. A stalled stream blocks only
// what it would block on the sender's own link.

// streamBurstFrames is the initial session window of a stream link on a long path.
const streamBurstFrames = 32

// streamUse is the state of a stream link. It is guarded by Way.mu, but for what is atomic.
type streamUse struct {
	pipeline  pipeline
	messages  atomic.Int32 // bound, and without an outcome; only one who has some adds more without the lock
	streams   atomic.Int32 // of them, those that count towards hopStreams
	followers int          // small messages since the last stream
	aborted   bool         // one of them was, so the link ends with the last
	opening   atomic.Bool  // the first one may have to wait for the shared link (Sender.behind)
	shortage

	delaysAbort bool // see remotePlace; guarded by the connection's lock
}

// pipelined tells whether the link is a stream link that may carry a pipeline.
func (r *Receiver) pipelined() bool { return r.transit && r.peer.MeshCredit && !r.forward.Gathers() }

// carries tells whether p has a link that counts towards hopStreams already.
func (h *Hop) carries(p pipeline) bool {
	return slices.ContainsFunc(h.Ways(), func(w *Way) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		s := w.pipelines[p]
		return s != nil && s.use.streams.Load() > 0
	})
}

// takeStream returns the link for the first stream of p, until releaseStream. If there are as many as
// may be, that is a pending one. It returns nil if the way is closed.
func (w *Way) takeStream(p pipeline, by *transport.Conn) (s *Sender) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch n := len(w.idle); {
	case w.closed:
		return nil
	case n > 0:
		s, w.idle = w.idle[n-1], w.idle[:n-1]
		s.fresh = false
	case w.spare != nil:
		s, w.spare = w.spare, nil
	case len(w.streamLinks) < w.most:
		s = w.newStream(by)
	default:
		s = w.newPending()
	}
	u := s.use
	u.pipeline, u.followers, u.nextPause = p, 0, 0
	u.messages.Store(1)
	u.opening.Store(true)
	if p.from != nil && w.peer.MeshCredit {
		if w.pipelines == nil {
			w.pipelines = make(map[pipeline]*Sender)
		}
		w.pipelines[p] = s
		p.outlet.pipelines.Add(1)
	}
	w.keepSpare(by)
	return s
}

// newStream has a stream link attached. It is called under w.mu.
func (w *Way) newStream(by *transport.Conn) *Sender {
	s := newRouterSender(w, true)
	s.use, s.fresh = new(streamUse), true
	w.attachStream(s, by)
	return s
}

func (w *Way) attachStream(s *Sender, by *transport.Conn) {
	w.serial++
	w.streamLinks[s] = w.serial
	s.post(by, postAttach)
}

// newPending returns a link that waits for its turn. It buffers more than others, so that a message of
// moderate size completes, and frees the links of its other branches. It is called under w.mu.
func (w *Way) newPending() *Sender {
	s := newRouterSender(w, true)
	s.use, s.fresh = new(streamUse), true
	s.account.budget.High += w.budgets.LinkBytes
	w.watchShortage()
	if n := len(w.pending); n&(n-1) == 0 { // each time that it doubles
		w.pending = slices.DeleteFunc(w.pending, func(s *Sender) bool { return s.use.messages.Load() == 0 })
	}
	w.pending = append(w.pending, s)
	return s
}

// attachPending gives free places to pending links, in order, so that the branches of one message get
// theirs together. It is called under w.mu.
func (w *Way) attachPending(by *transport.Conn) {
	for len(w.pending) > 0 && len(w.streamLinks) < w.most {
		s := w.pending[0]
		w.pending[0], w.pending = nil, w.pending[1:]
		if s.use.messages.Load() > 0 {
			w.attachStream(s, by)
		}
	}
}

// keepSpare attaches a link ahead of need where that takes long. It is called under w.mu.
func (w *Way) keepSpare(by *transport.Conn) {
	if len(w.idle) == 0 && w.spare == nil && len(w.streamLinks) < w.most/2 &&
		w.peer.Sure && !w.closed && !w.noStreams.Load() && w.Conn.RTT() >= buffers.LongRTT {
		w.spare = w.newStream(by)
	}
}

// credited is called for the first flow on a link of the way. A sluice router sends it as soon as its
// attach is answered, which tells the listening end the round-trip time.
func (w *Way) credited(s *Sender) {
	if s.ep.Asked() && w.peer.Sure {
		w.Conn.SampleRTT(w.Conn.Now - w.sharedAt)
	}
	if !s.stream && w.Conn.RTT() >= buffers.LongRTT {
		s.Session().AllowBurst(burstCredit)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if s == w.spare {
		w.spareAttached()
	}
	w.keepSpare(w.Conn)
}

// spareAttached makes the spare link an idle one. The link ends instead if the path has turned out to be short
// in the meantime. The method is called under w.mu.
func (w *Way) spareAttached() {
	s := w.spare
	w.spare = nil
	if w.Conn.RTT() < buffers.LongRTT {
		w.endStream(s, w.Conn)
		return
	}
	// The links that have been used go first, since their windows have grown.
	w.idle = slices.Insert(w.idle, 0, s)
}

// endStream ends a stream link that carries nothing. It is called under w.mu.
func (w *Way) endStream(s *Sender, by *transport.Conn) {
	delete(w.streamLinks, s)
	s.post(by, postEnd)
	w.attachPending(by)
}

// releaseStream is called when n messages of the link have an outcome, or were not begun. After the last
// one the other router has nothing left to read, so the link can be reused or ended without loss. An
// aborted message may stay unread for long, and so rules out reuse by others.
func (w *Way) releaseStream(s *Sender, n int32, aborted bool, by *transport.Conn) {
	w.mu.Lock()
	u := s.use
	if u.aborted = u.aborted || aborted; u.messages.Add(-n) > 0 {
		w.mu.Unlock()
		return
	}
	w.closePipeline(s, by)
	u.pipeline = pipeline{}
	_, known := w.streamLinks[s]
	keep := known && !u.aborted && len(w.idle) < maxIdleStreams && len(w.pending) == 0
	if keep {
		w.idle = append(w.idle, s)
	} else if known {
		w.endStream(s, by)
	}
	w.mu.Unlock()
}

// closePipeline has no further message queue on s. It is called under w.mu.
func (w *Way) closePipeline(s *Sender, by *transport.Conn) {
	if s.stream && w.pipelines[s.use.pipeline] == s {
		delete(w.pipelines, s.use.pipeline)
		s.use.pipeline.outlet.pipelines.Add(-1)
		s.use.endPause(by)
	}
}
