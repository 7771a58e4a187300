package network

import (
	"time"

	"sluice/amqp/clock"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward/election"
)

// announceCandidacy is the callback for election.Board.Announce. It starts or stops announcing a candidacy (a router's
// election state for a singleActive address). These keys are announced with mesh.TreatmentFlood, which no client can cause.
func (n *Network) announceCandidacy(key string, on bool) {
	n.mu.Lock()
	if on {
		n.candidacies[key]++
	} else {
		n.candidacies[key]--
	}
	if n.candidacies[key] == 0 {
		delete(n.candidacies, key)
	}
	n.near[key] = nearness{has: n.candidacies[key] > 0, treatment: mesh.TreatmentFlood}
	n.mu.Unlock()
	n.poke()
}

// learnCandidacy reports whether a key of another router is a candidacy. If so, it records the change and wakes the address
// that the election is for.
func (n *Network) learnCandidacy(key, router string, on bool) bool {
	if n.learnClaim(key, router, on) {
		return true
	}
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

// A heldCandidacy is the candidacy of a router that the shutdown of another router has cut off. This router announces it in
// the meantime, because the restarted router may reconnect to this part of the mesh first.
type heldCandidacy struct {
	router string
	until  time.Time
}

func (n *Network) holdCandidacy(o mesh.RemoteRemove, now time.Time) {
	if _, held := n.heldCandidacies[o.Key]; held || !n.engine.BehindShutdown(o.Router) {
		return
	}
	if n.board.Knows(o.Key, o.Router) {
		n.heldCandidacies[o.Key] = heldCandidacy{o.Router, now.Add(election.RestartGrace)}
		n.learnCandidacy(o.Key, election.Unreachable, true)
		n.announceCandidacy(o.Key, true)
	}
}

// releaseCandidacies ends the held candidacies whose router is reachable again, or has been away for too long.
func (n *Network) releaseCandidacies(now time.Time) {
	for key, held := range n.heldCandidacies {
		if now.After(held.until) || !n.engine.BehindShutdown(held.router) {
			delete(n.heldCandidacies, key)
			n.learnCandidacy(key, election.Unreachable, false)
			n.announceCandidacy(key, false)
		}
	}
}

// longestRTT is the callback for election.Board.LongestRTT. The round-trip time to a router that is not a neighbour is known
// only after an exchange of credit messages.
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
