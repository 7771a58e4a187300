package links

import (
	"iter"

	"sluice/amqp/transport"
)

// This file keeps released names that the router does not use itself, so that programs which use them still compile.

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

// A Probe looked for a cycle of streams that wait for each other.
//
// Deprecated: Routers agree on the order of streams, and send no probes.
type Probe struct{}

// AnyOf returns its arguments.
//
// Deprecated: There are no probes.
func AnyOf[T any](p Probe, choices []T) (Probe, []T) { return p, choices }

// Probe does nothing.
//
// Deprecated: There are no probes.
func (s *Sender) Probe(Probe, string, *transport.Conn) {}

// Probe does nothing.
//
// Deprecated: There are no probes.
func (h *Hop) Probe(Probe, string, *transport.Conn) {}

type probedForwarder interface {
	ProbeAddress(r *Receiver, to string, p Probe)
}

// PassProbesTo does nothing.
//
// Deprecated: There are no probes.
func (r *Receiver) PassProbesTo(probedForwarder) {}

// ReportsUpstream returns false.
//
// Deprecated: There are no probes.
func (r *Receiver) ReportsUpstream() bool { return false }

// Occupies does nothing.
//
// Deprecated: There are no probes.
func (u Upload) Occupies(*transport.Conn) {}

// Stopped returns the streamed message whose next bytes the link waits for.
//
// Deprecated: Use [Sender.Awaited].
func (s *Sender) Stopped(int64) (u Upload, ok bool) { return s.Awaited() }

// AbortDeadlocked aborts the message, for which Active must be true.
//
// Deprecated: Use [Upload.Expire].
func (u Upload) AbortDeadlocked() { u.From.breakCycle() }

// Kick schedules c to be served, for a caller that may not take the lock of c.
//
// Deprecated: Use [transport.Conn.Wake].
func Kick(c *transport.Conn) { c.Wake(nil) }

// Review updates the retry round of the message, as at an address without a retry period.
//
// Deprecated: Use the method of [Delivery.Job].
func (d *Delivery) Review(outlets iter.Seq[*Outlet], sweep bool) Round {
	return d.Job().Review(outlets, sweep, 0)
}

// BeginHandover does nothing.
//
// Deprecated: Jobs are handed over through [Way.NewHeir].
func (s *Sender) BeginHandover() {}
