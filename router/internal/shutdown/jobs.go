package shutdown

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/live"
	"sluice/router/forward"
)

// This file finds the situation of each work queue, and carries out the fate that decide returns for it.

const (
	// Another router grants credit only for messages that already wait. A reader there gets batches instead, each
	// batchGrowth times as large as all earlier ones together.
	batchGrowth = 3
	// slowLine is the rate, in bytes per second, that any line to a neighbour is taken to have.
	slowLine = 32 << 10
	// Each poll visits every queue. So polls that only wait are pausePerQueue apart for each queue, up to maxPause.
	pausePerQueue = 25 * time.Microsecond
	maxPause      = settling / 2
)

// A rescue is the state of saving jobs.
type rescue struct {
	state  *live.State
	times  timetable
	edge   bool
	stage  stage
	queues map[links.Address]*queue
	pause  time.Duration // for which the jobs need no further step

	neighbours  []*neighbour
	connectedAt time.Time // since when some interior router has been connected
	askedAt     time.Time // when leaveJobs last repeated its requests

	// A job that moves between a queue and a link, or between two addresses, is counted nowhere for a moment. So these times
	// are valid for the settling time.
	jobsSeen time.Time            // when a queue last had unfinished jobs
	needed   map[string]time.Time // by key, when a dead-letter address was last found to have such a queue
}

func newRescue(state *live.State, times timetable, edge bool) *rescue {
	return &rescue{state: state, times: times, edge: edge, queues: make(map[links.Address]*queue), needed: make(map[string]time.Time)}
}

// setNeighbours notes the ways to the connected interior routers.
func (r *rescue) setNeighbours(ways []*links.Way) {
	if len(ways) == 0 {
		r.connectedAt = time.Time{}
	} else if r.connectedAt.IsZero() {
		r.connectedAt = time.Now()
	}
	r.neighbours = updateNeighbours(r.neighbours, ways)
}

// step carries out the fate of each queue, and reports whether there are unfinished jobs. The argument alone says that no other
// router is connected.
func (r *rescue) step(alone bool) (hasJobs bool) {
	now := time.Now()
	r.stage = max(r.stage, r.times.stageAt(now))
	r.reviewOffers(now)
	plans := make([]plan, 0, len(r.queues))
	var bytes int64
	r.state.Shared.Table.Active(func(a *forward.Address) {
		if q, s := r.observe(a, now); q != nil {
			plans = append(plans, plan{queue: q, situation: s})
			bytes += q.bytes
		}
	})
	congested := r.planLines(bytes, now)
	overtaken := make(map[*queue]bool)
	for i := range plans {
		p := &plans[i]
		p.situation.alone = alone
		p.situation.congested = congested
		p.situation.small = float64(bytes) <= slowLine*r.times.handOver.Sub(now).Seconds()
		r.prepare(p, now)
		if p.offers && p.queue.offerOvertakesHeld(p.situation) {
			overtaken[p.queue] = true
		}
	}
	if len(overtaken) > 0 { // for all queues together, because this visits every link
		r.requeue(func(_ *links.Sender, q *queue, heir *links.Hop) bool { return heir == nil && overtaken[q] }, keepsNone)
	}
	// The queues take turns at a busy neighbour.
	slices.SortStableFunc(plans, func(a, b plan) int { return cmp.Compare(a.queue.offers.made, b.queue.offers.made) })
	fates := make(map[*queue]fate)
	leave := make(map[*queue]bool)
	takesBack, recalls := false, false
	for _, p := range plans {
		q, s := p.queue, p.situation
		f := r.carryOut(p, now)
		if f.takeBack != none || f.recall {
			fates[q] = f
		}
		if s.ordered && !s.grouped && f.offer == all && !f.recall && r.stage != final {
			leave[q] = true // now, so that the jobs at other routers stay ahead of those that are handed over
		}
		takesBack = takesBack || f.takeBack != none
		recalls = recalls || f.recall
	}
	r.pause = r.pauseAfter(plans)
	if len(leave) > 0 {
		r.leaveJobs(func(q *queue) bool { return leave[q] })
	}
	if takesBack {
		isSelected := func(_ *links.Sender, q *queue, heir *links.Hop) bool { return heir == nil && fates[q].takeBack != none }
		r.requeue(isSelected, func(q *queue, worker *links.Outlet) int {
			if fates[q].takeBack == excess {
				return q.keptBy(worker)
			}
			return 0
		})
	}
	if recalls {
		eachSender(r.state, func(s *links.Sender) {
			s.RecallJobs(func(a links.Address) bool { return fates[r.queues[a]].recall }, func(a links.Address) { r.queues[a].setAside++ })
		})
	}
	return now.Sub(r.jobsSeen) < settling
}

