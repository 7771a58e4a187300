package forward

import (
	"cmp"
	"sync/atomic"

	"sluice/links"
	"sluice/router/internal/base/traffic"
)

// parties splits an address's messages by the kind of peer. Ingress from clients is what remains
// of Stats.Ingress, so the common path needs no counter of its own.
type parties struct {
	fromBrokers atomic.Uint64
	relayed     atomic.Uint64 // from edge connections, services and exchanges
	viaEdge     atomic.Uint64 // of relayed, those that the edge router had no address to count at
	passedUp    atomic.Uint64 // at an edge router, those that count in viaEdge of its interior router
	shown       atomic.Uint64 // see Stats.Shown

	balance atomic.Pointer[links.Balance] // nil before the first message

	toClients, toBrokers uint64 // guarded by the lock of the address
}

func (s *Stats) parties() *parties {
	if s.byParty.Load() == nil {
		s.byParty.CompareAndSwap(nil, new(parties))
	}
	return s.byParty.Load()
}

func partyOf(p *links.Peer, waypoint bool) traffic.Party {
	switch {
	case p.Router || p.Private:
		return traffic.Internal
	case p.Broker || waypoint:
		return traffic.Broker
	}
	return traffic.Client
}

// countIngress counts a batch that r has brought, or copies that an exchange has made of one.
func (a *Address) countIngress(r *links.Receiver, batch []*links.Delivery, copies bool) {
	a.enterBalance(r, batch)
	n := uint64(links.Messages(batch))
	a.counters().Ingress.Add(n)
	switch party := partyOf(r.Peer(), r.Info().Waypoint); {
	case r.Info().Class == links.RouterData:
		a.counters().FromRouters.Add(n)
	case a.unlinked():
		if party == traffic.Client && !copies {
			a.Stats.Ingress.Add(n) // the totals have it too, but not apart
		}
	case copies || party == traffic.Internal:
		a.Stats.parties().relayed.Add(n)
	case party == traffic.Broker:
		a.Stats.parties().fromBrokers.Add(n)
	}
}

// countViaEdge counts a batch from an edge router's anonymous link. Such links also carry the
// streamed messages of addressed links, which the edge router has counted already.
func (a *Address) countViaEdge(r *links.Receiver, batch []*links.Delivery, mayBeStream bool) {
	if !mayBeStream || !a.hasLinkFrom(r.Peer().Side) {
		a.Stats.parties().viaEdge.Add(uint64(links.Messages(batch)))
	}
}

func (a *Address) hasLinkFrom(side *links.Side) bool {
	la := a.lock()
	defer la.mu.Unlock()
	for r := range la.dests.sides.tracked {
		if r.Peer().Side == side {
			return true
		}
	}
	return false
}

// Traffic counts the messages that have entered and left the mesh through the address.
func (a *Address) Traffic() traffic.Counts {
	s, p := &a.Stats, cmp.Or(a.Stats.byParty.Load(), new(parties))
	c := traffic.Counts{FromBrokers: p.fromBrokers.Load()}
	others := c.FromBrokers + p.relayed.Load() + s.FromRouters.Load() // before Ingress, which is never behind
	c.FromClients = s.Ingress.Load() - others + p.viaEdge.Load()
	a.mu.Lock()
	defer a.mu.Unlock()
	c.ToClients, c.ToBrokers = p.toClients, p.toBrokers
	if !a.isTopic() {
		c.FromClients -= min(p.passedUp.Load(), c.FromClients)
	}
	return c
}
