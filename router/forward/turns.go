package forward

import (
	"sluice/amqp/transport"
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
	want := lane{Provenance: d.Provenance, source: a.sourceOf(d.Provenance), round: d.Round()}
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
func (a *Address) refuse(l *lane) {
	a.waits.edges.refuse(a, l)
	if l.router == nil || a.dests.credit > 0 || l.Audience != nil || l.round != links.RoundNone {
		return
	}
	for _, o := range a.waits.others {
		if o.router != nil { // it can go only to the receivers here
			a.waits.pass(o)
		}
	}
}

// first returns the lane whose turn it is, of those that are not stuck: that with
// the most urgent delivery, and among equals that of the router which has had least,
// or else that with the oldest.
func (w *waiting) first(x *sharing, m *metering) (first *lane) {
	if w.count == 0 && w.edges.pending() == 0 {
		return nil
	}
	consider := func(l *lane) {
		if l.competes() && !l.stuck() && (first == nil || before(l, first, x, m)) {
			first = l
		}
	}
	for l := range w.listed {
		consider(l)
	}
	w.edges.leaders(m, consider)
	return first
}

func before(l, o *lane, x *sharing, m *metering) bool {
	if l.Ordered != o.Ordered {
		return l.Ordered
	}
	if p, q := l.urgency(), o.urgency(); p != q {
		return p > q
	}
	if x.supplies() && l.router != o.router {
		return x.supply.Turn(l.router) < x.supply.Turn(o.router)
	}
	if l.source != o.source || l.isRequest() || o.isRequest() {
		return *m.turn(l) < *m.turn(o)
	}
	return l.head().Before(o.head())
}

// turn counts the messages that whoever feeds l has had taken.
func (m *metering) turn(l *lane) *int64 {
	if l.source != nil {
		return &l.source.served
	}
	return &m.served
}

// resume has a lane that competes again, after a pause, begin level with the others.
func (a *Address) resume(l *lane) {
	if m := a.metering; m != nil {
		turn := m.turn(l)
		if *turn = max(*turn, m.clock); l.source != nil {
			l.source.changed()
		}
	}
	if a.share.supplies() {
		a.share.supply.Resume()
	}
}

// took notes that s takes n messages of l.
func (a *Address) took(s *Destination, l *lane, n int, by *transport.Conn) {
	a.share.took(s, l, n, by)
	if a.metering == nil || l.router != nil {
		return
	}
	turn := a.metering.turn(l)
	a.metering.clock = max(a.metering.clock, *turn)
	*turn += int64(n)
	if l.source != nil {
		l.source.took(n, by)
	}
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
