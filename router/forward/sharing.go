package forward

import (
	"math"
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/credit"
)

// sharing is what an address has to do with other sluice routers: credit that it has
// there, and credit that others have here. It begins with the first message, and is
// forgotten some time after the last (over). Most addresses have none. Its methods may
// be called for nil, but for ask and lend, which begin one of its halves.
type sharing struct {
	a           *Address
	demand      *credit.Demand // nil unless messages here may go to receivers there
	supply      *credit.Supply // nil unless messages there may go to receivers here
	routers     *routerIndex   // see index
	reserved    int            // as much credit of the receivers here is left to other routers
	wake        int64          // when Tick is called; 0 for never
	returnUntil int64          // see followsReturn
	brokerBy    int64          // see expectBroker
	vacancy     *vacancy       // see Address.vacancy
	listed      bool           // Exchange.Speaks has been called, and Tell not yet
	draining    []*Destination // whose drains wait for other routers
}

// supplies tells whether others ask for credit of the receivers here.
func (x *sharing) supplies() bool { return x != nil && x.supply != nil }

// expects tells whether other interior routers have messages for the receivers here.
func (x *sharing) expects() bool {
	if !x.supplies() {
		return false
	}
	n, _ := x.supply.Backlog()
	return n > 0
}

// shares returns the sharing of the address, which begins with the first call.
func (a *Address) shares() *sharing {
	if a.share == nil {
		a.share = &sharing{a: a}
	}
	a.activate()
	return a.share
}

// ask begins to ask other routers for credit, if the address does not do so yet: it gets
// a ledger at each partner with receivers.
func (x *sharing) ask() {
	if x.indexRouters(); x.demand != nil {
		return
	}
	x.demand = new(credit.Demand)
	for _, s := range x.a.dests.routers {
		if s.partner != nil {
			x.welcome(s)
		}
	}
}

// welcome opens a ledger for s, receivers at a partner, if the address asks for credit.
func (x *sharing) welcome(s *Destination) {
	if x != nil && x.demand != nil {
		s.ledger = x.demand.Add(now(nil), &s.partner.Router, s.cost, s)
	}
}

// over ends either half of the sharing if there has been no traffic for long, and nothing
// is left to be said. It tells whether both have ended.
func (x *sharing) over(at int64) bool {
	if x == nil {
		return true
	}
	a := x.a
	awaited := x.vacancy != nil || at < x.brokerBy // a polling consumer, or a broker
	if awaited || x.listed || a.waits.count > 0 || len(x.draining) > 0 || a.streams != nil {
		return false
	}
	if x.demand != nil && x.demand.Idle(at) {
		x.demand, x.routers = nil, nil
		for _, s := range a.dests.routers {
			if s.ledger != nil {
				s.ledger.ChargeBurst(0, 0)
			}
			s.ledger, s.indexAt = nil, 0
		}
	}
	if x.supply != nil && x.supply.Idle(at) && !a.metering.isActive() {
		x.supply = nil
		a.waits.sweep(0)
	}
	return x.demand == nil && x.supply == nil
}

// lend returns what shares the credit of the receivers here with other routers, from the
// first call on.
func (x *sharing) lend(by *transport.Conn) *credit.Supply {
	if x.supply == nil {
		x.supply = &credit.Supply{Memory: x.a.memory()}
		for _, s := range x.a.dests.list {
			if !s.far() {
				s.pace = credit.Pace{}
				s.pace.Credited(now(by), s.limit, s.left())
			}
		}
	}
	return x.supply
}

// deserted has other routers told that nobody receives from the address, if it is inside this
// one: the network does not say that.
func (x *sharing) deserted() {
	if x.supplies() && len(x.a.dests.list) == 0 && x.a.Key[0] == byte(address.Local) {
		x.supply.Deserted()
	}
}

