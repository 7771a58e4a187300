package forward

import (
	"slices"
	"sync"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/filter"
)

// A message is published at its first interior or standalone router: it goes to the receivers of its
// topic, and to each subscription that matches. With one of these it goes there as it is, in its
// run; with several it forks.
//
// An edge router serves its own wildcards, and the interior router sends nothing back to those.
// Shared subscriptions are left to the interior router, unless the message does not get there.

// A publisher sorts one batch of a link by destination address. Each is then locked once, and gets the
// messages of all topics in the order of their arrival.
type publisher struct {
	r         *links.Receiver
	outboxes  []outbox
	byAddress map[*Address]int

	// Where the messages of the present topic go.
	name    string
	own     *Address    // leads to the receivers of the topic itself; nil if it has none
	ownSide *links.Side // if not nil, keeps the message from a side that joins meanwhile
	matched []*subscriber

	chosen []*subscriber // of matched, those that want the present message
}

// An outbox holds the messages for one address.
type outbox struct {
	to       *Address
	batch    []*links.Delivery
	filters  *evaluation // of batch, if it has been evaluated ahead
	defers   bool        // further messages go into deferred
	deferred []*publication
}

var publisherPool = sync.Pool{New: func() any { return &publisher{byAddress: map[*Address]int{}} }}

func newPublisher(r *links.Receiver) *publisher {
	p := publisherPool.Get().(*publisher)
	p.r = r
	return p
}

// close forwards what is left. A nil publisher is empty.
func (p *publisher) close() {
	if p != nil {
		p.flush()
		clear(p.matched[:cap(p.matched)])
		clear(p.chosen[:cap(p.chosen)])
		p.r, p.own, p.ownSide = nil, nil, nil
		publisherPool.Put(p)
	}
}

func (p *publisher) flush() {
	if p == nil {
		return
	}
	for i, o := range p.outboxes {
		if len(o.batch) > 0 {
			o.to.forwardEvaluated(o.batch, o.filters, p.r.Conn())
		}
		if len(o.deferred) > 0 {
			o.to.subscriber().postpone(p.r, o.deferred)
		}
		clear(o.batch)
		p.outboxes[i] = outbox{batch: o.batch[:0]}
	}
	p.outboxes = p.outboxes[:0]
	clear(p.byAddress)
}

// outbox is valid until the next call.
func (p *publisher) outbox(a *Address) *outbox {
	if n := len(p.outboxes); n > 0 && p.outboxes[n-1].to == a {
		return &p.outboxes[n-1]
	}
	i, ok := p.byAddress[a]
	if !ok {
		i = len(p.outboxes)
		p.outboxes = slices.Grow(p.outboxes, 1)[:i+1] // with the memory of an earlier batch
		s := a.subscriber()
		p.outboxes[i].to, p.outboxes[i].defers, p.byAddress[a] = a, s != nil && s.owes(p.r), i
	}
	return &p.outboxes[i]
}

func (o *outbox) add(d *links.Delivery) { o.batch = append(o.batch, d) }

// publish takes messages for one topic.
func (p *publisher) publish(a *Address, batch []*links.Delivery) {
	if len(batch) == 0 {
		return
	}
	p.resolve(a, batch)
	if u := batch[len(batch)-1].Upload(); u.Active() {
		a.topic.setStallTimeout(u, p.name)
	}
	filtered := slices.ContainsFunc(p.matched, func(s *subscriber) bool { return s.filter != nil })
	for _, d := range batch {
		forged := !d.FromInterior() && d.ClaimsTopic()
		if d.Len() == 1 || !forged && !filtered && len(p.matched) < wideFanOut && (d.Forkable() || !p.forks(p.matched)) {
			p.dispatch(a, d, forged, filtered)
			continue
		}
		for d.Left() > 0 {
			p.dispatch(a, d.Next(p.r.Conn()), forged, filtered)
		}
		d.Release()
	}
}

// resolve finds where the messages of a batch go.
func (p *publisher) resolve(a *Address, batch []*links.Delivery) {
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
func (p *publisher) unmeter(a *Address, batch []*links.Delivery) {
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

// forks reports whether a message for these subscriptions needs branches.
func (p *publisher) forks(to []*subscriber) bool {
	return len(to) > 1 || len(to) == 1 && (p.own != nil || p.outbox(to[0].a).defers)
}

// dispatch takes one message, or a run whose messages all go the same ways.
func (p *publisher) dispatch(a *Address, d *links.Delivery, forged, filtered bool) {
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
	case p.forks(to) && d.Complete():
		p.fork(d, to)
	case p.forks(to):
		p.forkStream(a.topic.Topics, d, to)
	case len(to) == 1:
		p.outbox(to[0].a).add(to[0].redirect(d, p.name))
	case p.own != nil:
		p.outbox(p.own).add(d)
	default:
		a.dropUnmatched(d, p.r.Conn())
	}
}

// choose applies the filters of shared subscriptions.
func (p *publisher) choose(d *links.Delivery) []*subscriber {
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

func (p *publisher) fork(d *links.Delivery, to []*subscriber) {
	by, complete, wide := p.r.Conn(), d.Complete(), len(to) >= wideFanOut
	if wide {
		d.Compact() // or each branch that waits would copy the bytes
	}
	defers := wide && complete && overBudget(d)
	if p.own == nil {
		d.Fork(len(to), wide)
	} else {
		d.Fork(len(to)+1, wide)
		b := d.NextBranch(by)
		if p.ownSide != nil {
			b.Side = p.ownSide
		}
		p.outbox(p.own).add(b)
	}
	var queued *publication
	for _, s := range to {
		o := p.outbox(s.a)
		if o.defers = o.defers || defers; o.defers && complete {
			if queued == nil {
				queued = &publication{d, p.name, d.Size() + int64(len(to))*entryBytes}
			}
			o.deferred = append(o.deferred, queued)
		} else {
			o.add(s.redirect(d.NextBranch(by), p.name))
		}
	}
}

// forkStream is fork for a message that is still arriving.
func (p *publisher) forkStream(t *Topics, d *links.Delivery, to []*subscriber) {
	p.flush()
	for _, s := range to {
		s.catchUp(p.r)
	}
	p.fork(d, to)
	for i, o := range p.outboxes {
		p.outboxes[i].filters = o.to.evaluateAhead(o.batch, p.r.Conn())
	}
	t.streams.Lock()
	defer t.streams.Unlock()
	p.flush()
}
