package transport

import (
	"context"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/internal/fault"
	"sluice/amqp/internal/lock"
	"sluice/amqp/messaging"
	"sluice/amqp/sasl"
	"sluice/buffers"
)

// Config is what the layer above decides about a connection before it starts.
// Durations of zero mean none.
type Config struct {
	ContainerID  string
	Hostname     string // sent in open; the client role only
	MaxFrameSize uint32 // bytes; raised to 512 (§2.7.1)
	ChannelMax   uint16
	HandleMax    uint32
	IdleTimeout  time.Duration // silence after which the peer is given up; half of it is announced

	OfferedCapabilities []amqp.Symbol
	DesiredCapabilities []amqp.Symbol
	Properties          []byte // encoded map

	// SessionBytes is the budget of stage one: the bytes that the unpulled
	// frames of one session may occupy. Divided by MaxFrameSize it gives the
	// incoming-window; MaxSessionFrames, if not zero, limits that further.
	SessionBytes     int
	MaxSessionFrames uint32
	// TuneWindows lets the budget of a session grow with the bandwidth-delay product.
	TuneWindows bool
	// AutoFrameSize says that the router has chosen MaxFrameSize. A client's windows then start with at least as many frames
	// as with the default frame size. Frames of that size are always accepted, because a client sends its open, and often an
	// attach, before it knows the limit.
	AutoFrameSize bool

	// Holder counts the memory that the peer causes; nil for nobody.
	Holder *buffers.Holder

	// Faults records the internal errors that cost only the connection. If it is nil, they panic.
	Faults *fault.Recorder

	// OnRefusal, if not nil, is called under the lock of the connection.
	OnRefusal func(Refusal)

	// NeedsReconnect gives that quirk to any peer but the sluice commands.
	NeedsReconnect bool

	// Client makes this end speak first.
	Client bool
	// SASLServer starts the server side of an exchange; nil offers no SASL.
	SASLServer func() *sasl.Server
	// SASLClient is the client side of the exchange; nil skips the SASL layer.
	SASLClient *sasl.Client
	// RequireSASL refuses peers that start without SASL.
	RequireSASL bool
	// MaxSASLFrame raises the limit on SASL frames, in bytes, where peers send large tokens.
	MaxSASLFrame uint32

	// Trace, if not nil, is called with every frame body in both directions.
	Trace func(out bool, channel uint16, body []byte)
}

// A Handler is the layer above: it answers open and attach.
type Handler interface {
	// Authenticated tells who the peer is, before its open. It is called once,
	// with an empty name when there was no SASL layer.
	Authenticated(c *Conn, user, mechanism string)
	// Opened decides on the peer's open. An error refuses the connection. Where the
	// peer's open has come first, this end's has not been sent yet, and follows
	// Config as that is when Opened returns or begins a session.
	Opened(c *Conn, open *frames.Open) *amqp.Error
	// Attach answers the peer's attach with Endpoint.Accept or Endpoint.Refuse: at
	// once, or later, under the connection's lock, for instance from a Post. See
	// Endpoint.Withdrawn for what ends the wait. The attach may be kept.
	Attach(e *Endpoint, a *frames.Attach)
	// Attached is called when Accept has queued its reply.
	Attached(l Link)
	// Closed is called once, when no frame will be handled any more. The error
	// is nil when both sides closed without one.
	Closed(c *Conn, cause *CloseCause)
}

// A CloseCause tells why a connection or a link ended.
type CloseCause struct {
	Err    *amqp.Error // nil for none
	Remote bool        // the peer sent it
	Lost   bool        // nobody sent it: the connection was lost
}

type connState uint8

// The states are those of §2.4.6 as far as they make a difference here, and two of the
// SASL layer, whose way is in conn_sasl.go.
const (
	stateHeader    connState = iota // a protocol header is expected
	stateSASL                       // a SASL frame is expected
	statePending                    // what the peer has sent in its last SASL frame is being verified
	stateOpenWait                   // the peer's open is expected
	stateOpened                     // both have sent open
	stateCloseSent                  // we sent close; what comes is discarded until the peer's
	stateEnd                        // nothing more comes or goes
)

// An Owner moves the bytes of a Conn: the driver.
type Owner interface {
	// Kick makes the owner process the inbox and the output soon. It never
	// blocks and may be called from any goroutine.
	Kick()
	// Do runs f under the lock of the connection, and waits for it.
	Do(f func(*Conn))
	// Close begins an orderly end. It takes the lock of the connection.
	Close(err *amqp.Error)
	// HangUp ends the connection in the way after which the peer reconnects soonest. It takes the lock of the connection.
	HangUp(why *amqp.Error)
	// LastRead returns when the last byte arrived. It may be called from any goroutine once the connection is open.
	LastRead() time.Time
}

