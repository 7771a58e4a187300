package network

import (
	"sluice/amqp/clock"
	"sluice/router/address"
	"sluice/router/control/mesh"
)

// announceCandidacy is election.Board.Announce. Like announcement, its keys have a treatment that no client can cause.
func (n *Network) announceCandidacy(key string, on bool) {
	n.mu.Lock()
	n.near[key] = nearness{has: on, treatment: mesh.TreatmentFlood}
	n.mu.Unlock()
	n.poke()
}

// learnCandidacy reports whether a key of another router is a candidacy, and if so has its address look at it.
func (n *Network) learnCandidacy(key, router string, on bool) bool {
	key = n.board.Learn(key, router, on)
	if key == "" {
		return false
	}
	name, _ := address.ParseKey(key)
	if a, _ := n.cfg.Table.Peek(name); a != nil {
		n.cfg.Exchange.Wake(a, clock.Now())
	}
	return true
}

// longestRTT is election.Board.LongestRTT. That to a router beyond the neighbours is known only after an exchange of credit.
func (n *Network) longestRTT() (rtt int64) {
	for _, w := range *n.ways.Load() {
		if w.hop != nil {
			rtt = max(rtt, w.hop.RTT())
		}
		if w.partner != nil {
			rtt = max(rtt, w.partner.Trip())
		}
	}
	return rtt
}
