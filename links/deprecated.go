package links

import "sluice/amqp/transport"

// Park is the former name of Delivery.Compact.
//
// Deprecated: Use [Delivery.Compact].
func (d *Delivery) Park() { d.Compact() }

// Streams is the former name of Way.StreamLinks.
//
// Deprecated: Use [Way.StreamLinks].
func (w *Way) Streams() (all, idle int) { return w.StreamLinks() }

// Tally is the former name of Outstanding.
//
// Deprecated: Use [Outstanding].
type Tally = Outstanding

// Tallies is the former name of OutstandingOf.
//
// Deprecated: Use [OutstandingOf].
func Tallies(s *transport.Session, old, stuck int64) map[transport.Link]Tally {
	return OutstandingOf(s, old, stuck)
}

// Oldest returns when the oldest unsettled delivery was sent, or 0.
//
// Deprecated: Use [OutstandingOf].
func (s *Sender) Oldest() int64 { return OutstandingOf(s.Session(), 0, 0)[s].Oldest }

// SetPipelining has no effect.
//
// Deprecated: The streams of one sender always share a link, which keeps them in order.
func (o *Outlet) SetPipelining(bool) {}
