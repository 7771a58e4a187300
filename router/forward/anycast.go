package forward

import (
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
	l := a.laneOf(d)
	if l.router != nil {
		a.useRemote().arrivedByName(l, d, by)
	}
	if s := a.subscriber(); s.behind() {
		s.skip(l, d, by)
		return
	}
	if l.ahead(a.priorityOf(d)) {
		a.wait(l, newEntry(d), by)
		return
	}
	for {
		s := x.choose(a, l, d, by)
		if s == nil {
			x.stay(a, l, d, by)
			return
		}
		if d.Shares() > 0 {
			d = a.branch(d, by)
		}
		goes := true
		if s.takesSeveral(d) {
			goes = x.bindRun(a, l, d, s, by) != nil
		} else {
			one := d.Next(by)
			if goes = x.bind(a, l, one, s, by); !goes {
				a.wait(l, newEntry(one), by)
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
			a.wait(l, newEntry(d), by)
			return
		}
	}
}

// stay is for a message that nobody can take now.
func (x anycast) stay(a *Address, l *lane, d *links.Delivery, by *transport.Conn) {
	switch e := newEntry(d); {
	case a.dests.nowhere(l):
		a.waits.dropLater(e, causeNoReceiver)
	case a.remote.misplaced(l, d, by), a.remote.followsReturn(l, d, by):
		a.remote.gaveBack(l, d.Left())
		a.drop(e, causeReturned, by)
	default:
		a.wait(l, e, by)
	}
}

// choose returns the destination for d, which is in l; nil if there is none now.
func (x anycast) choose(a *Address, l *lane, d *links.Delivery, by *transport.Conn) *Destination {
	if a.dests.partners > 0 {
		a.useRemote().ask()
	}
	if a.remote.awaitsReturn(l, by) || a.streams.recalls() && !l.Ordered {
		return nil
	}
	a.remote.reserve(l, by)
	if a.Distribution == Closest && (len(a.dests.list) != 1 || !a.remote.hasEdges()) { // a sole edge router takes bursts
		return a.dests.closest(l, d, a.remote)
	}
	return a.dests.balanced(l, d, a.remote)
}

// bind gives d to s, and takes the caller's reference. If there is no way to s now, it
// returns false, and does neither.
func (x anycast) bind(a *Address, l *lane, d *links.Delivery, s *Destination, by *transport.Conn) bool {
	if d.NeedsPlace() && !s.Relays() {
		if dealt, left := x.bindOrdered(a, l, d, s, by); dealt {
			return left
		}
	}
	if a.streams.relayedTo(s, d); s.Slow() {
		d.Compact()
	}
	if s.partner != nil {
		return x.sendTo(a, s, l, d, by)
	}
	c := s.Bind(d, by, x.keep(a, s, d))
	if c == nil {
		return false
	}
	a.bound(s, 1, c.Apart(), by)
	a.remote.took(s, l, 1, by)
	return true
}

// takesSeveral tells whether s can take several messages of d together.
func (s *Destination) takesSeveral(d *links.Delivery) bool {
	return d.Len() > 1 && s.credit() > 0 && s.TakesRun(d)
}

// bindRun gives the next messages of d to s: as many in a row as it is due, and has room for. It returns
// their copy; nil if there is no way to s now.
func (x anycast) bindRun(a *Address, l *lane, d *links.Delivery, s *Destination, by *transport.Conn) *links.Copy {
	c := s.BindSome(d, a.remote.free(s, l, a.dests.inARow(s, d.Left())), by, x.keep(a, s, d))
	if c == nil {
		return nil
	}
	n := c.Len()
	a.dests.gave(n - 1)
	if s.partner != nil {
		x.address(a, s, c, s.ledger.Use(n), by)
	}
	a.bound(s, n, c.Apart(), by)
	a.remote.took(s, l, n, by)
	return c
}

// step gives the next delivery of a lane away, if it can.
func (x anycast) step(a *Address, l *lane, by *transport.Conn) bool {
	d := l.head()
	s := x.choose(a, l, d, by)
	if s == nil {
		a.waits.refuse(&a.dests, l)
		return false
	}
	if l.isRequest() {
		l.source.reserve(s, by)
		return true
	}
	if why, is := useless(d, by); is {
		e := a.waits.pop(l, a.remote)
		a.remote.gaveBack(l, int(e.left))
		a.dropLocked(e, why, by)
		return true
	}
	if d.Shares() > 0 {
		d = a.branch(d, by)
		a.waits.exchangeHead(l, d)
	}
	if s.takesSeveral(d) {
		c := x.bindRun(a, l, d, s, by)
		if c != nil {
			a.waits.gave(l, c.Len(), c.Size(), a.remote)
		}
		return c != nil
	}
	d = a.waits.popOne(l, by, a.remote)
	if x.bind(a, l, d, s, by) {
		return true
	}
	a.putBack(l, []entry{newEntry(d)})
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
		if back[i] = newEntry(d); a.remote.supplies() && !s.far() {
			a.remote.untook(a.laneOf(d))
		}
	}
	if a.requeue(back, a.laneOf, by); len(back) > 0 {
		a.subscriber().dropIfSkipped()
	}
}

// hasWaiting implements distributor.
func (anycast) hasWaiting(a *Address, _ *Destination) bool { return a.waits.count > 0 }

// whenFull implements distributor.
func (anycast) whenFull(*Address, *links.Receiver) links.WaitReason { return waitAddressFull }

// reopened implements distributor. Metered links follow the receivers' credit, and not the marks.
func (anycast) reopened(*Address, *transport.Conn) {}