// reserve finds out how much of the free credit a message of l leaves to other routers.
func (x *sharing) reserve(l *lane, by *transport.Conn) {
	if x.supplies() && l.router == nil {
		x.reserved = x.supply.Reserved(now(by), x.a.dests.credit)
	}
}

// withholds tells whether a message of l may not have the credit that there is, since that is
// left to other routers.
func (x *sharing) withholds(l *lane) bool {
	return x.supplies() && l.router == nil && !l.Ordered && x.a.dests.credit <= x.reserved
}

// awaitsReturn tells whether what is in l may go nowhere now: older messages are about to come
// back.
func (x *sharing) awaitsReturn(l *lane, by *transport.Conn) bool {
	return x != nil && x.demand != nil && l.travels() && !l.Ordered && x.demand.AwaitsReturn(now(by))
}

// trusts tells whether d may go to another router without credit.
func (x *sharing) trusts(l *lane, d *links.Delivery) bool {
	if s := l.source; s != nil && s.Stored && s.Credit == 0 {
		return false // the credit that it should have taken would fetch another message
	}
	if l.source != nil && l.source.returned {
		return false // this may be the same message again
	}
	return x != nil && x.demand != nil && d != nil && d.Complete() && d.Largest() <= credit.MostTrusted && !d.Returned() && x.demand.Trusts()
}

// free is how many of n messages of l may take the credit of s, a receiver here, of which some may be
// left to other routers.
func (x *sharing) free(s *Destination, l *lane, n int) int {
	if x.supplies() && l.router == nil && !s.far() && !s.drains {
		return max(min(n, x.a.dests.credit-x.reserved), 1)
	}
	return n
}

// took notes that s takes n messages of l.
func (x *sharing) took(s *Destination, l *lane, n int, by *transport.Conn) {
	if x != nil && x.demand != nil && s.partner == nil && l.travels() {
		x.demand.Stays(now(by))
	}
	if x.supplies() && !s.far() {
		x.returnUntil = 0
		x.supply.Took(now(by), l.router, n)
	}
}

// untook notes that a receiver has left before it was sent a message of l.
func (x *sharing) untook(l *lane) {
	if x.supplies() {
		x.supply.Untook(l.router)
	}
}

// gaveBack notes that n messages of l go back to where they came from.
func (x *sharing) gaveBack(l *lane, n int) {
	if l.router != nil && x.supplies() {
		for range n {
			x.supply.GaveBack(l.router)
		}
	}
}

// credited notes that s, a receiver here, has given credit for n messages more.
func (x *sharing) credited(s *Destination, n int32, by *transport.Conn) {
	if !x.supplies() {
		return
	}
	at := now(by)
	if n > 0 {
		x.supply.Credited(at, n)
	}
	s.pace.Credited(at, s.limit, s.left())
}

// prefetches reports whether other routers may get credit ahead of the receivers'. Those of a subscription
// that is being skipped would take it for a sign that a worker has caught up.
func (x *sharing) prefetches(now int64) bool {
	return !x.returnsStreams(now) && !x.a.subscriber().isSkipped()
}

// grant gives credit to other routers until it is the turn of a message of l; l is nil
// if nothing waits that a receiver here could take.
func (x *sharing) grant(l *lane, by *transport.Conn) {
	if x.supplies() && x.a.implicit().lends() {
		x.supply.Grant(now(by), standInCredit, credit.Claim{})
		return
	}
	if !x.supplies() || x.a.streams.recalls() || x.a.dests.local == 0 || x.a.dests.credit == 0 && !x.prefetches(now(by)) {
		return
	}
	s, p, at := x.supply, &x.a.dests, now(by)
	if s.Stale(at, len(p.list)) {
		could := 0.0
		for _, d := range p.list {
			if !d.far() {
				could += d.pace.Rate(at)
			}
		}
		s.Refresh(at, could)
	}
	claim := credit.Claim{}
	if l != nil && (l.router != nil && x.a.dests.credit > 0 || l.router == nil && x.a.dests.credit > s.Reserved(at, x.a.dests.credit)) {
		claim = credit.Claim{Waits: true, Priority: l.urgency(), Turn: s.Turn(l.router)}
	}
	s.Grant(at, x.a.dests.credit, claim)
}

