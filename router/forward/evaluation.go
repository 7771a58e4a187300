package forward

import (
	"slices"
	"sync"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/internal/filter"
)

// An evaluation holds the destinations whose filters match each message of a batch. It is made from
// a snapshot outside the lock of the address, so that costly filters delay only the sender.
type evaluation struct {
	filterIndex
	always  []*Destination // those without a condition
	matches []*Destination // of all messages in turn; one with a summary may be there repeatedly
	counts  []int          // how many of them belong to each message
	next    int            // index into counts
	at      int            // index into matches
	failed  []*Destination // receivers whose filters were too costly

	audiences []*links.Audience // of the messages of a run for a shared subscription

	message filter.Message
	prefix  []byte
	scratch []*Destination
}

var evaluationPool = sync.Pool{New: func() any { return new(evaluation) }}

func newEvaluation() *evaluation { return evaluationPool.Get().(*evaluation) }

func (e *evaluation) release() {
	e.message.Reset(nil, true)
	clear(e.always)
	clear(e.matches)
	clear(e.scratch)
	e.filterIndex, e.matches, e.counts, e.next, e.at, e.failed = filterIndex{}, e.matches[:0], e.counts[:0], 0, 0, nil
	evaluationPool.Put(e)
}

// read returns message i of d, which has not been bound. The result is valid until the next call.
func (e *evaluation) read(d *links.Delivery, i int) *filter.Message {
	m := &e.message
	switch _, whole := d.Content.Whole(); {
	case d.Format() != 0:
		m.SetUnreadable()
	case whole:
		m.Reset(d.Content.Messages(i, 1)[0].Bytes(), true)
	default:
		first, more := d.Content.Next(new(buffers.Cursor), filter.MaxPrefix)
		if m.Reset(first.Bytes(), !more) != filter.Incomplete {
			break
		}
		e.prefix = d.Content.Prefix(e.prefix[:0], filter.MaxPrefix)
		if m.Reset(e.prefix, d.Complete() && int64(len(e.prefix)) == d.Size()) == filter.Incomplete {
			m.SetUnreadable()
		}
	}
	return m
}

// evaluate runs the filters of the address on a batch. It releases the lock meanwhile.
func (a *Address) evaluate(batch []*links.Delivery, by *transport.Conn) *evaluation {
	e := newEvaluation()
	e.filterIndex = a.selection.filterIndex
	a.selection.evaluated += uint64(links.Messages(batch))
	a.mu.Unlock()
	e.always = e.plain.AppendUnfiltered(e.always[:0])
	for _, d := range batch {
		for i := d.Len() - d.Left(); i < d.Len(); i++ {
			e.match(e.read(d, i))
		}
	}
	a.mu.Lock()
	for _, s := range e.failed {
		if !s.wants.failed {
			s.wants.failed = true
			s.Link().Fail(filter.ErrSteps, by)
		}
	}
	return e
}

func (e *evaluation) match(m *filter.Message) {
	before := len(e.matches)
	e.matches, e.scratch = e.filtered.Match(m, e.matches, e.scratch[:0])
	for _, s := range e.scratch {
		e.matches = append(e.matches, s) // the last router decides for a summary
		if !s.far() && s.side == nil && !slices.Contains(e.failed, s) {
			e.failed = append(e.failed, s)
		}
	}
	e.counts = append(e.counts, len(e.matches)-before)
}

// skip passes over the next messages that nobody wants, up to limit, and returns their number.
func (e *evaluation) skip(limit int) (n int) {
	for len(e.always) == 0 && n < limit && e.counts[e.next] == 0 {
		n++
		e.next++
	}
	return n
}

