package links

import (
	"maps"
	"slices"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// A Way is one connection to a neighbour router, with the links on which this end
// sends. Messages of a priority share one link, which is there from the beginning.
// Streams have links to themselves. These are attached as they are needed, each in a
// session of its own, so that a stream which is not taken stops nothing else, and
// are used again.
type Way struct {
	Conn    *transport.Conn
	Past    Totals // of links that have gone
	budgets Budgets
	peer    *Peer
	hops    atomic.Pointer[[]*Hop] // that it belongs to; changed under mu

	shared      [10]atomic.Pointer[Sender] // by priority
	streamsOnly bool                       // there are none of those
	noStreams   atomic.Bool                // the peer takes no links for streams
	most        int                        // streams at a time
	// attach attaches a link for streams, in a session of its own. It is called under
	// the connection's lock.
	attach   func(*Sender) error
	sharedAt int64 // when the first shared link was made; guarded by the connection's lock

	// What has held an address back lately (credit_bottleneck.go).
	limit        atomic.Uint32
	limitedUntil atomic.Int64

	mu          mutex[Way]      // guards the fields below, and Sender.use
	streamLinks map[*Sender]int // with serial numbers
	serial      int             // the last of these
	idle        []*Sender       // those of streams that carry none
	spare       *Sender         // being attached, and not taken yet
	pending     []*Sender       // taken, and to be attached when there are fewer than most; oldest first
	watching    bool            // relieveShortage will run
	pipelines   map[pipeline]*Sender
	closed      bool
}

const (
	// maxStreams is the most streams on one connection at a time; more wait on
	// pending links (stream_link_shortage.go).
	maxStreams = 2000
	// otherSessions is how many sessions there are besides those of streams.
	otherSessions = 12
	// maxIdleStreams is how many links are kept for the next stream.
	maxIdleStreams = 16
)

// NewWay returns the way over a connection, without links. Attach attaches a link for
// streams, in a session of its own.
func NewWay(c *transport.Conn, b Budgets, p *Peer, attach func(*Sender) error) *Way {
	// Both ends begin sessions, and each takes a channel of the other, too.
	channels := int(min(c.Config().ChannelMax, c.Remote().ChannelMax)) + 1
	most := min(maxStreams, max((channels-otherSessions)/2, 1))
	w := &Way{Conn: c, budgets: b, peer: p, most: most, attach: attach, streamLinks: make(map[*Sender]int)}
	c.OnShortRTT(func() { w.trim(0, c) }) // ends the spare link with the other idle ones, which are now cheap to replace
	return w
}

// NewStreams returns the way over a connection for streams only (Peer.StreamHop).
func NewStreams(c *transport.Conn, b Budgets, p *Peer, attach func(*Sender) error) *Way {
	w := NewWay(c, b, p, attach)
	w.streamsOnly = true
	return w
}

// NoStreams says that the peer takes no links for streams. Streams go over the shared links
// then, or over the link of their address.
func (w *Way) NoStreams() { w.noStreams.Store(true) }

// NewWhole returns the shared link of a priority, for whole messages. It is to be
// attached.
func (w *Way) NewWhole(priority int) *Sender {
	s := newRouterSender(w, false)
	s.priority = int32(priority)
	if priority == 0 {
		w.sharedAt = w.Conn.Now
	}
	return s
}

// Share makes s, the link of one address, the shared link of the way as well. Other addresses
// reach it through the Hop of s, with the marks of b. It is called before s is attached.
func (w *Way) Share(s *Sender, b Budgets) {
	s.way, s.hop = w, NewHop(s.info.Address, b, w.peer.Side)
	s.hop.SetWays([]*Way{w})
	w.sharedAt = w.Conn.Now
}

// Hop leads over a link that is shared (Way.Share); nil for others.
func (s *Sender) Hop() *Hop { return s.hop }

// newRouterSender returns a link to another router, not attached yet.
func newRouterSender(w *Way, stream bool) *Sender {
	s := &Sender{capacity: w.budgets.Capacity, peer: w.peer, conn: w.Conn, way: w, stream: stream, info: Info{Class: RouterData, Past: &w.Past}}
	s.credit.Begin(amqp.FirstSerial)
	s.account = new(account)
	s.account.open(&w.budgets, nil)
	if stream {
		s.use = new(streamUse)
		s.fresh = true
	}
	return s
}

// ready tells whether there is a shared link.
func (w *Way) ready() bool { return w.sharedLink(9) != nil }

// sharedLink returns the link of priority p, or of the next lower one that is there,
// or else of the lowest.
func (w *Way) sharedLink(p uint8) *Sender {
	for i := int(p); i >= 0; i-- {
		if s := w.shared[i].Load(); s != nil {
			return s
		}
	}
	for i := int(p) + 1; i < len(w.shared); i++ {
		if s := w.shared[i].Load(); s != nil {
			return s
		}
	}
	return nil
}

// changed tells those who wait for a link to the router.
func (w *Way) changed(by *transport.Conn) {
	for _, h := range loadList(&w.hops) {
		h.changed(by)
	}
}

// leads notes whether the way belongs to h.
func (w *Way) leads(h *Hop, does bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hops := without(slices.Clone(loadList(&w.hops)), h)
	if does {
		hops = append(hops, h)
	}
	w.hops.Store(&hops)
}

// StreamLinks counts the links for streams: all, and those that carry none.
func (w *Way) StreamLinks() (all, idle int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.streamLinks), len(w.idle)
}

