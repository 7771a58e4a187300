package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/precedence"
	"sluice/router/forward/retry"
)

// This file keeps the order of a queue with singleActive or messageGroups through a planned stop (package precedence). It is the part of a
// succession in which the jobs that go first wait at another router.
//
// The jobs that other routers have left here are this router's "backlog", and so are all its own jobs while it stops. Each has a rank, and the
// router claims precedence for them (job_claim.go). Later jobs of its own clients have no rank, and follow the backlog in the same queue. While another router
// claims a lower rank for a job's group, the job waits in a line that no destination sees. Jobs that other routers have sent here for a
// worker never wait, because they have had their turn there.
//
// Everything here runs under the lock of the address.

// claims is the state of an address that has a backlog, or waits for one. Times are by clock.Now.
type claims struct {
	own     precedence.Claim
	movedAt int64 // when the backlog last had a job in the queue, or with message groups, last finished a job or had no worker

	stopRank int64 // the rank of the router's own jobs; 0 until it stops
	offers   int64 // how often it has offered jobs to a neighbour

	line    queue              // the jobs that wait for other routers
	awaited []precedence.Claim // the claims for which they wait
	// stalledSince is since when this router has had a worker while the claims of all others were stalled; 0 if that is not so.
	stalledSince int64
	waived       bool // see Control.WaivePrecedence
}

// register returns the claims of all routers. It is nil for an address without a table.
func (a lockedAddress) register() *precedence.Register {
	if set := a.hooks().Active; set != nil {
		return set.Precedence
	}
	return nil
}

func (a lockedAddress) keepsOrder() bool {
	return a.OrdersJobs() && a.register() != nil
}

// claims returns the state of the address, or nil if it has none.
func (a lockedAddress) claims() *claims {
	if a.workers == nil {
		return nil
	}
	return a.workers.succession.claims
}

// ensureClaims returns the state of an address that keeps its order, and ranks its jobs if the router has begun to stop.
func (a lockedAddress) ensureClaims() *claims {
	s := &a.ensureWorkers().succession
	if s.claims == nil {
		s.claims = &claims{line: queue{flags: queueLine}}
	}
	if s.claims.stopRank == 0 && a.hooks().Active.isStopping() {
		s.claims.stopRank = a.register().NextRank(a.Key, now(nil))
	}
	return s.claims
}

// isLine reports whether q is the line of c, which may be nil.
func (c *claims) isLine(q *queue) bool { return c != nil && q == &c.line }

// rankOf returns the rank of d, which is links.Unranked unless d belongs to the backlog.
func (c *claims) rankOf(d *links.Delivery) int64 {
	switch fromRouter, rank := d.From().Peer().Router, d.Job().Rank(); {
	case !fromRouter && c.stopRank != 0:
		return c.stopRank
	case fromRouter && rank == links.Unranked && endsWithRouter(d): // like an inherited job, it has left its router before any other
		return 0
	default:
		return rank
	}
}

// claimedGroups returns the groups that the unbound messages of d belong to.
func (a lockedAddress) claimedGroups(d *links.Delivery) (groups precedence.Groups) {
	if a.IsSerial() {
		return precedence.All
	}
	for nth := range d.Remaining() {
		groups |= precedence.GroupOf(d.Job().GroupID(nth))
	}
	return groups
}

// followClaims applies the claims of other routers. It moves jobs into the line or out of it, and reports whether it may have done so.
// It is called before any job is given a destination.
func (a lockedAddress) followClaims(by *transport.Conn) (changed bool) {
	if a.claims() == nil && (!a.keepsOrder() || a.register().IsEmpty()) {
		return false
	}
	awaited := a.claimsToAwait(now(by))
	c := a.claims()
	if c == nil || slices.Equal(awaited, c.awaited) {
		return false
	}
	isNew := func(claim precedence.Claim) bool {
		return !slices.ContainsFunc(c.awaited, func(old precedence.Claim) bool { return old.Covers(claim) })
	}
	grows := slices.ContainsFunc(awaited, isNew)
	c.awaited = awaited
	a.sortIntoLine(c, grows, by)
	return true
}

