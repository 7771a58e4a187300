package forward

import (
	"sluice/links"
	"sluice/router/credit"
)

// Which lane a message of a balanced or closest address waits in, and which lane goes next.

// laneOf returns the lane of d, which is made for the first. A router that is back after it
// was lost is another one, and its messages have another lane.
func (a *Address) laneOf(d *links.Delivery) *lane {
	if d.Provenance == (links.Provenance{}) && d.Round() == links.RoundNone || d.Shares() > 0 { // a shared subscription takes messages back to their side
		return &a.waits.plain
	}
	var entry *credit.Router
	if x := a.hooks.Exchange; x != nil && d.Origin != 0 {
		entry = x.Router(d.Origin)
	}
	want := lane{Provenance: d.Provenance, source: a.remote.sourceOf(d.Provenance), round: d.Round()}
	if want.Here {
		want.router = entry
	} else if entry != nil {
		want.flags = laneRelayed
	}
	return a.waits.lane(&want)
}

// lane returns the lane that is like want, which is made for the first delivery.
func (w *waiting) lane(want *lane) *lane {
	alike := func(l *lane) bool {
		return l.Provenance == want.Provenance && l.source == want.source && l.round == want.round &&
			l.router == want.router && l.relayed() == want.relayed()
	}
	for _, l := range w.edges.of(want.Side) {
		if alike(l) {
			return l
		}
	}
	for _, l := range w.others {
		if alike(l) {
			return l
		}
	}
	l := new(lane)
	*l = *want
	if l.Side != nil && l.isOrdinary() && len(w.others) > 0 { // a single edge connection needs no index
		w.edgeLanes().add(l)
	} else {
		w.others = append(w.others, l)
	}
	return l
}

// unstick has each lane tried again.
func (w *waiting) unstick() {
	for l := range w.listed {
		l.flags &^= laneStuck
	}
	w.edges.unstick()
}

// pass takes a lane that cannot go on out of this round of matching.
func (w *waiting) pass(l *lane) {
	l.flags |= laneStuck
	w.edges.pass(l)
}

// refuse notes that no destination takes the next message of l, and passes over the lanes that would fare alike.
func (w *waiting) refuse(dests *destinations, l *lane) {
	w.edges.refuse(dests, l)
	if l.router == nil || dests.credit > 0 || l.Audience != nil || l.round != links.RoundNone {
		return
	}
	for _, o := range w.others {
		if o.router != nil { // it can go only to the receivers here
			w.pass(o)
		}
	}
}

// first returns the lane whose turn it is, of those that are not stuck: that with
// the most urgent delivery, and among equals that of the router which has had least,
// or else that with the oldest.
func (w *waiting) first(c *remoteCredit) (first *lane) {
	if w.count == 0 && w.edges.pending() == 0 {
		return nil
	}
	consider := func(l *lane) {
		if l.competes() && !l.stuck() && (first == nil || before(l, first, c)) {
			first = l
		}
	}
	for l := range w.listed {
		consider(l)
	}
	w.edges.leaders(c, consider)
	return first
}

func before(l, o *lane, c *remoteCredit) bool {
	if l.Ordered != o.Ordered {
		return l.Ordered
	}
	if p, q := l.urgency(), o.urgency(); p != q {
		return p > q
	}
	if first, differ := c.turns(l, o); differ {
		return first
	}
	return l.head().Before(o.head())
}

// impatience is when the first message of another router has waited for too long, of which
// receivers here have taken one last at taken; 0 for never. One that cannot go back at any time is
// looked at again later.
func (w *waiting) impatience(taken, now int64) (at int64) {
	for _, l := range w.others {
		if l.router == nil || l.count == 0 {
			continue
		}
		since := max(l.head().Arrived, taken)
		if d := l.head(); d.Streamed() || !d.Returnable() {
			since = now
		}
		at = credit.Sooner(at, since+credit.Patience(l.router))
	}
	return at
}
