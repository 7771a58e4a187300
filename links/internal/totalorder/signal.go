package totalorder

import "sluice/amqp/encoding"

// This file defines and encodes the signals with which routers agree on a sequence number for a stream, so that streams
// cannot deadlock. A stream is a message with several destinations that is forwarded while it is still arriving. Its root is
// the first router at which it has several destinations, and a worker is a receiver of an address that delivers each message
// to only one receiver.

// A Verb says what a Signal means. The values are those on the wire.
type Verb uint32

// The verbs. Here and Bid travel up towards the root, which answers them with Ask and Go; the package comment explains them.
const (
	Here Verb = 1 + iota
	Ask
	Bid
	Go
	// Recall asks the next router to return a numbered stream that no worker has begun, because a worker elsewhere is free.
	Recall
)

// MaxNumber is the highest valid sequence number. It keeps a peer from making the counter of a Turnstile (a sequencer)
// overflow.
const MaxNumber = 1 << 62

// A Signal is a protocol message about one stream (a streamed message with several destinations). It is sent between
// neighbouring routers, on the link that carries the stream.
type Signal struct {
	ID uint64 // identifies the stream
	// Number is the proposed sequence number in Bid, and the final one in Go. In Ask, it is the number of hops between the
	// root and the router that sends the signal.
	Number uint64
	Verb   Verb
	// Unordered, in an upward signal, says that the stream also goes to a router which does not take part in the protocol.
	// In a downward signal it says that the stream has ended at the router that sends the signal, so that this router no
	// longer needs it to be ordered.
	Unordered bool
}

// Upward reports whether the signal goes towards the root.
func (g Signal) Upward() bool { return g.Verb == Here || g.Verb == Bid }

// Answer returns the reply to an upward signal from a router that has nothing to add: Ask for Here, and Go with the same
// number for Bid.
func (g Signal) Answer() Signal { return Signal{ID: g.ID, Number: g.Number, Verb: g.Verb + 1} }

// Dismiss returns the reply to an upward signal from a router at which the stream has ended. It is Answer with Unordered
// set.
func (g Signal) Dismiss() Signal {
	g = g.Answer()
	g.Unordered = true
	return g
}

// Append appends the signal to b, encoded as an AMQP list.
func (g Signal) Append(b []byte) []byte {
	b, list := encoding.BeginList(b)
	b = encoding.AppendUlong(encoding.AppendUlong(b, g.ID), g.Number)
	b = encoding.AppendBool(encoding.AppendUint(b, uint32(g.Verb)), g.Unordered)
	return encoding.EndList(b, list, 4)
}

// Decode reads a signal, and reports whether it is well-formed. The fourth item of the list is optional, and further items
// are ignored.
func Decode(d *encoding.Decoder) (g Signal, ok bool) {
	n, list, err := d.List()
	if err != nil || n < 3 {
		return g, false
	}
	var verb uint32
	var errs [4]error
	g.ID, errs[0] = list.Ulong()
	g.Number, errs[1] = list.Ulong()
	verb, errs[2] = list.Uint()
	g.Verb = Verb(verb)
	if n > 3 && !list.IsNull() {
		g.Unordered, errs[3] = list.Bool()
	}
	return g, errs == [4]error{}
}