// claimsToAwait returns the claims of other routers that apply now. A router that has a worker gives up the wait for stalled claims after
// maxSuccession, because their jobs may never reach that worker. That does not apply while the router stops, since it then hides its
// workers from the other routers.
func (a lockedAddress) claimsToAwait(now int64) []precedence.Claim {
	c := a.claims()
	if !a.keepsOrder() || (c != nil && c.waived) {
		return nil
	}
	var others []precedence.Claim
	if a.SingleActive || a.Groups {
		others = a.register().Others(a.Key)
	} else { // the events of an exclusive subscription have already waited at their topic (links.Startup)
		others = a.register().Known(a.Key)
	}
	if c == nil && len(others) == 0 {
		return nil
	}
	c = a.ensureClaims()
	switch {
	case !precedence.Sum(others).Stalled || len(a.dests.list) == 0 || c.stopRank != 0:
		c.stalledSince = 0
	case c.stalledSince == 0:
		c.stalledSince = now
	case now-c.stalledSince >= maxSuccession:
		return nil
	}
	return others
}

// sortIntoLine lets the jobs go that need not wait any longer, in the order of their ranks. If fromQueues is set, it also takes the jobs
// that have to wait out of the other queues. The line itself is sorted only while the router stops.
func (a lockedAddress) sortIntoLine(c *claims, fromQueues bool, by *transport.Conn) {
	var jobs []entry
	for q := range a.queues {
		inLine := c.isLine(q)
		if !inLine && (!fromQueues || q.round == retry.Final) {
			continue
		}
		moves := func(d *links.Delivery) bool { return a.awaitsClaim(d) != inLine || (inLine && c.stopRank != 0) }
		a.waits.takeIf(q, a.remote, moves, func(e entry) { jobs = a.appendJobs(jobs, e, by) })
	}
	sortEntries(jobs)
	for _, e := range jobs {
		if a.awaitsClaim(e.d) {
			a.queueBehindClaim(e.d, by)
		} else if !a.Groups || !a.lineUp(e.d, by) {
			a.wait(a.queueOf(e.d), e, by)
		}
	}
}

// awaitsClaim reports whether some unbound message of d has to wait for the backlog of another router.
func (a lockedAddress) awaitsClaim(d *links.Delivery) bool {
	c, job := a.claims(), d.Job()
	if c == nil || len(c.awaited) == 0 {
		return false
	}
	if hasHadTurn := (!job.IsOwn() && !a.rulesFor(d).From.Event) || job.IsInherited() || d.Ordered; hasHadTurn {
		return false
	}
	groups, rank := a.claimedGroups(d), c.rankOf(d)
	return slices.ContainsFunc(c.awaited, func(claim precedence.Claim) bool {
		return claim.Groups&groups != 0 && claim.Precedes(rank, c.stopRank != 0)
	})
}

// queueBehindClaim puts a single job that is in no queue into the line.
func (a lockedAddress) queueBehindClaim(d *links.Delivery, by *transport.Conn) {
	d.Job().EndLease(by)
	a.wait(&a.claims().line, newEntry(d), by)
}

// returnsBehindClaim puts a job back into the line of a stopping router if it has to wait, and reports whether it did. A neighbour has
// refused the job, and the next one may take it.
func (a lockedAddress) returnsBehindClaim(e entry, by *transport.Conn) bool {
	if e.kind != ownedEntry || e.d.Len() > 1 || attemptsOf(e.d).State() == retry.Final || !a.awaitsClaim(e.d) {
		return false
	}
	e.d.Job().EndLease(by)
	a.putBack(&a.claims().line, []entry{e})
	return true
}

// sweepClaims is the periodic work of an address for its own claim and those of other routers. The caller then matches the queues.
func (a lockedAddress) sweepClaims(now int64) {
	a.reviewOwnClaim(now)
	a.followClaims(nil)
	if c := a.claims(); c != nil && c.isOver() {
		a.workers.succession.claims = nil
	}
}

// isOver reports whether c holds nothing that is still needed.
func (c *claims) isOver() bool {
	return c.own.Groups == 0 && len(c.awaited) == 0 && c.stalledSince == 0 && c.stopRank == 0
}

// FollowClaims lets the jobs go whose wait for other routers has ended.
func (c Control) FollowClaims() {
	a := c.a.lock()
	defer a.unlock(nil)
	if a.followClaims(nil) {
		a.rematch(nil)
	}
}

// WaivePrecedence ends the wait of a stopping router's jobs for other routers. It is called if no neighbour takes the jobs, so that only
// their workers can save them.
func (c Control) WaivePrecedence() {
	a := c.a.lock()
	defer a.unlock(nil)
	if state := a.claims(); state != nil && len(state.awaited) > 0 {
		state.waived = true
		a.rematch(nil)
	}
}
