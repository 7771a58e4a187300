package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/filter"
)

// A message is published at its first interior or standalone router: it goes to the receivers of its
// topic, and to each subscription that matches. With one of these it goes there as it is, in its
// run; with several each gets a share of it.
//
// An edge router serves its own wildcards, and the interior router sends nothing back to those.
// Shared subscriptions are left to the interior router, unless the message does not get there.

// A publication is where the messages of the present topic go. It is a part of the dispatcher.
type publication struct {
	name    string
	own     *Address    // leads to the receivers of the topic itself; nil if it has none
	ownSide *links.Side // if not nil, keeps the message from a side that joins meanwhile
	matched []*subscriber
	chosen  []*subscriber // of matched, those that want the present message
}

func (p *publication) forgetTopic() {
	if p.name != "" {
		clear(p.matched[:cap(p.matched)])
		clear(p.chosen[:cap(p.chosen)])
		p.name, p.own, p.ownSide = "", nil, nil
	}
}

// publish takes messages for one topic.
func (p *dispatcher) publish(a *Address, batch []*links.Delivery) {
	if len(batch) == 0 {
		return
	}
	p.match(a, batch)
	if u := batch[len(batch)-1].Upload(); u.Active() {
		a.topic.setStallTimeout(u, p.name)
	}
	filtered := slices.ContainsFunc(p.matched, func(s *subscriber) bool { return s.filter != nil })
	// A subscription with selectors needs a branch to take a run apart, which is too costly for many.
	selects := len(p.matched) >= wideFanOut && slices.ContainsFunc(p.matched, func(s *subscriber) bool { return s.selects.Load() })
	for _, d := range batch {
		forged := !d.FromInterior() && d.ClaimsTopic()
		alike := !forged && !filtered && !selects
		if d.Len() == 1 || alike && (d.Forkable() || !p.forks(p.matched)) {
			p.publishOne(a, d, forged, filtered)
			continue
		}
		for d.Left() > 0 {
			p.publishOne(a, d.Next(p.r.Conn()), forged, filtered)
		}
		d.Release()
	}
}

// match finds where the messages of a batch go.
func (p *dispatcher) match(a *Address, batch []*links.Delivery) {
	t, first := a.topic, batch[0]
	p.name, p.own, p.ownSide, p.matched = t.name, a, nil, p.matched[:0]
	if a == t.unlinked {
		p.name, p.own = address.Trim(string(first.To())), nil
	}
	if first.FromInterior() {
		return
	}
	goesUp := false
	if p.own != nil {
		a.mu.Lock()
		if a.dests.nowhere(&lane{Provenance: first.Provenance}) {
			p.own = nil
		}
		goesUp = t.beyond != nil && a.sides.on[t.beyond.Side()] > 0
		p.unmeter(a, batch)
	} else {
		for _, d := range batch {
			d.Unmeter()
		}
	}
	if t.beyond != nil && first.Side == nil && (p.r.Anonymous() || a == t.unlinked) && t.beyond.Ready() {
		if p.own == nil {
			p.own = t.uplink()
		}
		goesUp = p.own != nil
	}
	if t.beyond != nil && !goesUp {
		p.ownSide = t.beyond.Side()
	}
	sharedBeyond, delegated := goesUp && t.beyond.Topics(), false
	t.mu.RLock()
	p.matched = slices.DeleteFunc(t.index.Match(p.matched, p.name), func(s *subscriber) bool {
		if sharedBeyond && s.shared() {
			delegated = true
			return true
		}
		return s.audience == extent{1, first.Side}
	})
	t.mu.RUnlock()
	if delegated {
		a.unfilterUplink(p.r.Conn())
	}
}

// unfilterUplink drops the interior router's summary for a topic with a shared subscription here. That
// router withdraws it too, but a round trip after the subscription has begun.
func (a *Address) unfilterUplink(by *transport.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.selection == nil {
		return
	}
	for _, s := range a.dests.list {
		if s.wants != nil && s.side == a.topic.beyond.Side() {
			s.setAlternatives(nil, by)
		}
	}
}

// unmeter accounts for messages that have come on the credit of a, and unlocks it.
func (p *dispatcher) unmeter(a *Address, batch []*links.Delivery) {
	for _, d := range batch {
		if d.Metered && a.metering != nil {
			if from := a.laneOf(d).source; from != nil {
				from.arrived(d.Len(), p.r.Conn())
			}
		}
		d.Unmeter()
	}
	a.unlock(p.r.Conn())
}

// forks reports whether a message for these subscriptions has several ways to go.
func (p *publication) forks(to []*subscriber) bool {
	return len(to) > 1 || len(to) == 1 && p.own != nil
}

// publishOne takes one message, or a run whose messages all go the same ways.
func (p *dispatcher) publishOne(a *Address, d *links.Delivery, forged, filtered bool) {
	to := p.matched
	if filtered {
		to = p.choose(d)
	}
	if forged {
		d.DropTopicClaim()
	}
	for _, s := range to {
		s.matched.Add(uint64(d.Len()))
	}
	switch {
	case p.forks(to) && d.Streamed():
		p.forkStream(d, to)
	case p.forks(to):
		p.fork(d, to)
		for _, s := range to {
			p.add(s.a, d)
		}
	case len(to) == 1:
		to[0].redirect(d, p.name)
		p.add(to[0].a, to[0].own(d))
	case p.own != nil:
		p.add(p.own, d)
	default:
		a.dropUnmatched(d, p.r.Conn())
	}
}

// choose applies the filters of shared subscriptions.
func (p *dispatcher) choose(d *links.Delivery) []*subscriber {
	e := newEvaluation()
	defer e.release()
	message := e.read(d, 0)
	p.chosen = p.chosen[:0]
	for _, s := range p.matched {
		switch s.filter.Match(message) {
		case filter.Matched:
			p.chosen = append(p.chosen, s)
		case filter.TooCostly:
			s.tooCostly(p.r.Conn())
		default:
			s.unmatched.Add(1)
		}
	}
	return p.chosen
}

// fork leaves the caller with a share of d for each subscription. The receivers of the topic itself get a
// branch, which keeps its address.
func (p *dispatcher) fork(d *links.Delivery, to []*subscriber) {
	d.Compact() // which cannot be done once it is shared
	if p.own == nil {
		d.Fork(len(to), false)
	} else {
		d.Fork(len(to)+1, false)
		b := d.NextBranch(p.r.Conn())
		if p.ownSide != nil {
			b.Side = p.ownSide
		}
		p.add(p.own, b)
	}
	to[0].redirect(d, p.name)
}

// forkStream gives each subscription a branch of a stream at once, since all of them have to grow with it.
func (p *dispatcher) forkStream(d *links.Delivery, to []*subscriber) {
	d.Order()
	p.fork(d, to)
	for _, s := range to {
		p.add(s.a, s.own(d.NextBranch(p.r.Conn())))
	}
}
