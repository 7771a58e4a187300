package forward

import (
	"slices"
	"sort"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/precedence"
)

// This file keeps the order of a queue with singleActive or messageGroups through a planned stop (package precedence). It is the part of a
// succession in which the jobs that go first wait at another router.
//
// The jobs that this router has taken over are its "backlog", and so are all its own jobs while it stops. The router claims precedence for
// them, and later jobs of its own clients follow them in the same queue. While another router has a claim, the jobs of the claimed groups
// wait in a line that no destination sees. Jobs that other routers have sent here never wait, because they have had their turn there.
//
// Everything here runs under the lock of the address.

// maxClaimStall is how long the workers may finish no job of a backlog with message groups before its claim counts as stalled. It equals
// the default retry period.
const maxClaimStall = int64(5 * time.Minute)

// claims is the state of an address that has a backlog, or waits for one. Times are by clock.Now.
type claims struct {
	own     precedence.Claim
	movedAt int64 // when the backlog last had a job in the queue, or with message groups, last finished a job or had no worker

	line queue // the jobs that wait for other routers
	// awaited and awaitedByBacklog are the groups whose later jobs, and whose jobs of the backlog, have to wait.
	awaited, awaitedByBacklog precedence.Groups
	// stalledSince is since when this router has had a worker while all awaited claims were stalled; 0 if that is not so.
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

func (a lockedAddress) keepsOrder() bool { return a.WorkQueue && (a.SingleActive || a.Groups) }

// claims returns the state of the address, or nil if it has none.
func (a lockedAddress) claims() *claims {
	if a.workers == nil {
		return nil
	}
	return a.workers.succession.claims
}

func (a lockedAddress) ensureClaims() *claims {
	s := &a.ensureWorkers().succession
	if s.claims == nil {
		s.claims = &claims{line: queue{flags: queueLine}}
	}
	return s.claims
}

// isLine reports whether q is the line of c, which may be nil.
func (c *claims) isLine(q *queue) bool { return c != nil && q == &c.line }

// isBacklog reports whether d belongs to this router's backlog.
func (a lockedAddress) isBacklog(d *links.Delivery) bool {
	return isTakenOver(d) || (a.hooks().Active.isStopping() && d.Job().IsOwn())
}

// isTakenOver reports whether a stopping router has left the job d to this one.
func isTakenOver(d *links.Delivery) bool { return d.Job().IsHandedOver() || d.Job().IsInherited() }

// claimedGroups returns the groups that the unbound messages of d belong to.
func (a lockedAddress) claimedGroups(d *links.Delivery) (groups precedence.Groups) {
	if a.SingleActive {
		return precedence.All
	}
	for nth := range d.Left() {
		groups |= precedence.GroupOf(d.Job().GroupID(nth))
	}
	return groups
}

// claimJob adds d, which this router takes over from a stopping one, to the backlog. The backlog is then as old as the
// sender's. The claim covers all groups until the next sweep.
func (a lockedAddress) claimJob(d *links.Delivery) {
	register := a.register()
	if !a.keepsOrder() || register == nil || a.hooks().Beyond != nil {
		return
	}
	c := a.ensureClaims()
	c.movedAt = now(nil)
	claim := precedence.Claim{Groups: precedence.All, Rank: c.movedAt}
	for _, earlier := range []precedence.Claim{c.own, register.Of(a.Key, d.From().Conn().Remote().ContainerID)} {
		if earlier.Groups != 0 {
			claim.Rank = min(claim.Rank, earlier.Rank)
		}
	}
	a.setClaim(c, claim)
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

// withdrawClaim ends the claim of an address that is about to lose its state.
func (a lockedAddress) withdrawClaim() {
	if c := a.claims(); c != nil {
		a.setClaim(c, precedence.Claim{})
	}
}

// claimOwnJobs is called when the router begins to stop. The jobs in the line may now be handed over, so they have to be in order.
func (a lockedAddress) claimOwnJobs() {
	a.sweepClaims(now(nil))
	if c := a.claims(); c != nil {
		a.sortIntoLine(c, false, nil)
		a.rematch(nil)
	}
}

// reviewOwnClaim brings the claim up to date with the backlog.
func (a lockedAddress) reviewOwnClaim(now int64) {
	stops := a.hooks().Active.isStopping()
	c := a.claims()
	if stops && a.keepsOrder() && a.hooks().Beyond == nil && a.register() != nil && a.hasUnfinished() {
		c = a.ensureClaims()
	} else if c == nil || c.own.Groups == 0 {
		return
	}
	claim := precedence.Claim{Rank: c.own.Rank, Stopping: stops}
	if c.own.Groups == 0 {
		claim.Rank, c.movedAt = now, now
	}
	if a.keepsOrder() {
		claim.Groups, claim.Stalled = a.surveyBacklog(c, now)
	}
	a.setClaim(c, claim)
}

// surveyBacklog returns the groups that have unfinished jobs in the backlog, and whether their claim is stalled.
func (a lockedAddress) surveyBacklog(c *claims, now int64) (groups precedence.Groups, stalled bool) {
	hasWorker := false
	for q := range a.queues {
		for d := range q.deliveries {
			if !a.isBacklog(d) || q.round == links.RoundFinal {
				continue
			}
			groups |= a.claimedGroups(d)
			hasWorker = hasWorker || q.isLine() || !a.dests.nowhere(q)
			if groups == precedence.All || (q.isLine() && !c.isLine(q)) {
				break
			}
		}
	}
	if a.SingleActive {
		if groups != 0 {
			c.movedAt = now
			return groups, !hasWorker || len(a.dests.list) == 0
		}
		// The last jobs are on their way to the worker, and may come back.
		if now-c.movedAt < maxSuccession && slices.ContainsFunc(a.dests.list, func(dest *Destination) bool { return !dest.Cleared() }) {
			return precedence.All, false
		}
		return 0, false
	}
	if len(a.dests.list) == 0 || c.awaitedByBacklog != 0 {
		c.movedAt = now
	}
	groups |= a.groups.withBacklogOut(a.hooks().Active.isStopping())
	return groups, len(a.dests.list) == 0 || now-c.movedAt >= maxClaimStall
}

// followClaims applies the claims of other routers. It moves jobs into the line or out of it, and reports whether it may have done so.
// It is called before any job is given a destination.
func (a lockedAddress) followClaims(by *transport.Conn) (changed bool) {
	c := a.claims()
	if c == nil && (!a.keepsOrder() || a.register().IsEmpty()) {
		return false
	}
	awaited, byBacklog := a.awaitedGroups(now(by))
	c = a.claims()
	if c == nil || (awaited == c.awaited && byBacklog == c.awaitedByBacklog) {
		return false
	}
	grows := awaited&^c.awaited != 0 || byBacklog&^c.awaitedByBacklog != 0
	c.awaited, c.awaitedByBacklog = awaited, byBacklog
	a.sortIntoLine(c, grows, by)
	return true
}

// sortIntoLine puts the jobs of the line in order, and lets those go that need not wait. If fromQueues is set, it also takes the jobs
// that have to wait out of the other queues.
func (a lockedAddress) sortIntoLine(c *claims, fromQueues bool, by *transport.Conn) {
	var jobs []*links.Delivery
	for q := range a.queues {
		if !c.isLine(q) && (!fromQueues || q.round == links.RoundFinal) {
			continue
		}
		q.entries.Remove(func(e *entry) bool {
			if !c.isLine(q) && !a.awaitsClaim(e.d) {
				return false
			}
			a.waits.left(q, e, a.remote)
			eachMessage(a.asJob(*e, by).d, by, func(d *links.Delivery) { jobs = append(jobs, d) })
			return true
		})
	}
	sort.SliceStable(jobs, func(i, j int) bool { return goesFirst(jobs[i], jobs[j]) })
	for _, d := range jobs {
		if a.awaitsClaim(d) {
			a.queueBehindClaim(d, by)
		} else if !a.Groups || !a.lineUp(d, by) {
			a.wait(a.queueOf(d), newEntry(d), by)
		}
	}
}

// goesFirst orders the jobs that were taken over before the others, and each kind by arrival.
func goesFirst(d, other *links.Delivery) bool {
	if isTakenOver(d) != isTakenOver(other) {
		return isTakenOver(d)
	}
	return d.Before(other)
}

// awaitedGroups returns the groups whose later jobs have to wait now, and those whose jobs of the backlog have to. A router that has a
// worker gives up the wait for stalled claims after maxSuccession, because their jobs may never reach that worker. That does not
// apply while the router stops, since it then hides its workers from the other routers.
func (a lockedAddress) awaitedGroups(now int64) (later, backlog precedence.Groups) {
	c := a.claims()
	if !a.keepsOrder() || a.register() == nil || (c != nil && c.waived) {
		return 0, 0
	}
	own := precedence.Claim{Rank: now}
	if c != nil && c.own.Groups != 0 {
		own = c.own
	}
	own.Stopping = a.hooks().Active.isStopping()
	sum, backlog := a.register().Awaited(a.Key, own)
	if c == nil && sum.Groups == 0 {
		return 0, 0
	}
	c = a.ensureClaims()
	switch {
	case !sum.Stalled || len(a.dests.list) == 0 || own.Stopping:
		c.stalledSince = 0
	case c.stalledSince == 0:
		c.stalledSince = now
	case now-c.stalledSince >= maxSuccession:
		return 0, 0
	}
	if own.Stopping {
		return backlog, backlog
	}
	return sum.Groups, backlog
}

// awaitsClaim reports whether some unbound message of d has to wait for the backlog of another router.
func (a lockedAddress) awaitsClaim(d *links.Delivery) bool {
	c := a.claims()
	job := d.Job()
	switch {
	case c == nil || c.awaited == 0:
		return false
	case !job.IsOwn() && !a.answersFor(d), job.IsInherited(), d.Ordered: // the job has had its turn
		return false
	case job.IsHandedOver():
		return c.awaitedByBacklog&a.claimedGroups(d) != 0
	}
	return c.awaited&a.claimedGroups(d) != 0
}

// queueBehindClaim puts a single job that is in no queue into the line.
func (a lockedAddress) queueBehindClaim(d *links.Delivery, by *transport.Conn) {
	d.Job().EndTurn(by)
	a.wait(&a.claims().line, newEntry(d), by)
}

// sweepClaims is the periodic work of an address for its own claim and those of other routers. The caller then matches the queues.
func (a lockedAddress) sweepClaims(now int64) {
	a.reviewOwnClaim(now)
	a.followClaims(nil)
	if c := a.claims(); c != nil && c.own.Groups == 0 && c.awaited == 0 && c.stalledSince == 0 && !c.waived {
		a.workers.succession.claims = nil
	}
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
	if state := a.claims(); state != nil && !state.waived {
		state.waived = true
		a.rematch(nil)
	}
}
