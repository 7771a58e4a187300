package mesh

import (
	"slices"
	"time"

	"sluice/amqp"
)

// A link is the pair of control links on one connection, and what was heard on it.
type link struct {
	id       uint64
	cost     int
	slow     bool
	helloDue time.Time
	refused  bool // for good
	itself   bool // it leads back to this router

	peer     string        // id of the router at the other end; empty until it has said HELLO
	instance int64         // and which life of it
	first    time.Time     // first HELLO of that life
	heard    time.Time     // last HELLO
	apart    time.Duration // of late, the longest time between two HELLOs
	sees     bool          // the last HELLO named this router
	waiting  bool          // another life of peer was heard on another link, which is not silent yet

	// confirmed is when the peer last said that it hears this router, or zero when that is too long ago. Both ends can use
	// the link then.
	confirmed time.Time
	recheck   time.Time // when a stalled link is examined again (stall.go); zero for others
}

// grace is how long the neighbour may be silent. One that has been slow of late, because it has more to do than time,
// is given three of its own intervals: losing it would make more work for all.
func (e *Engine) grace(l *link) time.Duration {
	return min(max(3*l.apart, e.cfg.HelloMaxAge), busyFactor*e.cfg.HelloMaxAge)
}

// mute tells whether nothing is said on the link any more. Both ends of a link that leads back must hear it: the one that has
// made the connection ends it.
func (l *link) mute() bool { return l.refused && !l.itself }

func (l *link) usable() bool { return !l.refused && !l.waiting && !l.confirmed.IsZero() }

// otherLife reports whether a and b lead to different lives of one id: a router that has restarted, or two routers with
// the same id.
func otherLife(a, b *link) bool {
	return a != b && a.peer == b.peer && a.peer != "" && !a.refused && !b.refused &&
		a.instance != b.instance && a.instance != 0 && b.instance != 0
}

func (a *link) older(b *link) bool {
	return a.first.Before(b.first) || a.first.Equal(b.first) && a.id < b.id
}

func (e *Engine) linkUp(ev LinkUp) {
	e.linkDown(ev.Link)
	l := &link{id: ev.Link, cost: max(ev.Cost, 1), slow: ev.Slow, helloDue: e.now}
	e.links[l.id] = l
	i, _ := slices.BinarySearchFunc(e.order, l.id, func(l *link, id uint64) int {
		if l.id < id {
			return -1
		}
		return 1
	})
	e.order = slices.Insert(e.order, i, l)
}

func (e *Engine) linkDown(id uint64) {
	l := e.links[id]
	if l == nil {
		return
	}
	delete(e.links, id)
	e.order = slices.DeleteFunc(e.order, func(o *link) bool { return o == l })
	e.linksChanged()
}

// busyFactor is for how many times HelloMaxAge a neighbour without HELLO that sends other things is believed to be busy. It
// is bounded because a router whose control plane has died is none, whatever else it does. Without another path to it,
// the bound is StallTimeout.
const busyFactor = 4

// busy keeps a neighbour whose connection is not silent.
func (e *Engine) busy(id uint64, at time.Time) {
	l := e.links[id]
	if l == nil || l.confirmed.IsZero() || !at.After(l.confirmed) {
		return
	}
	if age := e.now.Sub(l.heard); age < busyFactor*e.cfg.HelloMaxAge || age < e.cfg.StallTimeout && !e.hasAlternative(l) {
		e.seen[l.peer] = e.now.Add(e.grace(l))
		e.confirm(l, at)
	}
}

// refuse ends a link for good. The caller then calls linksChanged.
func (e *Engine) refuse(l *link, format string, args ...any) {
	l.refused, l.waiting = true, false
	e.emit(Refuse{Link: l.id, Error: amqp.Errorf(amqp.CondNotAllowed, format, args...), Itself: l.itself})
}