// misplaced tells whether a message that another router has sent here without credit
// would wait for long, while somebody else may take it.
func (x *sharing) misplaced(l *lane, d *links.Delivery, by *transport.Conn) bool {
	return l.router != nil && x.supplies() && !d.OnCredit() && d.Complete() && x.a.dests.elsewhereToo() && x.supply.Full(now(by), x.a.dests.credit)
}

// speaks tells whether the address has something new to say to other routers, and has
// itself woken when it is time.
func (x *sharing) speaks(by *transport.Conn) bool {
	if x == nil {
		return false
	}
	a, next, speaks := x.a, x.endDrains(by), false
	next = credit.Sooner(next, a.streams.nextExpiry())
	next = credit.Sooner(next, a.metering.nextDeadline(by))
	if d := x.demand; d != nil {
		n, priority, reach := a.travelling()
		d.Stored = a.metering.fromBrokers()
		d.Waits(now(by), n, priority, reach)
		speaks, next = d.Speaks(), credit.Sooner(next, d.Next())
	}
	if s := x.supply; s != nil {
		speaks = speaks || s.Speaks()
		next = credit.Sooner(next, s.Next())
		if a.dests.elsewhereToo() {
			next = credit.Sooner(next, a.waits.impatience(s.Taken(), now(by)))
		}
	}
	if next != 0 && (x.wake == 0 || next < x.wake) {
		x.wake = next
		a.hooks.Exchange.Wake(a, next)
	}
	speaks = speaks && !x.listed
	x.listed = x.listed || speaks
	return speaks
}

// travelling is how many messages wait here that receivers at other routers may get, the
// highest of their priorities, and the cost of the farthest routers that they may go to.
func (a *Address) travelling() (n int, priority uint8, reach uint32) {
	if a.Distribution != Closest && a.dests.local > 0 {
		// The receivers here would take all that is expected, if those elsewhere were asked only
		// when messages wait.
		reach = math.MaxUint32
	}
	add := func(l *lane, count int) {
		if l.round == links.RoundPaused {
			return
		}
		if count == 0 || !l.travels() || l.Ordered && !slices.ContainsFunc(a.dests.routers, l.may) {
			return
		}
		n, priority, reach = n+count, max(priority, l.urgency()), max(reach, a.reachOf(l))
	}
	for l := range a.waits.listed {
		add(l, int(l.count))
	}
	if edges := a.edgeBacklog(); edges.Messages > 0 {
		n, priority, reach = n+edges.Messages, max(priority, edges.Priority()), max(reach, a.edgeReach())
	}
	if a.streams != nil {
		for _, u := range a.streams.stranded {
			if u.lane.travels() {
				n, reach = n+1, max(reach, a.reachOf(&u.lane))
			}
		}
	}
	if a.subscriber().behind() { // other routers grant credit only when asked, and credit ends the skipping
		n, reach = n+1, math.MaxUint32
	}
	return n, priority, reach
}

// reachOf is the cost of the farthest routers that what is in l may go to.
func (a *Address) reachOf(l *lane) uint32 {
	if a.Distribution == Closest {
		return a.dests.nearest(l)
	}
	return math.MaxUint32
}

// edgeReach is the cost of the farthest routers that the messages of edgeBacklog may go to.
func (a *Address) edgeReach() uint32 {
	if a.Distribution != Closest {
		return math.MaxUint32
	}
	if side := a.dests.soleLocalSide(); side != nil {
		all := a.edgeBacklog()
		if others := a.without(all, side); others.Messages < all.Messages {
			return a.dests.nearest(&lane{Provenance: links.Provenance{Side: side}})
		}
	}
	return a.dests.nearest(&a.waits.plain)
}
