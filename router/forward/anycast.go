package forward

import (
	"sort"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// anycast is the distributor that gives each message to one destination. The choice itself is in balanced.go and closest.go.
type anycast struct{}

// forward implements distributor. Messages that have come together are shared out.
func (x anycast) forward(a *Address, d *links.Delivery, by *transport.Conn) {
	a.enter(d)
	if d.AwaitsOrder() && !a.track(d) && a.class() == address.Mobile {
		a.dropDuplicate(d, by)
		return
	}
	q := a.queueOf(d)
	if q.router != nil && (d.OnCredit() || a.remote.supplies()) {
		a.useRemote().arrivedByName(q, d, by)
	}
	if s := a.subscriber(); s.behind() {
		s.skip(q, d, by)
		return
	}
	if q.ahead(a.priorityOf(d)) {
		a.wait(q, newEntry(d), by)
		return
	}
	for {
		s := x.choose(a, q, d, by)
		if s == nil {
			x.stay(a, q, d, by)
			return
		}
		if d.Shares() > 0 {
			d = a.branch(d, by)
		}
		var goes bool
		if most := a.runLength(s, q, d); most > 0 {
			goes = x.bindRun(a, q, d, s, most, by) != nil
		} else {
			one := d.Next(by)
			goes = x.bind(a, q, one, s, by)
			if !goes {
				a.wait(q, newEntry(one), by)
			}
			if one == d {
				return
			}
		}
		switch {
		case d.Left() == 0:
			d.Release()
			return
		case !goes:
			a.wait(q, newEntry(d), by)
			return
		}
	}
}

// stay is for a message that nobody can take now.
func (x anycast) stay(a *Address, q *queue, d *links.Delivery, by *transport.Conn) {
	a.beginCreditLocked(q, d, by)
	switch e := newEntry(d); {
	case a.dests.nowhere(q) && !a.staysLocked(d):
		a.waits.dropLater(e, causeNoReceiver)
	case a.remote.misplaced(q, d, by), a.remote.followsReturn(q, d, by):
		a.remote.gaveBack(q, d.Left())
		a.drop(e, causeReturned, by)
	default:
		a.wait(q, e, by)
	}
}

// choose returns the destination for d, which is in q; nil if there is none now.
func (x anycast) choose(a *Address, q *queue, d *links.Delivery, by *transport.Conn) *Destination {
	if len(a.dests.list) == 0 || a.withholdsLocked() {
		return nil
	}
	if a.negotiatesLocked() {
		a.useRemote().ensureDemand()
	}
	if a.remote.awaitsReturn(q, by) || !q.Ordered && (a.streams.recalls() || a.burstDeadlineLocked() != 0) {
		return nil
	}
	a.remote.reserve(q, by)
	if a.dests.onlyNearest(q) && (len(a.dests.list) != 1 || !a.remote.hasEdges()) { // a sole edge router takes bursts
		return a.dests.closest(q, d, a.remote)
	}
	return a.dests.balanced(q, d, a.remote)
}

// bind gives d to s, and takes the caller's reference. If there is no way to s now, it
// returns false, and does neither.
func (x anycast) bind(a *Address, q *queue, d *links.Delivery, s *Destination, by *transport.Conn) bool {
	if d.NeedsPlace() && !s.Relays() {
		if dealt, left := x.bindOrdered(a, q, d, s, by); dealt {
			return left
		}
	}
	a.streams.relayedTo(s, d)
	if s.Slow() {
		d.Compact()
	}
	if s.partner != nil {
		return x.sendTo(a, s, q, d, by)
	}
	c := s.Bind(d, by, x.keep(a, s, d))
	if c == nil {
		return false
	}
	a.bound(s, 1, c.Apart(), by)
	a.remote.took(s, q, 1, by)
	return true
}

// runLength is how many messages of d, which is in q, s is due in a row; 0 if they have to go one by one.
func (a *Address) runLength(s *Destination, q *queue, d *links.Delivery) int {
	switch {
	case d.Len() == 1 || !s.TakesRun(d):
	case s.credit() > 0:
		return a.remote.free(s, q, a.dests.inARow(s, d.Left()))
	case s.partner != nil:
		return s.burstRoom(q, d)
	}
	return 0
}

// bindRun gives the next messages of d to s: as many as it has room for, up to most. It returns
// their copy; nil if there is no way to s now.
func (x anycast) bindRun(a *Address, q *queue, d *links.Delivery, s *Destination, most int, by *transport.Conn) *links.Copy {
	c := s.BindSome(d, most, by, x.keep(a, s, d))
	if c == nil {
		return nil
	}
	n := c.Len()
	a.dests.gave(n - 1)
	if s.partner != nil {
		paid := s.ledger.Use(n)
		if !paid {
			s.chargeBurst(c.Size())
		}
		x.address(a, s, c, paid, by)
	}
	a.bound(s, n, c.Apart(), by)
	a.remote.took(s, q, n, by)
	return c
}

// step gives the next delivery of a queue away, if it can.
func (x anycast) step(a *Address, q *queue, by *transport.Conn) bool {
	var s *Destination
	if q.round == links.RoundOpen {
		s = q.chooseRefused(func(head *links.Delivery) *Destination { return x.choose(a, q, head, by) })
	} else {
		s = x.choose(a, q, q.head(), by)
	}
	if s == nil {
		a.waits.refuse(&a.dests, q)
		return false
	}
	d := q.head()
	if q.isRequest() {
		q.source.reserve(s, by)
		return true
	}
	if why, is := expiredOrAborted(d, by); is {
		e := a.waits.pop(q, a.remote)
		a.remote.gaveBack(q, int(e.left))
		a.dropLocked(e, why, by)
		return true
	}
	if d.Shares() > 0 {
		d = a.branch(d, by)
		a.waits.exchangeHead(q, d)
	}
	if most := a.runLength(s, q, d); most > 0 {
		c := x.bindRun(a, q, d, s, most, by)
		if c != nil {
			a.waits.gave(q, c.Len(), c.Size(), a.remote)
		}
		return c != nil
	}
	d = a.waits.popOne(q, by, a.remote)
	if x.bind(a, q, d, s, by) {
		return true
	}
	a.putBack(q, []entry{newEntry(d)})
	return false
}

// fill implements distributor.
func (anycast) fill(a *Address, s *Destination, by *transport.Conn) {
	// Where messages take no credit, matching also has s tell of room again.
	takes := s.credit() > 0 || s.partner == nil && !s.takesCredit
	if a.waits.count > 0 && takes || a.remote.supplies() {
		if s.drains {
			a.dests.drains = s
		}
		a.match(by)
		a.dests.drains = nil
	}
}

// takeBack implements distributor.
func (anycast) takeBack(a *Address, s *Destination, unsent links.Unsent, by *transport.Conn) {
	back := make([]entry, len(unsent.Deliveries))
	for i, d := range unsent.Deliveries {
		back[i] = newEntry(d)
		if a.remote.supplies() && !s.isRemote() {
			a.remote.untook(a.queueOf(d))
		}
	}
	if a.WorkQueue { // jobs that another router has returned were bound again as they came
		sort.SliceStable(back, func(i, j int) bool { return back[i].d.Before(back[j].d) })
	}
	a.requeue(back, a.queueOf, by)
	if len(back) > 0 {
		a.subscriber().dropIfSkipped()
	}
}

// hasWaiting implements distributor.
func (anycast) hasWaiting(a *Address, _ *Destination) bool { return a.waits.count > 0 }

// whenFull implements distributor.
func (anycast) whenFull(*Address, *links.Receiver) links.WaitReason { return waitAddressFull }

// reopened implements distributor. Metered links follow the receivers' credit, and not the marks.
func (anycast) reopened(*Address, *transport.Conn) {}
