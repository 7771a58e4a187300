package forward

import (
	"cmp"
	"sync/atomic"

	"sluice/links"
	"sluice/router/forward/traffic"
)

// parties splits the message counts of an address by the kind of peer: client, broker, or the network itself. From these
// counts, Traffic derives how many messages have entered and left the network, without counting a message again at each
// router. Ingress from clients is the remainder of Stats.Ingress, so the common path needs no counter of its own.
type parties struct {
	fromBrokers atomic.Uint64 // messages from brokers
	relayed     atomic.Uint64 // messages from edge connections, internal services and exchanges
	viaEdge     atomic.Uint64 // of relayed, messages that the edge router has left for this router to count
	passedUp    atomic.Uint64 // at an edge router, messages that count in viaEdge of the interior router
	shown       atomic.Uint64 // the highest value of Stats.Egress that Stats.Shown has returned

	balance atomic.Pointer[links.Balance] // how the messages have ended (stats_balance.go); nil before the first

	toClients, toBrokers uint64 // messages bound to clients and to brokers; guarded by the lock of the address
	lastArrival          int64  // when a message last arrived, by clock.Now; guarded by the same lock
}

// parties returns the counts by kind of peer, and allocates them on first use.
func (s *Stats) parties() *parties {
	if s.byParty.Load() == nil {
		s.byParty.CompareAndSwap(nil, new(parties))
	}
	return s.byParty.Load()
}

// partyOf classifies the peer of a link. A client whose link is a waypoint counts as a broker.
func partyOf(p *links.Peer, waypoint bool) traffic.Party {
	switch {
	case p.Router || p.Private:
		return traffic.Internal
	case p.Broker || waypoint:
		return traffic.Broker
	}
	return traffic.Client
}

// countIngress counts a batch that has arrived on r. If copies is set, the router itself has passed the messages on from
// another address, as an exchange does, and they do not count as coming from a client or a broker.
func (a *Address) countIngress(r *links.Receiver, batch []*links.Delivery, copies bool) {
	a.enterBalance(r, batch)
	n := uint64(links.CountMessages(batch))
	a.counters().Ingress.Add(n)
	switch party := partyOf(r.Peer(), r.Info().Waypoint); {
	case r.Info().Class == links.RouterData:
		a.counters().FromRouters.Add(n)
	case a.unlinked():
		if party == traffic.Client && !copies {
			a.Stats.Ingress.Add(n) // topics without links count in the router's totals, which do not separate clients
		}
	case copies || party == traffic.Internal:
		a.Stats.parties().relayed.Add(n)
	case party == traffic.Broker:
		a.Stats.parties().fromBrokers.Add(n)
	}
}

// countViaEdge counts a batch from an edge router's anonymous link as coming from clients. Such links also carry the
// streamed messages of links with an address, which the edge router has counted already. So if mayBeStream is set, the
// batch counts only if that edge router has no link to the address.
func (a *Address) countViaEdge(r *links.Receiver, batch []*links.Delivery, mayBeStream bool) {
	if !mayBeStream || !a.hasLinkFrom(r.Peer().Side) {
		a.Stats.parties().viaEdge.Add(countOriginals(batch))
	}
}

// countOriginals returns how many messages of a batch do not count as traffic elsewhere, as the copies of an exchange do.
func countOriginals(batch []*links.Delivery) (n uint64) {
	for _, d := range batch {
		if !d.CountedBefore() {
			n += uint64(d.Remaining())
		}
	}
	return n
}

// hasLinkFrom reports whether the address has an incoming link from the given edge router's connection.
func (a *Address) hasLinkFrom(side *links.Side) bool {
	la := a.lock()
	defer la.release()
	for r := range la.dests.sides.tracked().entries {
		if r.Peer().Side == side {
			return true
		}
	}
	return false
}

// Traffic returns the numbers of messages that have entered and left the network through the address.
func (a *Address) Traffic() traffic.Counts {
	s, p := &a.Stats, cmp.Or(a.Stats.byParty.Load(), new(parties))
	c := traffic.Counts{FromBrokers: p.fromBrokers.Load()}
	others := c.FromBrokers + p.relayed.Load() + s.FromRouters.Load() // read before Ingress, which never lags behind
	c.FromClients = s.Ingress.Load() - others + p.viaEdge.Load()
	a.mu.Lock()
	defer a.release()
	c.ToClients = p.toClients
	c.ToBrokers = p.toBrokers
	if !a.isTopic() {
		c.FromClients -= min(p.passedUp.Load(), c.FromClients)
	}
	return c
}