// pauseAfter returns for how long the jobs need no step after these plans. That is 0 while a backlog leaves in batches, one each
// step.
func (r *rescue) pauseAfter(plans []plan) time.Duration {
	hasRoom := slices.ContainsFunc(r.neighbours, func(n *neighbour) bool { return !n.isBusy() })
	for _, p := range plans {
		if p.queue.queued > 0 && (p.fate.setAside != none || (p.offers && hasRoom)) {
			return 0
		}
	}
	return min(time.Duration(len(plans))*pausePerQueue, maxPause)
}

// observe returns the queue and the situation of an address, apart from the fields that concern all queues. The queue is nil if the
// address has no unfinished jobs.
func (r *rescue) observe(a *forward.Address, now time.Time) (*queue, situation) {
	jobs := a.Control().UnfinishedJobs()
	if !jobs.Any {
		return nil, situation{}
	}
	r.jobsSeen = now
	q := r.queues[a]
	if q == nil {
		q = &queue{address: a, deliveredAt: now}
		r.queues[a] = q
	}
	if q.count(jobs.Queued, jobs.Held) {
		q.fallsFrom = now.Add(min(r.times.scaled(searchTime), r.times.drain.Sub(now)/4))
	}
	q.bytes = jobs.QueuedBytes + jobs.HeldBytes
	q.offerable = jobs.CanHandOver
	reader := r.findReaders(q, now)
	end := r.times.drain
	if reader {
		end = r.times.recall()
	}
	q.allowed = q.schedule(now, end)
	rule := a.Control().Treatment()
	return q, situation{
		stage:        r.stage,
		edge:         r.edge,
		neighbour:    len(r.neighbours) > 0,
		refused:      q.offers.failed(len(r.neighbours)) || (q.queued > 0 && !q.offerable && !q.offers.isPending()),
		searched:     !r.connectedAt.IsZero() && now.Sub(r.connectedAt) >= r.times.scaled(searchTime),
		ownWorker:    jobs.OwnWorker,
		farWorker:    jobs.FarWorker,
		reader:       reader,
		behind:       q.isBehind(),
		overdue:      q.queued+q.held > q.schedule(now.Add(-r.times.scaled(recallTime)), end).of(q.peak),
		nearlyOnTime: q.queued+q.held <= ((1 + 3*q.allowed) / 4).of(q.peak),
		progress:     q.queued+q.held+q.setAside+q.offers.gone() < q.peak,
		leaving:      q.isLeaving(),
		ordered:      rule.IsSerial() || rule.Groups,
		grouped:      rule.Groups,
		outranked:    jobs.Outranked,
		nearest:      rule.Distribution == forward.Closest,
		deadLetters:  jobs.DeadLetter,
	}
}

// reviewOffers collects the answers to the pending offers. It takes the jobs back from a silent neighbour if there is another.
func (r *rescue) reviewOffers(now time.Time) {
	patience := r.times.scaled(stallTime)
	switch r.stage {
	case recalling:
		patience = r.times.scaled(recallTime) / 3
	case final:
		patience = r.times.finalPatience()
	}
	stalled := make(map[*links.Hop]bool)
	for _, q := range r.queues {
		o := &q.offers
		o.review(now, r.neighbours, patience)
		for _, p := range o.pending {
			if p.stalled {
				stalled[p.heir] = true
			}
		}
	}
	if len(stalled) > 0 && len(r.neighbours) > 1 {
		r.requeue(func(_ *links.Sender, _ *queue, heir *links.Hop) bool { return stalled[heir] }, keepsNone)
	}
}

// findReaders updates the demand for the queue's dead letters, and reports whether they have a reader.
func (r *rescue) findReaders(q *queue, now time.Time) (found bool) {
	q.demand = 0
	for _, to := range q.address.Control().DeadLetterAddresses() {
		r.needed[to.Key] = now
		found = found || to.Gate() != links.GateClosed
		q.demand += to.Control().Demand(max(batchGrowth*q.setAside, 1))
	}
	return found
}

// A plan is the decision on one queue in the current poll.
type plan struct {
	queue     *queue
	situation situation
	fate      fate
	offers    bool // the next offer is due
}

// prepare decides the fate of a queue, and applies the part of it that precedes an offer.
func (r *rescue) prepare(p *plan, now time.Time) {
	q, s := p.queue, p.situation
	f := decide(s)
	c := q.address.Control()
	o := &q.offers
	pauses := q.pausesDelivery(s, f)
	c.PauseDelivery(pauses)
	if !s.neighbour || s.refused {
		c.WaivePrecedence()
	}
	if !pauses {
		q.deliveredAt = now
	}
	switch f.setAside {
	case all:
		q.setAside += c.SetJobsAside(maxBatch)
	case excess:
		n := max(q.queued-q.keptQueued(), 0)
		// Once the workers have fallen behind, an ordered queue must not go on behind a gap. And jobs that slow workers prefetch
		// just before the recall would run twice. The jobs that were taken back from a hung worker do not make the others slow.
		recallIsNear := q.prefetched > 0 && r.times.recall().Sub(now) < r.times.scaled(prefetchTime)
		if (s.ordered && q.setAside > 0) || (recallIsNear && q.setAside > q.takenBack) {
			n = q.queued
		}
		q.setAside += c.SetJobsAside(min(q.demand, n, maxBatch))
	}
	// The jobs that were delivered last travel on another link, and must arrive first.
	couldOvertake := pauses && s.stage != final && now.Sub(q.deliveredAt) < r.times.scaled(settling)
	p.fate = f
	p.offers = f.offer != none && q.offerable && !now.Before(o.resumeAt) && !couldOvertake
}

