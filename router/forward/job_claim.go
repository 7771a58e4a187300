package forward

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/forward/precedence"
	"sluice/router/forward/retry"
)

// This file maintains the claim of precedence that an interior router makes for the backlog of an ordered queue. job_precedence.go explains
// the terms, and follows the claims of other routers. Everything here runs under the lock of the address.

// maxClaimStall is how long the workers may finish no job of a backlog with message groups before its claim counts as stalled. It equals
// the default retry period.
const maxClaimStall = int64(5 * time.Minute)

// claimJobs adds jobs of the given rank to the backlog. The claim covers all groups until the next sweep.
func (a lockedAddress) claimJobs(rank int64) {
	if !a.keepsOrder() || a.hooks().Beyond != nil {
		return
	}
	c := a.ensureClaims()
	c.movedAt = now(nil)
	if c.own.Groups != 0 {
		rank = min(rank, c.own.Rank)
	}
	a.setClaim(c, precedence.Claim{Groups: precedence.All, Rank: rank, Stopping: c.own.Stopping})
}

// claimLeftovers is called when an incoming link has ended. If it is an edge router's, the jobs that it leaves here become backlog, because
// their producer may go on through another interior router.
func (a lockedAddress) claimLeftovers(r *links.Receiver) {
	side := r.Peer().Side
	if !a.keepsOrder() || side == nil || !r.Peer().Router {
		return
	}
	a.waits.from(side, func(q *queue) {
		if q.Side == side && q.count > 0 {
			a.claimJobs(0)
		}
	})
}

func (a lockedAddress) setClaim(c *claims, claim precedence.Claim) {
	if claim.Groups == 0 {
		claim = precedence.Claim{}
	}
	if claim != c.own {
		c.own = claim
		a.register().Set(a.Key, precedence.Self, claim)
	}
}

// withdrawClaim ends the claim of the address, if it has one.
func (a lockedAddress) withdrawClaim() {
	if c := a.claims(); c != nil {
		a.setClaim(c, precedence.Claim{})
	}
}

// mayClaimOwnJobs reports whether this is a stopping interior router with unfinished jobs that have to stay in order.
func (a lockedAddress) mayClaimOwnJobs() bool {
	return a.keepsOrder() && a.hooks().Active.isStopping() && a.hooks().Beyond == nil && a.hasUnfinished()
}

// claimOwnJobs is called when the router begins to stop. Its jobs then have a rank, and those in the line have to be in order for a handover.
func (a lockedAddress) claimOwnJobs() {
	a.sweepClaims(now(nil))
	if c := a.claims(); c != nil {
		a.sortIntoLine(c, false, nil)
		a.rematch(nil)
	}
}

// reviewOwnClaim brings the claim up to date with the backlog.
func (a lockedAddress) reviewOwnClaim(now int64) {
	if c := a.claims(); !a.keepsOrder() || ((c == nil || c.own.Groups == 0) && !a.mayClaimOwnJobs()) {
		a.withdrawClaim()
		return
	}
	c := a.ensureClaims()
	claim := precedence.Claim{Rank: links.Unranked, Stopping: c.stopRank != 0}
	add := func(groups precedence.Groups, rank int64) {
		if rank != links.Unranked && groups != 0 {
			claim.Groups, claim.Rank = claim.Groups|groups, min(claim.Rank, rank)
		}
	}
	hasWorker := a.surveyQueues(c, add)
	switch {
	case !a.IsSerial():
		a.groups.surveyLeases(c.stopRank, add)
		if len(a.dests.list) == 0 || c.own.Groups == 0 || c.line.count > 0 {
			c.movedAt = now
		}
		claim.Stalled = len(a.dests.list) == 0 || now-c.movedAt >= maxClaimStall
	case claim.Groups != 0:
		c.movedAt, claim.Stalled = now, !hasWorker
	}
	// A stopping router keeps the lowest rank that it has claimed, since its worker's jobs may yet be taken back and handed over.
	if a.IsSerial() && (claim.Groups == 0 || claim.Stopping) && a.mayGetBacklogBack(c, now) {
		if c.own.Groups != 0 {
			add(precedence.All, c.own.Rank)
		} else if a.hasOwnUnfinished() {
			add(precedence.All, c.stopRank)
		}
	}
	a.setClaim(c, claim)
}

// mayGetBacklogBack reports whether jobs of the backlog that are on their way to the single active worker may still come back. Unless the
// router stops, that is assumed only for maxSuccession after the last one has left, because later jobs follow them.
func (a lockedAddress) mayGetBacklogBack(c *claims, now int64) bool {
	inFlight := slices.ContainsFunc(a.dests.list, func(dest *Destination) bool { return !dest.Cleared() })
	return inFlight && (c.stopRank != 0 || now-c.movedAt < maxSuccession)
}

// hasOwnUnfinished reports whether some message of this router's own clients has no outcome yet.
func (a lockedAddress) hasOwnUnfinished() bool {
	b := a.Stats.parties().balance.Load()
	return b != nil && b.UnderWay() > 0
}

// surveyQueues calls add for enough of the backlog's queued jobs to find all their groups and their lowest rank. It reports whether some
// of them could go to a worker.
func (a lockedAddress) surveyQueues(c *claims, add func(precedence.Groups, int64)) (hasWorker bool) {
	for q := range a.queues {
		for d := range q.deliveries {
			rank := c.rankOf(d)
			if rank == links.Unranked || q.round == retry.Final {
				continue
			}
			add(a.claimedGroups(d), rank)
			hasWorker = hasWorker || (len(a.dests.list) > 0 && (q.isLine() || !a.dests.nowhere(q)))
			if !c.isLine(q) && (a.IsSerial() || q.isLine()) { // the other jobs are of the same group, and rank no lower
				break
			}
		}
	}
	return hasWorker
}

// surveyLeases calls add for the job that each group has out. The router's own jobs have the rank stopRank, unless that is 0.
func (gs *groups) surveyLeases(stopRank int64, add func(precedence.Groups, int64)) {
	for _, g := range gs.byHash {
		if stopRank != 0 && !g.fromRouter {
			add(precedence.GroupOf(g.id), stopRank)
		} else {
			add(precedence.GroupOf(g.id), g.rank)
		}
	}
}

// rankOffer sets the rank for the router's own jobs in an offer. Each offer has a higher one, in case it goes to another neighbour.
func (a lockedAddress) rankOffer(heir *links.Hop) {
	c := a.ensureClaims()
	c.offers++
	heir.SetRank(c.stopRank+c.offers, c.stopRank)
}
