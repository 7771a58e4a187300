package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// destinations are the places that messages of an address go to. They choose one for
// each message: see balanced.go and closest.go.
type destinations struct {
	list      []*Destination
	ready     ready          // receivers here that can take a message
	routers   []*Destination // the way to receivers elsewhere; see routerIndex
	local     int32          // of them, links of this router
	selective int32          // of them, those that do not take messages from everywhere
	partners  int32          // of them, receivers at partners
	public    int32          // receivers here that other routers may send to
	credit    int            // that receivers here have left

	turn   uint64 // of the last one that was chosen
	run    run
	drains *Destination // a receiver that gets what it can, also credit that is left to other routers
}

func (p *destinations) has(s *Destination) bool { return s.index < len(p.list) && p.list[s.index] == s }

func (p *destinations) add(s *Destination) {
	s.index = len(p.list)
	p.list = append(p.list, s)
	if s.elsewhere() {
		p.routers = append(p.routers, s)
	}
	p.turn++
	s.turn = p.turn
	p.count(s, 1)
	p.offer(s)
}

func (p *destinations) remove(s *Destination) {
	n := len(p.list) - 1
	p.list[s.index] = p.list[n]
	p.list[s.index].index = s.index
	p.list[n] = nil
	p.list = p.list[:n]
	if s.elsewhere() {
		p.routers = slices.DeleteFunc(p.routers, func(o *Destination) bool { return o == s })
	}
	p.ready.hear()
	p.ready.drop(s)
	p.count(s, -1)
}

// offer has s considered for the next message. It is called whenever s may have got credit
// or room.
func (p *destinations) offer(s *Destination) {
	if s.address.multicast == nil && !s.elsewhere() && p.has(s) && s.left() > 0 {
		p.ready.put(s)
	}
}

func (p *destinations) count(s *Destination, n int) {
	if !s.far() {
		p.local += int32(n)
		p.credit += n * int(s.left())
	}
	if s.far() || s.side != nil || s.wants != nil && s.address.multicast == nil {
		p.selective += int32(n)
	}
	if s.partner != nil {
		p.partners += int32(n)
	}
	if !s.far() && !s.private {
		p.public += int32(n)
	}
}

// behind is the destination that hop leads to; nil if there is none.
func (p *destinations) behind(hop *links.Hop) *Destination {
	for _, s := range p.routers {
		if s.Hop() == hop {
			return s
		}
	}
	return nil
}

// elsewhereToo tells whether other routers have receivers, too. If none has, what
// waits here stays, in its order.
func (p *destinations) elsewhereToo() bool { return len(p.list) > int(p.local) }

// may tells whether what is in l may go to s.
func (p *destinations) may(l *lane, s *Destination) bool {
	return p.selective == 0 && l.Audience == nil || l.may(s)
}

// nowhere tells whether nothing in l can ever go to one of the destinations
// that are there.
func (p *destinations) nowhere(l *lane) bool {
	return !p.here(l) && !slices.ContainsFunc(p.routers, func(s *Destination) bool { return l.may(s) })
}

// here tells whether what is in l may go to a receiver of this router. It passes over those
// on the side where the messages have come from.
func (p *destinations) here(l *lane) bool {
	unfiltered := l.Audience == nil && (len(p.list) == 0 || p.list[0].address.selection == nil)
	switch local := len(p.list) - len(p.routers); {
	case local == 0:
		return false
	case !l.Ordered && unfiltered && (l.Side == nil || local > p.list[0].address.sides.on[l.Side]):
		return true
	}
	return slices.ContainsFunc(p.list, func(s *Destination) bool { return !s.elsewhere() && l.may(s) })
}

// soleSide returns the side that has all the destinations that are meant; nil if there is none.
func (p *destinations) soleSide(meant func(*Destination) bool) (side *links.Side) {
	for _, s := range p.list {
		if !meant(s) {
			continue
		}
		if s.side == nil || side != nil && s.side != side {
			return nil
		}
		side = s.side
	}
	return side
}

// soleLocalSide is soleSide for the receivers of this router. With Closest, only messages from there go to other routers.
func (p *destinations) soleLocalSide() *links.Side {
	if len(p.list) == len(p.routers) || len(p.routers) == 0 {
		return nil
	}
	return p.soleSide(func(s *Destination) bool { return !s.elsewhere() })
}

// choose returns the receiver of this router whose turn it is; nil if none can take what is
// in l now.
func (p *destinations) choose(l *lane, x *sharing) *Destination {
	if !x.withholds(l) {
		return p.ready.first(l)
	}
	if s := p.drains; s != nil && s.place != 0 && s.left() > 0 && p.may(l, s) && !l.avoids(s) && !s.AwaitRoom() {
		return s
	}
	return nil
}