// A Conn is the AMQP state of one connection. It owns no goroutine, clock or
// socket: frames go in through Consume, come out through Encode, and time is
// an argument. It is not safe for concurrent use, and is guarded by its driver;
// only Post may be called from anywhere.
type Conn struct {
	cfg     Config
	handler Handler
	owner   Owner

	state         connState
	headerSent    bool
	openSent      bool
	gone          bool // handler.Closed has been called
	peerClosed    bool // the peer's close has been received
	sasl          *sasl.Server
	saslDone      bool
	saslMechanism string
	pending       func(context.Context) sasl.Step // to be called by the owner

	remote       frames.Open
	quirks       Quirks
	maxFrameSize int // the peer's: what we may send

	// PeerSession, if not nil, gives the budget of stage one of the nth session
	// that the peer begins, in bytes, where it is smaller than
	// Config.SessionBytes; 0 for that.
	PeerSession func(n int) int
	peerBegun   int

	// Discarded, if not nil, gets the borrowed state of each transactional transfer or disposition
	// that reaches no link (discarded.go), or one that cannot take part in a transaction.
	Discarded func(messaging.DeliveryState)
	// Enlister, if not nil, knows the transactions that the peer has open for others. Only the layers above use it.
	Enlister Enlister

	// CreditStands says that the peer has to keep the credit that its links have got: it
	// counts on that for deliveries which have not begun yet.
	CreditStands bool
	// BreaksOnDrain says that a link on which the peer sends must not be asked to drain.
	BreaksOnDrain bool
	// HeedsLimits marks a router that holds messages back when it is told that memory is short.
	HeedsLimits bool
	// IgnoresAbort says that the peer would take an abort for the last transfer, and store the truncated
	// message. Aborts then say that more follows, so that the message is discarded with the link, which
	// is of no further use.
	IgnoresAbort bool
	// MayOverrun lets the peer finish a message beyond the incoming-window, as Qpid Broker-J does.
	MayOverrun bool
	// MaxOverflow is how many bytes of paused links may wait outside the windows of their sessions;
	// 0 for the default (overflow.go).
	MaxOverflow int64
	overflow    int64 // bytes that do
	spillDue    bool  // more would have

	turns
	scheduler
	rtt  rttEstimate
	ping pinger

	byRemote    dense[Session]
	byLocal     []*Session // nil where a channel is free
	names       map[linkName]*Endpoint
	unanswered  map[linkName]*Endpoint // see Detaching
	links       int
	incoming    int32        // links on which the peer sends
	channels    atomic.Int32 // in use
	ending      int          // sessions that this end has ended, and the peer has not
	refused     int          // links that this end has refused, and the peer has not detached
	withholding atomic.Bool  // see Withholding
	nextRation  int64        // see reopenWithheld
	objects     int64        // bytes of the links and sessions that count for the share of the peer

	control   []byte     // control frames in the order in which they were made
	flows     []*Session // sessions or their links have a flow to send
	settles   []*Session // sessions have dispositions to send
	ready     []*Session // sessions have links with something to send
	touched   []*Conn    // connections with new work because of what was handled
	settling  run        // outcomes on their way to another connection
	spareRefs int32      // references to the Chunk being consumed, taken ahead
	whole     *Endpoint  // the link of the frame being handled, if that was a whole message
	batch     []Batcher  // who has collected something during Consume

	// Blocked tells whether the socket does not take what is to be written. It
	// may be read from anywhere, as a hint.
	Blocked atomic.Bool
	blocked blockedTime

	faulty atomic.Bool // it is being closed for an internal error

	// Strange are the first bytes of a peer that does not speak what is spoken here; nil for
	// others. It may be read when the connection has ended.
	Strange []byte
	// ChannelMaxExceeded says that the connection has ended because the peer began too many sessions.
	ChannelMaxExceeded bool

	// Now is the time of the batch that is being handled, by clock.Now.
	Now int64
	// Steps counts the work that the batch has caused, for those who bound it. EndBatch resets it.
	Steps int
	// Unrouted is the router's record of the messages that it cannot route yet; nil while there are none.
	Unrouted any

	lingers []*linger

	detaching []pendingDetach

	requests  []*Endpoint // attached by the peer and not answered, the oldest first
	requested int         // bytes that they count

	transfer frames.Transfer // reused by the decoder
	pattern  frames.Pattern  // of the last one
	dispo    frames.Disposition
	flow     frames.Flow
	outDispo frames.Disposition // reused by the encoder
	outFlow  frames.Flow
	stamp    frames.Stamp
	stamped  stamped // what it writes

	changes changes

	// Counters for management; guarded like everything else.
	FramesIn, FramesOut uint64
	// LastDelivery is when the latest delivery began to arrive or to leave, by clock.Now;
	// 0 if there was none. Links set it.
	LastDelivery int64

	// RoutedIn and RoutedOut are what links of link routes have carried that have gone.
	RoutedIn, RoutedOut Traffic

	inboxMu lock.Mutex[Conn] // guards inbox
	inbox   []Post
	posted  atomic.Bool // inbox is not empty; it changes under inboxMu
	spare   []Post
}

// LastRead is when the last byte arrived. It may be called from any goroutine once the connection is open.
func (c *Conn) LastRead() time.Time { return c.owner.LastRead() }