// targets returns the destinations of d, the next message. Missed says that one more wanted it, and
// has gone since the snapshot.
func (e *evaluation) targets(p *destinations, d *links.Delivery) (targets []*Destination, missed bool) {
	matches := e.matches[e.at : e.at+e.counts[e.next]]
	e.at += len(matches)
	e.next++
	p.turn++
	l := lane{Provenance: d.Provenance}
	targets = e.scratch[:0]
	for _, list := range [...][]*Destination{e.always, matches} {
		for _, s := range list {
			switch c := s.wants; {
			case s.turn == p.turn, !l.reaches(s), c != nil && c.noLocal && s.Link().Conn() == d.From().Conn():
			case !p.has(s), c != nil && c.failed:
				missed = true
			default:
				targets = append(targets, s)
				if s.far() || s.side != nil {
					s.turn = p.turn // once, however many filters of its summary match
				} else if c != nil {
					c.matched++
				}
			}
		}
	}
	e.scratch = targets
	return targets, missed
}

// forwardFiltered is forward for the next delivery of an evaluated batch.
func (a *Address) forwardFiltered(d *links.Delivery, e *evaluation, by *transport.Conn) {
	// A message that could reach no receiver whatever its properties is undeliverable, not unmatched.
	routable := a.multicast == nil || !a.dests.nowhere(&lane{Provenance: d.Provenance})
	if d.Len() == 1 {
		a.forwardOne(d, e, routable, by)
		return
	}
	if d.Shares() > 0 { // a share cannot be taken apart
		d = a.branch(d, by)
	}
	skips := routable && a.multicast != nil && d.Audience != links.Delegated
	for d.Left() > 0 {
		if skips {
			if n := e.skip(d.Left()); n > 0 {
				a.Stats.Unmatched.Add(uint64(n))
				d.SkipUnmatched(n, by)
				continue
			}
		}
		a.forwardOne(d.Next(by), e, routable, by)
	}
	d.Release()
}

func (a *Address) forwardOne(d *links.Delivery, e *evaluation, routable bool, by *transport.Conn) {
	targets, missed := e.targets(&a.dests, d)
	m := a.multicast
	if a.delegates(d) {
		targets, missed = a.withUplink(targets), true // without an uplink it is republished
	}
	unwanted := len(targets) == 0 && routable && !missed
	switch {
	case m == nil:
		// An unwanted reply takes the usual path too, which accounts for its mesh credit.
		if d.Audience = nobody; !unwanted {
			d.Audience = a.audience(targets)
		}
		a.forward(d, by)
	case unwanted:
		a.dropUnmatched(d, by)
	default:
		a.enter(d)
		m.fanOut(targets, d, by)
	}
}

// nobody is the audience of a reply, or a message of a shared subscription, that no filter matches.
var nobody = new(links.Audience)

// audience returns that of a reply for these receivers. Replies with the same one wait in one lane, so
// that a receiver without credit holds back only what it has selected.
func (a *Address) audience(targets []*Destination) *links.Audience {
	var outlets []*links.Outlet
	for _, s := range targets {
		outlets = append(outlets, s.Outlet)
	}
	for _, l := range a.waits.others {
		if l.Audience != nil && l.Audience != nobody && slices.Equal(l.Audience.Outlets, outlets) {
			return l.Audience
		}
	}
	a.waits.sweep(fewLanes)
	return &links.Audience{Outlets: outlets}
}

// selected reports whether the filter of s, if it has one, admits what is in the lane. Multicast
// messages have been selected before they wait.
func (l *lane) selected(s *Destination) bool {
	switch l.Audience {
	case nobody:
		return false
	case undecided:
		return !s.isClient()
	case links.Delegated:
		if s.isClient() && s.address.multicast == nil && s.address.implicit().delegates() {
			return false
		}
	}
	return s.wants == nil || s.address.multicast != nil || l.Audience != nil && slices.Contains(l.Audience.Outlets, s.Outlet)
}

// dropUnmatched ends a delivery that nobody wants. Its sender sees it accepted.
func (a *Address) dropUnmatched(d *links.Delivery, by *transport.Conn) {
	a.counters().Unmatched.Add(uint64(d.Left()))
	d.DropUnmatched(by)
}
