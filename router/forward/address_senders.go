package forward

import (
	"sluice/links"
	"sluice/router/internal/forwarding/pending"
)

// Links that begin and cease to send to an address.

// Join implements links.Forwarder.
func (a *Address) Join(r *links.Receiver) {
	a.mu.Lock()
	a.senders.join(r, a.resolves())
	if a.replies != nil && r.Info().Dynamic {
		a.addVacancy(nil)
	}
	a.follow(r, 1)
	a.dests.sides.join(r)
	a.meter(r)
	a.sendSummary(r, nil)
	if a.senders.public == 0 && announced(r) > 0 {
		a.discover(false)
	}
	a.announceSenders(announced(r))
	a.activateIfWaiting()
	a.mu.Unlock()
	if f := a.fallsBack(r); f != nil {
		f.adopt(r)
	}
}

// Leave implements links.Forwarder. A link counts as a sender until its last message has been routed.
func (a *Address) Leave(r *links.Receiver) {
	if pending.Holds(r) {
		a.leaveLater(r)
		return
	}
	a.senderLeft(r)
	if a.resolves() {
		for _, to := range a.feeds("") {
			to.senderLeft(r)
		}
	}
	a.mu.Lock()
	if a.senders.leave(r) {
		a.dests.sides.leave(r)
		a.follow(r, -1)
		a.candidacy().hearRole(a, r, links.Offer{})
		a.waits.fanOut.forget(r)
		if a.remote.removeSource(r) && (a.waits.count > 0 || a.remote.supplies()) {
			a.match(nil)
		}
		a.announceSenders(-announced(r))
	}
	a.unlock(nil)
	if r.Info().Dynamic {
		a.creatorLeft()
	}
	if f := a.fallsBack(r); f != nil {
		f.abandon(r)
	}
	a.Stats.inherit(r)
	a.hooks.left(a)
}

// announceSenders counts n more senders, or fewer, and reports the first one and the end of the last.
func (a *Address) announceSenders(n int32) {
	had := a.senders.public > 0
	a.senders.public += n
	a.hooks.tell(a.hooks.Senders, a, had, a.senders.public > 0)
}

// announced is what a link counts for that.
func announced(r *links.Receiver) int32 {
	if r.Peer().Private {
		return 0
	}
	return 1
}

// Senders is the number of links that send to the address and are not private.
func (a *Address) Senders() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int(a.senders.public)
}
