package links

import (
	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Package forward evaluates filters. This file has what it needs from links.

// An Audience lists the filtered receivers that have selected a message which goes to one receiver.
type Audience struct{ Outlets []*Outlet }

// Format is the message-format.
func (d *Delivery) Format() uint32 { return d.format }

// awaitsProperties reports whether filters need more of an incomplete message. Every stream waits
// for that, because its address is not known yet.
func (d *Delivery) awaitsProperties() bool {
	size := d.Size()
	if d.format != 0 || size >= maxEnvelope {
		return false
	}
	first, _ := d.Content.Next(new(buffers.Cursor), maxEnvelope)
	return messaging.PropertiesPending(first.Bytes()) && messaging.PropertiesPending(d.beginning(int(size)))
}

// Fail closes the link with an error. It may be called under the lock of any connection or address.
func (s *Sender) Fail(err *amqp.Error, by *transport.Conn) {
	s.conn.Post(transport.Post{To: &linkFailure{s, err}})
	kick(by, s.conn)
}

type linkFailure struct {
	link *Sender
	err  *amqp.Error
}

// HandlePost implements transport.PostHandler.
func (f *linkFailure) HandlePost(*transport.Post) {
	if !f.link.gone {
		f.link.ep.Contain(&transport.LinkError{Wire: f.err})
	}
}

// propFilter is the flow property in which the receiving end of an edge link says which messages it
// wants. The binary value holds until the next one; an empty value asks for all.
const propFilter = "sluice.filter"

// flowOverhead bounds the bytes of a flow frame apart from that value.
const flowOverhead = 128

// A Summarizer is a Forwarder that knows which messages of an edge link are wanted.
type Summarizer interface {
	// SummaryFor returns the encoded filters; nil if all messages are wanted, or maxBytes is too little.
	SummaryFor(r *Receiver, maxBytes int) []byte
}

// A summarized Destination takes what the Summarizer at the other end has said. The bytes are borrowed.
type summarized interface {
	SetSummary(summary []byte, by *transport.Conn)
}

// TakesSummary reports whether the peer filters what it sends on the link.
func (r *Receiver) TakesSummary() bool { return r.peer.Filters && r.peer.reportsOn(&r.info) }

// SummaryChanged has the link send a flow with the current summary. It may be called from anywhere.
func (r *Receiver) SummaryChanged(by *transport.Conn) {
	if r.summaryDue.CompareAndSwap(false, true) {
		r.post(by, postSummary)
	}
}

// encodeSummary replaces the properties of f. Links of multicast addresses have no others.
func (r *Receiver) encodeSummary(f *frames.Flow) {
	r.summaryDue.Store(false)
	if from, ok := r.forward.(Summarizer); ok {
		summary := from.SummaryFor(r, int(min(r.Conn().Remote().MaxFrameSize, 1<<20))-flowOverhead)
		b, mark := encoding.BeginMap(nil)
		b = encoding.AppendBinary(encoding.AppendSymbol(b, propFilter), summary)
		f.Properties = encoding.EndMap(b, mark, 2)
	}
}

// decodeSummary passes on the summary in f, if there is one. A value of another type asks for all messages.
func (s *Sender) decodeSummary(f *frames.Flow) {
	value, found := flowProperty(f, propFilter)
	if to, ok := s.outlet.to.(summarized); ok && found {
		summary, _ := value.Binary()
		to.SetSummary(summary, s.conn)
	}
}

// flowProperty returns a decoder at the value of a property. It gives up at a malformed one.
func flowProperty(f *frames.Flow, name string) (value encoding.Decoder, found bool) {
	d := encoding.NewDecoder(f.Properties)
	n, body, err := d.Map()
	for ; err == nil && n >= 2; n -= 2 {
		var key []byte
		if key, err = body.Symbol(); err != nil {
			break
		}
		if string(key) == name {
			return body, true
		}
		err = body.Skip()
	}
	return value, false
}
