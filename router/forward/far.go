package forward

import (
	"hash/fnv"
	"math"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/credit"
)

// A Far says where receivers are at other routers: behind a next hop, or at a Partner.
type Far struct {
	Hop     *links.Hop
	Partner *Partner // nil for those behind a next hop
	Cost    uint32   // of getting there
	Origins Origins  // the routers whose messages may go there
	Routers []string // those at which the receivers are; not to be changed any more
	For     Travellers
}

// A farState is what only the destinations at other routers need.
type farState struct {
	Far
	burst credit.Burst // at a partner
}

// Travellers says which messages may go to receivers at other routers by a Far.
type Travellers uint8

const (
	All       Travellers = iota
	FromHere             // those that have entered the network at this router
	PassingBy            // all others
)

// takes tells whether messages may go there that have entered the network at the router
// with this number.
func (f *Far) takes(origin uint32) bool {
	if origin == 0 {
		return f.For != PassingBy
	}
	return f.For != FromHere && f.Origins.Has(origin)
}

// SetFar makes receivers at other routers a destination of the address, or changes what
// is known of it. Each destination counts as a link of the address until DropFar or
// DropPartner.
func (a *Address) SetFar(f Far) (added bool) {
	a.mu.Lock()
	s := a.dests.behind(f.Hop)
	added = s == nil
	if added {
		s = a.newFar(f.Hop, wayOf(a.Key))
		s.partner, s.where = f.Partner, new(farState)
		if s.partner != nil {
			a.remote.openLedger(s)
		} else if !a.multicasts() && a.class() == address.Mobile {
			s.AdaptWindow()
		}
	}
	s.where.Far, s.cost = f, f.Cost
	if s.ledger != nil {
		s.ledger.SetCost(f.Cost)
	}
	if added {
		a.add(s, nil)
	} else {
		a.remote.index().put(s)
	}
	a.rematch(nil) // some may go now, others nowhere any more
	a.unlock(nil)
	return added
}

// DropFar ends the destination behind a next hop, if there is one. What is under way to it
// keeps its outcome.
func (a *Address) DropFar(hop *links.Hop) { a.dropFar(hop, true) }

// DropPartner ends the destination at a partner. Reachable says that the router is
// there, and has no receivers any more.
func (a *Address) DropPartner(p *Partner, reachable bool) { a.dropFar(p.Hop, reachable) }

func (a *Address) dropFar(hop *links.Hop, reachable bool) {
	a.mu.Lock()
	s := a.dests.behind(hop)
	if s != nil {
		s.dismiss(reachable)
	}
	a.mu.Unlock() // leave drops what has waited for s
	s.leave()
}

// dismiss is the part of dropFar under the lock. Whoever calls it calls leave
// afterwards.
func (s *Destination) dismiss(reachable bool) {
	if s.partner != nil {
		s.where.burst.Charge(&s.partner.Router, 0, 0)
		if s.Load() > 0 {
			s.address.useRemote().ensureDemand() // which has newer messages wait for those that come back
		}
	}
	s.address.remote.closeLedger(s, reachable)
	s.address.remove(s)
	if reachable {
		s.address.awaitBurstLocked(s)
	}
}

// leave ends a destination behind another router; nil is none.
func (s *Destination) leave() {
	if s == nil {
		return
	}
	s.Leave(nil)
	s.Close()
	s.Return(nil, links.Unsent{})
	s.Gone()
}

// NextHop leads to the nearest destination of an address that stands for a router; nil if there is none.
func (a *Address) NextHop() (hop *links.Hop) {
	a.mu.Lock()
	defer a.mu.Unlock()
	cost := uint32(math.MaxUint32)
	for _, s := range a.dests.list {
		switch {
		case !s.isRemote():
			return s.Link().Hop()
		case s.where.takes(0) && s.cost < cost:
			hop, cost = s.Hop(), s.cost
		}
	}
	return hop
}

// wayOf chooses among several connections to a router: an address keeps to one.
func wayOf(key string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(key))
	return h.Sum32()
}

// FarView is what management shows of a destination behind another router.
type FarView struct {
	Hop         string
	Routers     []string // that have the receivers; not to be changed
	Cost        uint32
	NoCredit    bool  // the router has receivers, and gives no credit now
	Pending     int32 // messages without an outcome
	Outstanding int64 // bytes of those
}

// Far returns the destinations behind other routers.
func (a *Address) Far() (views []FarView) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.dests.routers {
		if s.isRemote() && s.where.For != PassingBy {
			views = append(views, FarView{s.Hop().ID, s.where.Routers, s.cost, s.partner != nil && s.ledger.Credit() <= 0, s.Pending(), s.Outgoing()})
		}
	}
	return views
}
