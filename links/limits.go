package links

import "sync/atomic"

// Budgets bound what links hold. They are numbers only, from the configuration
// of a connection. All bytes are payload bytes.
type Budgets struct {
	// Trace chooses messages whose way is recorded; nil for none.
	Trace *Tracer
	// Tap, if not nil, points to a Tapper while the router has a tap.
	Tap *atomic.Pointer[Tapper]
	// Log, if not nil, is told what has become of each incoming message.
	Log *MessageLog

	// Capacity is the most deliveries of one incoming link that may be granted,
	// undelivered or unsettled at a time.
	Capacity uint32
	// MostCapacity is what Capacity may grow to while receivers keep up; 0 for no growth. On long
	// paths the window pool pays for more.
	MostCapacity uint32
	// InitialCredit limits a link's credit until the size of its messages is known; 0 for Capacity.
	InitialCredit uint32
	// TuneBytes lets credit grow beyond LinkBytes with the bandwidth-delay product.
	TuneBytes bool
	// Strict has a message above MaxMessageSize close the connection, as policies of Qpid Dispatch do.
	// Otherwise it ends the link.
	Strict bool
	// LinkBytes is the byte budget of one incoming link: credit is granted
	// only as far as messages of the recent size fit into it.
	LinkBytes int64
	// UnboundBytes is what a delivery without a destination may hold, and how much of
	// a message is there before it is forwarded.
	UnboundBytes int64
	// OutgoingHigh and OutgoingLow are the marks of an outgoing link: bytes
	// handed to it and not yet written. The high mark is soft by one frame.
	OutgoingHigh, OutgoingLow int64
	// MaxMessageSize is the largest message taken, 0 for any size.
	MaxMessageSize uint64
}

// maxUnsent is the most messages that may be bound to an outgoing link and not
// written: messages cost memory even if they have few bytes or none. Fewer than
// half of it is the low mark.
const maxUnsent = 4096

// About what the router needs for a message besides its bytes: until its outcome is known, for each of
// several receivers until it has left, and for one of those while it waits at its address.
const (
	deliveryBytes = 1 << 10
	copyBytes     = 192
	shareBytes    = 32
)

// maxEnvelope is the most bytes of a message that are looked at for the
// sections in front of its body, which must be complete before it is forwarded.
const maxEnvelope = 64 << 10
