package links

import "slices"

// Arriving describes the messages that have begun to arrive on an anonymous link, and that no address has been given yet.
type Arriving struct {
	To      string // the address of the first, as the router knows it; empty if there is none, or if it is unknown
	Phase   byte
	Unknown bool // the address of some message cannot be read yet
}

// Arriving implements Link.
func (s *Sender) Arriving() Arriving { return Arriving{} }

// Arriving implements Link. It reads the envelope of the current message if that has not been done yet, and is called under the
// lock of the link's connection.
func (r *Receiver) Arriving() (a Arriving) {
	a.Unknown = slices.ContainsFunc(r.backlog.Frames(), func(f waitingFrame) bool { return f.first })
	d := r.current.d
	if d == nil || r.current.state != messageOpen {
		return a
	}
	if len(d.to) == 0 {
		ready, _ := d.open(r.peer, r.anonymous, true) // submit repeats this, and reports a refusal
		a.Unknown = a.Unknown || !ready
	}
	if len(d.to) > 0 {
		a.To = r.forward.GatherRule(d.To(), d.Phase()).To
		a.Phase = d.Phase()
	}
	return a
}
