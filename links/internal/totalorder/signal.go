package totalorder

import "sluice/amqp/encoding"

// A Verb says what a Signal means. The values are those on the wire.
type Verb uint32

// The verbs of the two rounds, and one for later.
const (
	Here Verb = 1 + iota
	Ask
	Bid
	Go
	// Recall asks for a numbered stream back that no worker has begun, because one elsewhere is free.
	Recall
)

// MaxNumber is the highest number of a stream. It keeps clocks from overflowing.
const MaxNumber = 1 << 62

// A Signal is what one router tells another about a stream, on the link that carries it.
type Signal struct {
	ID uint64
	// Number is that of the stream. In Ask, it is the number of hops between the root and the sender.
	Number uint64
	Verb   Verb
	// Unordered says, upward, that the stream goes to a router which does not take part. Downward it says
	// that the stream has ended at the sender of the signal, and needs no order for its sake.
	Unordered bool
}

// Upward reports whether the signal goes towards the root.
func (g Signal) Upward() bool { return g.Verb == Here || g.Verb == Bid }

// Answer is the reply to an upward signal from a router that has nothing to add.
func (g Signal) Answer() Signal { return Signal{ID: g.ID, Number: g.Number, Verb: g.Verb + 1} }

// Dismiss is Answer from a router where the stream has ended.
func (g Signal) Dismiss() Signal {
	g = g.Answer()
	g.Unordered = true
	return g
}

// Append encodes the signal as a list.
func (g Signal) Append(b []byte) []byte {
	b, list := encoding.BeginList(b)
	b = encoding.AppendUlong(encoding.AppendUlong(b, g.ID), g.Number)
	b = encoding.AppendBool(encoding.AppendUint(b, uint32(g.Verb)), g.Unordered)
	return encoding.EndList(b, list, 4)
}

// Decode reads a signal. It ignores further items, and reports false if the value is malformed.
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
	if g.Verb = Verb(verb); n > 3 && !list.IsNull() {
		g.Unordered, errs[3] = list.Bool()
	}
	return g, errs == [4]error{}
}