// Trim detaches idle links for streams, but for some to keep.
func (w *Way) Trim(keep int) { w.trim(keep, nil) }

func (w *Way) trim(keep int, by *transport.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := max(len(w.idle)-keep, 0)
	for _, s := range w.idle[:n] {
		w.endStream(s, by)
	}
	w.idle = slices.Delete(w.idle, 0, n)
}

// Close ends the way because its connection has ended. It is called under the
// connection's lock, after the links that were attached have gone.
func (w *Way) Close() {
	w.mu.Lock()
	w.closed = true
	left := slices.AppendSeq(w.pending, maps.Keys(w.streamLinks))
	clear(w.streamLinks)
	for _, s := range w.pipelines {
		w.closePipeline(s, w.Conn)
	}
	w.idle, w.spare, w.pending = nil, nil, nil
	w.mu.Unlock()
	if a := w.peer.allowance; a != nil {
		a.set(memoryLimits{}, w.Conn)
	}
	for i := range w.shared {
		w.shared[i].Store(nil)
	}
	for _, s := range left {
		s.Gone(true) // those that were not attached yet
	}
}

// forget forgets a link that has gone.
func (w *Way) forget(s *Sender) {
	for i := range w.shared {
		w.shared[i].CompareAndSwap(s, nil)
	}
	w.mu.Lock()
	delete(w.streamLinks, s)
	w.closePipeline(s, w.Conn)
	if s == w.spare {
		w.spare = nil
	}
	w.idle = without(w.idle, s)
	w.attachPending(w.Conn)
	w.mu.Unlock()
}

// Answered tells that the peer has attached the link, too. A is nil if it was the
// first.
func (s *Sender) Answered(a *frames.Attach) {
	if a != nil {
		s.most = termsOf(a).most
	}
	again := s.journal.answered()
	if a != nil && !again {
		s.watch.unused(a) // whoever watches makes it a destination, or does not
	}
	s.measureFrames()
	if s.way != nil && !s.stream {
		s.way.shared[s.priority].Store(s)
		s.way.changed(s.conn)
	}
	if s.Reported().Stored {
		s.ep.WantFlow()
	}
	s.Session().Ready(s.ep)
	if !again {
		s.watch.answered()
	}
}

// Refused tells that the peer does not take the link. Gone follows. A router that
// refuses a link for streams is not asked again.
func (s *Sender) Refused(why transport.CloseCause) {
	s.watch.because(why)
	if s.stream {
		s.way.NoStreams()
	}
}