// Traffic is an amount of messages.
type Traffic struct{ Deliveries, Bytes uint64 }

// NewConn returns a connection in its first state.
func NewConn(cfg Config, handler Handler, owner Owner) *Conn {
	cfg.MaxFrameSize = max(cfg.MaxFrameSize, MinMaxFrameSize)
	return &Conn{
		cfg:          cfg,
		handler:      handler,
		owner:        owner,
		maxFrameSize: MinMaxFrameSize,
		names:        make(map[linkName]*Endpoint),
	}
}

// Config returns what the connection was made with.
func (c *Conn) Config() *Config { return &c.cfg }

// Remote is the peer's open. It is zero before that has arrived.
func (c *Conn) Remote() *frames.Open { return &c.remote }

// Opened tells whether both sides have sent open and none close.
func (c *Conn) Opened() bool { return c.state == stateOpened }

// LinkCount is the number of links attached.
func (c *Conn) LinkCount() int { return c.links }

// Closing tells whether a close was sent and the peer's answer is awaited.
func (c *Conn) Closing() bool { return c.state == stateCloseSent }

// PeerClosed tells whether the peer has sent close: it sends nothing more.
func (c *Conn) PeerClosed() bool { return c.peerClosed }

// Ended tells whether nothing more will be read.
func (c *Conn) Ended() bool { return c.state == stateEnd }

// Congested tells whether the peer leaves so many answers unread that no more
// of its frames should be read.
func (c *Conn) Congested() bool {
	n := int64(len(c.control))
	return n > leastControl && n > min(controlLimit, c.cfg.Holder.Promise()/4)
}

// Holder counts the memory that the peer causes; nil if nobody does.
func (c *Conn) Holder() *buffers.Holder { return c.cfg.Holder }

// LinkRoom is how many bytes of memory one link may have its peer cause now. All that the peer is asked for at a
// time is divided among its links.
func (c *Conn) LinkRoom() int64 {
	return min(c.cfg.Holder.Room()/2, c.cfg.Holder.Promise()/int64(max(c.links, 1)))
}

// Relieve has sessions and links ask for what they could not ask for while memory was short.
func (c *Conn) Relieve() {
	c.reopenWithheld()
	c.Sessions(func(s *Session) {
		s.Pulled(0)
		s.Links(func(l Link) {
			if l, ok := l.(Relieved); ok {
				l.Relieve()
			}
		})
	})
}

// Sessions calls f for every session that has not ended.
func (c *Conn) Sessions(f func(*Session)) {
	for _, s := range c.byLocal {
		if s != nil {
			f(s)
		}
	}
}

// RemoteIdle is the time within which the peer wants to hear something, zero if
// it does not care.
func (c *Conn) RemoteIdle() time.Duration {
	if !c.remote.HasIdleTimeout {
		return 0
	}
	return time.Duration(c.remote.IdleTimeout) * time.Millisecond
}

// Heartbeat queues an empty frame (§2.4.5).
func (c *Conn) Heartbeat() {
	if c.state == stateOpened && len(c.control) == 0 {
		c.control = frames.AppendHeartbeat(c.control)
	}
}

// appender is a performative that can encode itself.
type appender interface{ Append([]byte) []byte }

func (c *Conn) sendSASL(f appender) {
	at := len(c.control)
	c.control = frames.AppendFrame(c.control, frames.TypeSASL, 0, f)
	if c.cfg.Trace != nil {
		c.cfg.Trace(true, 0, c.control[at+frames.HeaderSize:])
	}
}

// Touch notes that other has new work. The driver kicks it after this
// connection's lock has been released.
func (c *Conn) Touch(other *Conn) {
	if n := len(c.touched); n > 0 && c.touched[n-1] == other {
		return
	}
	for _, t := range c.touched {
		if t == other {
			return
		}
	}
	c.touched = append(c.touched, other)
}

// Touched moves the noted connections' owners to dst.
func (c *Conn) Touched(dst []Owner) []Owner {
	c.flushSettling()
	for i, t := range c.touched {
		dst = append(dst, t.owner)
		c.touched[i] = nil
	}
	c.touched = c.touched[:0]
	return dst
}

// A Batcher collects what arrives and passes it on in one go.
type Batcher interface{ EndBatch() }

// Defer has b.EndBatch called when the frames at hand have been handled.
func (c *Conn) Defer(b Batcher) { c.batch = append(c.batch, b) }

// Deferred borrows the list of those who wait for the end of the batch. An entry is nil once it has been called.
func (c *Conn) Deferred() []Batcher { return c.batch }

// EndBatch calls those who have asked for it.
func (c *Conn) EndBatch() {
	for i := 0; i < len(c.batch); i++ {
		c.batch[i].EndBatch()
		c.batch[i] = nil
	}
	c.batch, c.Steps = c.batch[:0], 0
}

// Handler is the one that this connection was made with.
func (c *Conn) Handler() Handler { return c.handler }

// Owner is the driver that this connection was made with.
func (c *Conn) Owner() Owner { return c.owner }
