package transport

import "time"

const (
	// MinMaxFrameSize is the least max-frame-size that a peer may offer (§2.7.1),
	// in bytes, and what holds before open.
	MinMaxFrameSize = 512

	// maxEarlyFrame bounds the SASL frames of a peer, in bytes. The spec says
	// 512 (§5.3.1); tokens of some peers are longer, and leniency up to here
	// costs a connection at most this much before it is authenticated.
	maxEarlyFrame = 8 << 10

	// minWindow is the smallest incoming-window in frames. Below it a session
	// would spend more frames on flow than on transfers.
	minWindow = 8

	// maxWindow is the largest incoming-window in frames; with the smallest
	// frames a budget would otherwise ask for more than anybody can use.
	maxWindow = 1 << 16

	// budgetFrames is the most small frames that the byte budget of a session is divided into,
	// and grownFrames the same for one that has grown. They bound what a peer can bring that
	// switches to large frames.
	budgetFrames = 2048
	grownFrames  = 8192

	// pausedWindow is the least that the window of a paused link is cut to, in bytes.
	pausedWindow = 2 << 20

	// frameOverhead is about what a transfer frame has besides its payload, in
	// bytes.
	frameOverhead = 64

	// outgoingWindow is announced to peers. What the router has to send is
	// bounded by its own thresholds, not by this number.
	outgoingWindow = 1<<31 - 1

	// controlLimit is the number of bytes of control frames that may wait for a
	// peer that does not read them. Beyond it the router stops reading from
	// that peer until they are gone. Where there are many connections and little memory, it is
	// less, down to leastControl.
	controlLimit = 256 << 10
	leastControl = 8 << 10

	// answerTime is how long the peer's attach may wait for its answer, in which
	// others may have to be asked. It is then refused.
	answerTime = 30 * time.Second

	// requestLimit is the number of bytes that the attaches of one connection may
	// count while they wait for their answers: some thousand links. One more is
	// refused. Each counts its frame and requestOverhead.
	requestLimit    = 2 << 20
	requestOverhead = 512

	// quantum is the number of payload bytes that one link may write before
	// the next link of its session has its turn.
	quantum = 32 << 10

	// sessionCost and linkCost are about how many bytes a session and a link of a peer take, with
	// all that the layer above has for them and an address. The names that an attach
	// brings come on top.
	sessionCost = 1 << 10
	linkCost    = 3 << 10
	refusedCost = 256 // of one that was refused, and that the peer has not detached yet
	endedCost   = 512 // of a session that was ended, likewise

	// mostEnding is how many sessions a peer may have that this end has ended and the peer has not, before another is one
	// too many while memory is short.
	mostEnding = 64

	// mostRefused is the same for links that were refused, and that the peer has not detached.
	mostRefused = 256

	// outputTarget is the number of bytes that one write is filled up to.
	outputTarget = 256 << 10

	// copyBelow is the payload size in bytes below which copying into the
	// output buffer is cheaper than an entry of its own in the vector.
	copyBelow = 4 << 10

	// maxVector is the number of entries of one vectored write (IOV_MAX is 1024).
	maxVector = 512
)
