package network

import (
	"sluice/router/forward/election"
	"sluice/router/forward/precedence"
)

// Interior routers announce their claims of precedence like candidacies (package precedence).

// announceClaims starts announcing this router's claims.
func (n *Network) announceClaims() {
	register := &n.cfg.Table.Precedence
	announced := make(map[string]precedence.Claim) // by the key of the address; guarded by the lock of the register
	register.Watch(func(address string) {
		old, claim := announced[address], register.Of(address, precedence.Self)
		if claim == old {
			return
		}
		delete(announced, address)
		if claim.Groups != 0 {
			announced[address] = claim
			n.announceCandidacy(claim.Key(address), true)
		}
		if old.Groups != 0 {
			n.announceCandidacy(old.Key(address), false)
		}
	})
}

// learnClaim reports whether a key that another router begins or ceases to announce is a claim, and applies it if so.
func (n *Network) learnClaim(key, router string, on bool) bool {
	address, claim := precedence.ParseKey(key)
	switch {
	case address == "":
		return false
	case on:
		n.cfg.Table.Precedence.Set(address, router, claim)
	case n.engine.BehindShutdown(router): // its backlog is out of reach only until the router in between has restarted
		n.cfg.Table.Precedence.Withdraw(address, router, claim, election.RestartGrace)
	default:
		n.cfg.Table.Precedence.Withdraw(address, router, claim, precedence.Linger)
	}
	return true
}