// carryOut applies the rest of a plan to the queued jobs. It returns what is left to do for the jobs that workers hold.
func (r *rescue) carryOut(p plan, now time.Time) fate {
	q, f := p.queue, p.fate
	o := &q.offers
	if p.offers {
		r.offer(q, p.situation, f.offer)
	}
	if f.passBacklog != q.passesBacklog {
		q.passesBacklog = f.passBacklog
		q.address.Control().KeepBacklog(!f.passBacklog)
	}
	switch {
	case f.takeBack == excess && (!q.holdsExcess() || (f.offer == none && q.demand == 0)):
		f.takeBack = none
	case f.takeBack == all && q.takenBackAt.IsZero():
		q.takenBackAt = now
	case f.takeBack == all: // some jobs may be at a router that does not inherit them, or in a transaction
		f.recall = !o.isPending() && now.Sub(q.takenBackAt) >= r.times.scaled(recallTime)/2
	}
	q.clearsLine = q.clearsLine || (f.takeBack == excess && f.offer == all)
	f.recall = f.recall && q.demand > 0
	return f
}

// offerOvertakesHeld reports whether the jobs that workers hold have to be taken back before the next offer.
//
// At an ordered queue, the first offer overtakes the held jobs that the router's own worker will not finish, so they are taken back
// first. A large backlog leaves too early for that, because saving it needs both the line and the worker. With message groups, the
// held jobs are always taken back, also from other routers, so that each group leaves whole.
func (q *queue) offerOvertakesHeld(s situation) bool {
	finishesThem := q.held <= 1 && s.progress
	wouldOvertake := s.ordered && q.offers.made == 0 && s.stage >= middle && !finishesThem
	return (s.ownWorker && wouldOvertake) || (s.grouped && q.held > 0)
}

// offer makes the queue's next offer.
func (r *rescue) offer(q *queue, s situation, part share) {
	b := batch{queue: q.address, bytes: q.bytes, ordered: s.ordered, lastChance: s.stage == final}
	if part == excess {
		b.keep = q.keptQueued()
		b.isExcess = true
	}
	q.offers.offer(b, r.neighbours)
	q.offeredAll = part == all
}

// beginFinal stops all deliveries of jobs, and takes back those that workers hold. It returns the connections that have to end
// before their jobs can be handed over.
func (r *rescue) beginFinal() (senders map[*transport.Conn]bool) {
	r.stage = final
	for _, q := range r.queues {
		q.address.Control().PauseDelivery(true)
	}
	r.requeue(func(s *links.Sender, q *queue, heir *links.Hop) bool {
		wasPassedOn := s.Peer().Router && q.passesBacklog && q.offers.refusals > 0 // to a neighbour that would refuse it
		return heir == nil && !wasPassedOn
	}, keepsNone)
	senders = make(map[*transport.Conn]bool)
	for _, q := range r.queues {
		q.offers.refusals = 0
		q.offers.refusedExtra = nil
		q.offers.resumeAt = time.Time{}
		maps.Copy(senders, q.address.Control().WaitingSenders())
	}
	eachSender(r.state, func(s *links.Sender) {
		s.WaitingSenders(func(c *transport.Conn) { senders[c] = true })
	})
	return senders
}

// hasJobsToOffer reports whether jobs that can be handed over are queued, or are offered and unanswered.
func (r *rescue) hasJobsToOffer() bool {
	for _, q := range r.queues {
		jobs := q.address.Control().UnfinishedJobs()
		if q.offers.isPending() || jobs.CanHandOver {
			return true
		}
	}
	return false
}

// needsReader reports whether the address with this key may still get dead letters.
func (r *rescue) needsReader(key string) bool { return time.Since(r.needed[key]) < settling }

// eachSender calls f for each outgoing link, under the lock of its connection.
func eachSender(state *live.State, f func(*links.Sender)) {
	for _, c := range state.All() {
		c.Driver.Do(func(tc *transport.Conn) {
			tc.Sessions(func(session *transport.Session) {
				session.Links(func(l transport.Link) {
					if s, ok := l.(*links.Sender); ok {
						f(s)
					}
				})
			})
		})
	}
}
