package network

import (
	"time"

	"sluice/amqp/clock"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/internal/forwarding/election"
)

// announceCandidacy is election.Board.Announce. Like announcement, its keys have a treatment that no client can cause.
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

// A heldCandidacy is that of a router which another one's shutdown has cut off. This router announces it meanwhile, because
// the restarted router may reach this side first.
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

// releaseCandidacies ends those whose router is back, or has taken too long.
func (n *Network) releaseCandidacies(now time.Time) {
	for key, held := range n.heldCandidacies {
		if now.After(held.until) || !n.engine.BehindShutdown(held.router) {
			delete(n.heldCandidacies, key)
			n.learnCandidacy(key, election.Unreachable, false)
			n.announceCandidacy(key, false)
		}
	}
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