// chose notes that it was the turn of s.
func (p *destinations) chose(s *Destination) *Destination {
	p.turn++
	if s.turn = p.turn; s.partner != nil {
		s.address.share.index().put(s)
	}
	return s
}

// done is how many deliveries they have been done with, as a serial number.
func (p *destinations) done() (n uint32) {
	for _, s := range p.list {
		n += s.Done()
	}
	return n
}

// underWay is how many messages have no outcome, and how many bytes have not left.
func (p *destinations) underWay() (n int, bytes int64) {
	for _, s := range p.list {
		n += int(int32(s.Load()))
		bytes += s.Outgoing()
	}
	return n, bytes
}

// partial returns the links on which messages wait behind one that has not arrived
// completely, if another destination is free of those, or may be at another router.
func (p *destinations) partial() (list []*links.Sender) {
	another := slices.ContainsFunc(p.list, func(d *Destination) bool { return !d.Partial() })
	for _, d := range p.list {
		if d.Partial() && d.Pending() > 0 && (another || d.occupied()) {
			list = append(list, d.Link())
		}
	}
	return list
}

// widen lets more messages go to receivers behind next hops, if those may be waiting for
// more.
func (p *destinations) widen() (wider bool) {
	for _, s := range p.routers {
		wider = s.Widen() || wider
	}
	return wider
}

// add makes s one of the address's destinations.
func (a *Address) add(s *Destination, by *transport.Conn) {
	had := a.dests.public > 0
	a.dests.add(s)
	a.share.index().put(s)
	a.filtersChanged(a.indexFilters(s), by)
	a.implicit().countDestination(s, 1)
	a.sides.count(s, 1)
	s.charge(a.subscriber().size())
	a.subscriber().destinationsChanged()
	a.vacancy().destinationsChanged(a, by)
	a.addProxy(s)
	a.metering.destinationsChanged()
	a.hooks.tell(a.hooks.Receivers, a, had, a.dests.public > 0)
	if len(a.dests.list) == 1 {
		a.senders.set(links.GateOpen, by)
	}
	if !had && a.dests.public > 0 {
		a.expectBroker(by)
	}
}

// remove ends that.
func (a *Address) remove(s *Destination) {
	if !a.dests.has(s) {
		return
	}
	had := a.dests.public > 0
	a.dests.remove(s)
	a.share.index().drop(s)
	a.multicast.dropLane(s, causeNoReceiver)
	a.filtersChanged(a.unindexFilters(s), nil)
	a.implicit().countDestination(s, -1)
	a.sides.count(s, -1)
	s.charge(-a.subscriber().size())
	a.subscriber().destinationsChanged()
	a.vacancy().destinationsChanged(a, nil)
	a.metering.removeProxy(s)
	a.metering.destinationsChanged()
	for from := range a.metering.sources(reserving).All {
		if slices.ContainsFunc(from.reserved, func(r reservation) bool { return r.dest == s }) {
			from.release(len(from.reserved), nil)
		}
	}
	if a.dests.local == 0 && a.share.supplies() {
		a.share.supply.ResetWindow()
	}
	a.metering.creditFell()
	a.activate() // senders may have lost their last receiver
	a.hooks.tell(a.hooks.Receivers, a, had, a.dests.public > 0)
}

// Hide has other routers hear that nobody receives from the address here, and nothing more.
// Those who do still get what comes.
func (a *Address) Hide() {
	a.mu.Lock()
	a.hooks.tell(a.hooks.Receivers, a, a.dests.public > 0, false)
	a.hooks.Receivers = nil
	a.mu.Unlock()
}

// Receivers is the number of destinations that other routers may send to by this one.
func (a *Address) Receivers() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := int(a.dests.public)
	if a.Spreads() {
		n--
	}
	if a.implicit().isStandIn() {
		n--
	}
	return n
}

// Load is the number of deliveries that are bound to s, one of the address's destinations, and
// have no outcome.
func (a *Address) Load(s *links.Sender) uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return s.Load()
}

// Destinations calls f for each destination that is a link of this router.
func (a *Address) Destinations(f func(*links.Sender)) {
	for _, d := range a.destinations() {
		if s := d.Link(); s != nil {
			f(s)
		}
	}
}

// Outlets returns those of all destinations.
func (a *Address) Outlets() (all []*links.Outlet) {
	for _, d := range a.destinations() {
		all = append(all, d.Outlet)
	}
	return all
}

// destinations returns a copy of the list.
func (a *Address) destinations() []*Destination {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.dests.list)
}
