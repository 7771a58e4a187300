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
	s.conn.PostFunc(by, func() {
		if !s.gone {
			s.ep.Contain(&transport.LinkError{Wire: err})
		}
	})
}

// The receiving end of an edge link says which messages it wants in one of these flow properties. Both are binary.
const (
	propFilter      = "sluice.filter"       // the summary, which holds until the next one; empty asks for all
	propFilterParts = "sluice.filter-parts" // a change of it, for a peer with FilterParts
)

// flowOverhead bounds the bytes of a flow frame apart from that value.
const flowOverhead = 160

// Limits of the summaries that a connection tells in parts.
const (
	maxSummaryBytes = 1 << 20 // of all links
	smallSummary    = 8 << 10 // is told even beyond that
)

// A Summarizer is a Forwarder that knows which messages of an edge link are wanted.
type Summarizer interface {
	// SummaryFor returns the encoded filters; nil if all messages are wanted, or maxBytes is too little.
	SummaryFor(r *Receiver, maxBytes int) []byte
}

// A SummaryFeed returns the next change of a link's summary in at most maxBytes, or nil. More says that
// another follows. Told is the size of what the peer then has, which budget bounds.
type SummaryFeed func(maxBytes, budget int) (update []byte, told int, more bool)

// summaryFeeds are those of a connection, and are guarded by its lock.
type summaryFeeds struct {
	byLink map[*Receiver]linkFeed
	told   int
}

type linkFeed struct {
	next SummaryFeed
	told int
}

func (x *summaryFeeds) next(r *Receiver, from SummaryFeeder, maxBytes int) (update []byte, more bool) {
	feed, ok := x.byLink[r]
	if !ok {
		if feed.next = from.SummaryFeed(r); feed.next == nil {
			return nil, false
		}
	}
	others := x.told - feed.told
	update, feed.told, more = feed.next(maxBytes, max(maxSummaryBytes-others, smallSummary))
	x.byLink[r], x.told = feed, others+feed.told
	return update, more
}

// remove forgets a link. X may be nil.
func (x *summaryFeeds) remove(r *Receiver) {
	if x != nil {
		x.told -= x.byLink[r].told
		delete(x.byLink, r)
	}
}

// TakesSummary reports whether the peer filters what it sends on the link.
func (r *Receiver) TakesSummary() bool { return r.peer.Filters && r.peer.reportsOn(&r.info) }

// SummaryChanged has the link send a flow with the current summary. It may be called from anywhere.
func (r *Receiver) SummaryChanged(by *transport.Conn) {
	if r.summaryDue.CompareAndSwap(false, true) {
		r.post(by, postSummary)
	}
}

// encodeSummary adds the summary, or its next change, to the properties of f.
func (r *Receiver) encodeSummary(f *frames.Flow) {
	r.summaryDue.Store(false)
	p, maxBytes := r.peer, int(min(r.Conn().Remote().MaxFrameSize, 1<<20))-flowOverhead
	if from, ok := r.forward.(SummaryFeeder); ok && p.FilterParts {
		if p.feeds == nil {
			p.feeds = &summaryFeeds{byLink: map[*Receiver]linkFeed{}}
		}
		update, more := p.feeds.next(r, from, maxBytes)
		if update != nil {
			addFlowProperty(f, propFilterParts, update)
		}
		if more {
			r.SummaryChanged(nil)
		}
	} else if from, ok := r.forward.(Summarizer); ok {
		addFlowProperty(f, propFilter, from.SummaryFor(r, maxBytes))
	}
}

func addFlowProperty(f *frames.Flow, name string, binary []byte) {
	addEncodedFlowProperty(f, name, encoding.AppendBinary(nil, binary))
}

func addEncodedFlowProperty(f *frames.Flow, name string, value []byte) {
	b, mark := encoding.BeginMap(nil)
	d := encoding.NewDecoder(f.Properties)
	n, others, err := d.Map()
	if err == nil {
		b = append(b, others.Rest()...)
	}
	f.Properties = encoding.EndMap(append(encoding.AppendSymbol(b, name), value...), mark, n+2)
}

// decodeSummary passes on the summary in f, if there is one. A value of another type asks for all messages.
func (s *Sender) decodeSummary(f *frames.Flow) {
	to, ok := s.outlet.to.(RoutedDestination)
	if !ok {
		return
	}
	if value, found := encoding.Lookup(f.Properties, propFilterParts); found && s.peer.FilterParts {
		update, _ := value.Binary()
		to.UpdateSummary(update, s.conn)
	} else if value, found := encoding.Lookup(f.Properties, propFilter); found {
		summary, _ := value.Binary()
		to.SetSummary(summary, s.conn)
	}
}