// hello takes a HELLO, which only ever comes from the other end of the link.
func (e *Engine) hello(l *link, h *Hello) {
	if h.ID == e.cfg.ID {
		// Both ends see the same and do the same.
		if l.itself = h.Instance == e.cfg.Instance; l.itself {
			e.refuse(l, "router %q is connected to itself", h.ID)
		} else {
			e.refuse(l, sameID, h.ID)
		}
		e.linksChanged()
		return
	}
	if e.know(h.ID, l.id) == nil {
		return
	}
	if l.peer != h.ID || l.instance != h.Instance {
		l.peer, l.instance, l.first, l.confirmed, l.apart = h.ID, h.Instance, e.now, time.Time{}, 0
	} else if apart := e.now.Sub(l.heard); apart < busyFactor*e.cfg.HelloMaxAge {
		l.apart = max(apart, l.apart*3/4)
	} else {
		l.apart = 0 // it was away
	}
	l.heard, l.sees = e.now, slices.Contains(h.Seen, e.cfg.ID)
	for _, o := range e.order {
		// A life that still says HELLO some time after another has begun to is another router. A HELLO from just before
		// may have been under way.
		if otherLife(l, o) && l.older(o) && e.now.Sub(o.first) >= e.cfg.HelloInterval/4 {
			e.notice(NoticeDuplicate, l.peer, o.id, sameID, l.peer)
			e.refuse(o, sameID, l.peer)
		}
	}
	if _, known := e.seen[h.ID]; !known {
		l.helloDue = e.now // so that it learns at once that it is heard
	}
	e.seen[h.ID] = e.now.Add(e.grace(l))
	if l.waiting = e.rival(l) != nil; l.waiting {
		e.linksChanged()
	} else {
		e.accept(l)
	}
}

// rival returns an older link to another life of the router at the end of l, on which that was heard of late.
func (e *Engine) rival(l *link) *link {
	for _, o := range e.order {
		if otherLife(l, o) && o.older(l) && e.now.Before(o.heard.Add(e.cfg.silence())) {
			return o
		}
	}
	return nil
}

// accept believes the last HELLO of a link.
func (e *Engine) accept(l *link) {
	l.waiting = false
	for _, o := range e.order {
		if otherLife(l, o) {
			o.confirmed = time.Time{}
		}
	}
	if r := e.know(l.peer, l.id); r != nil {
		e.admit(r, l.instance, true)
		e.heard(r)
		if l.sees {
			e.confirm(l, l.heard)
		}
	}
	e.linksChanged()
}

// forgive gives neighbours the time by which this router itself is late: what they have said meanwhile may still wait to
// be read.
func (e *Engine) forgive(late time.Duration) {
	if late < e.cfg.HelloInterval/4 {
		return
	}
	for _, l := range e.order {
		if !l.confirmed.IsZero() {
			l.confirmed = l.confirmed.Add(late)
			earliest(&l.confirmed, e.now)
		}
	}
	for id, until := range e.seen {
		e.seen[id] = until.Add(late)
	}
}

// expireLinks ends what was not confirmed for too long, and the wait for other lives to fall silent.
func (e *Engine) expireLinks() {
	for _, l := range e.order {
		if l.waiting && e.rival(l) == nil {
			e.accept(l)
		}
		if !l.confirmed.IsZero() && due(e.expiry(l), e.now) {
			e.expire(l)
		}
	}
}

func (e *Engine) linkDeadline(l *link) (t time.Time) {
	if l.mute() {
		return t
	}
	t = l.helloDue
	if !l.confirmed.IsZero() {
		earliest(&t, e.expiry(l))
	}
	if l.waiting {
		if o := e.rival(l); o != nil {
			earliest(&t, o.heard.Add(e.cfg.silence()))
		} else {
			earliest(&t, e.now)
		}
	}
	return t
}

// sendHellos says HELLO on each link on which it is due. Others on which it will be soon come along, so that a router with
// many links does not wake for each.
func (e *Engine) sendHellos() {
	if !slices.ContainsFunc(e.order, func(l *link) bool { return !l.mute() && due(l.helloDue, e.now) }) {
		return
	}
	defer e.passRiders()
	var m *Message
	soon := e.now.Add(e.cfg.HelloInterval / 4)
	for _, l := range e.order {
		if l.mute() || l.helloDue.After(soon) {
			continue
		}
		if m == nil {
			m = NewMessage(e.cfg.ID, helloAddress, &Hello{ID: e.cfg.ID, Instance: e.cfg.Instance, Seen: e.heardOf()})
		}
		l.helloDue = e.now.Add(e.cfg.HelloInterval)
		e.send(l, m)
	}
}

// heardOf returns the ids heard on any link of late.
func (e *Engine) heardOf() []string {
	ids := []string{}
	for id, until := range e.seen {
		if due(until, e.now) {
			delete(e.seen, id)
		} else {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
