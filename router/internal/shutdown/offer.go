package shutdown

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/forward"
)

// A queue hands its jobs over in batches. It stays with a neighbour that takes them, which
// keeps them in order. If that neighbour's line is too slow, the next neighbour gets batches too. After a refusal the queue turns
// to the next neighbour. When all have refused, it pauses and offers only a few jobs.

const (
	// maxBatch and maxBatchBytes bound an offer, which delays other messages on its connection. maxBatch also bounds the jobs
	// that one poll sets aside.
	maxBatch      = 2048
	maxBatchBytes = 4 << 20
	probeJobs     = 16
	// maxOverlap is how many offers of an excess may be unanswered at one neighbour. With a single one, a line would be idle for
	// a round trip after each of these small offers.
	maxOverlap = 3
	// refusalPause follows a round in which all neighbours have refused.
	refusalPause = 100 * time.Millisecond
	// patientRoundTrips are added to the time for which a neighbour may be silent.
	patientRoundTrips = 2
)

// An offer is a batch of jobs that a neighbour has not answered completely.
type offer struct {
	to    *neighbour
	heir  *links.Hop
	extra bool // it relieves a slow neighbour, so its refusal does not end a turn
	turn  int  // in which it was made

	sent           int
	jobBytes       int64 // on average
	answeredBefore int64 // the neighbour's count when the offer was made

	ended      int
	written    int64 // bytes
	madeAt     time.Time
	progressAt time.Time
	stalled    bool // the neighbour has been silent for too long
}

// offers is the state of one queue's handover.
type offers struct {
	pending []*offer

	made     int        // numbers the offers
	turn     int        // numbers the turns
	to       *neighbour // whose turn it is; nil before the first offer
	refusals int        // consecutive offers that were not taken whole
	// refusedExtra lists the neighbours that have refused to relieve a slow one.
	refusedExtra []*neighbour
	resumeAt     time.Time

	taken int // jobs, in all answered offers
}

// review ends the pending offers that have been answered. An offer is stalled if its neighbour has been silent for patience.
func (o *offers) review(now time.Time, neighbours []*neighbour, patience time.Duration) {
	o.pending = slices.DeleteFunc(o.pending, func(p *offer) bool {
		taken, answered := p.poll(now, patience)
		if answered {
			o.taken += taken
			o.turnAfter(p, taken == p.sent, now, neighbours)
		}
		return answered
	})
}

// poll returns how many jobs of the offer have been taken, and whether all are answered.
func (p *offer) poll(now time.Time, patience time.Duration) (taken int, answered bool) {
	taken, ended := p.heir.Handover()
	written := p.heir.HandoverBytes() // a large job may take long
	if ended > p.ended || written > p.written {
		p.to.answered += int64(ended-p.ended) * p.jobBytes
		p.to.noteAnswers(ended-p.ended, now)
		p.ended = ended
		p.written = written
		p.progressAt = now
	}
	rtt := time.Duration(p.heir.RTT())
	answered = ended >= p.sent
	p.stalled = now.Sub(p.progressAt) >= patience+patientRoundTrips*rtt
	bytes := max(p.to.answered-p.answeredBefore, p.jobBytes) // the first job may be about to arrive
	p.to.measure(bytes, now.Sub(p.madeAt)-rtt, answered)
	return taken, answered
}

// turnAfter chooses the neighbour and the time for the offer that follows p.
func (o *offers) turnAfter(p *offer, takenWhole bool, now time.Time, neighbours []*neighbour) {
	switch {
	case takenWhole:
		o.refusals = 0
	case p.extra:
		o.refusedExtra = append(o.refusedExtra, p.to)
	case p.turn == o.turn: // overlapping offers count as one refusal
		o.turn++
		o.refusals++
		if len(neighbours) > 0 {
			o.to = neighbours[(slices.Index(neighbours, p.to)+1)%len(neighbours)]
		}
		if o.refusals%max(len(neighbours), 1) == 0 {
			o.resumeAt = now.Add(max(refusalPause, now.Sub(p.madeAt))) // large jobs must leave the line to the workers too
		}
	}
}

// abandon counts the jobs that have been taken of the pending offers, at the end of the shutdown.
func (o *offers) abandon() {
	for _, p := range o.pending {
		taken, _ := p.heir.Handover()
		o.taken += taken
	}
	o.pending = nil
}

func (o *offers) isPending() bool { return len(o.pending) > 0 }

// failed reports whether all neighbours have refused the latest offers, or the only one is silent.
func (o *offers) failed(neighbours int) bool {
	isStalled := func(p *offer) bool { return p.stalled }
	return o.refusals >= max(neighbours, 1) || (neighbours <= 1 && slices.ContainsFunc(o.pending, isStalled))
}

// gone returns the number of jobs that have been taken over, or are being offered.
func (o *offers) gone() int {
	n := o.taken
	for _, p := range o.pending {
		n += p.sent
	}
	return n
}

// A batch describes the jobs that a queue can offer.
type batch struct {
	lastChance bool // the shutdown is in its final stage

	queue    *forward.Address
	keep     int // the first so many jobs stay in the queue
	isExcess bool
	bytes    int64 // of the queue's unfinished jobs
	ordered  bool
}

// needsRelief reports whether the queue should use the next neighbour besides n. That reorders its jobs, so an ordered queue does
// it only where it would otherwise lose them.
func (b batch) needsRelief(n *neighbour) bool {
	if b.ordered {
		return n.provedSlow && n.spare < b.bytes
	}
	return n.isSlow()
}

// offer sends the next batch to the neighbour whose turn it is, and further batches to the following neighbours for as long as
// their predecessors are slow.
func (o *offers) offer(b batch, neighbours []*neighbour) {
	extra := false
	first := max(slices.Index(neighbours, o.to), 0)
	for i := range neighbours {
		n := neighbours[(first+i)%len(neighbours)]
		if extra && slices.Contains(o.refusedExtra, n) {
			continue
		}
		unanswered, isSpaced := o.pendingAt(n)
		overlaps := b.isExcess && o.refusals == 0 && unanswered < maxOverlap && isSpaced
		isFree := n.room() > 0 && (b.lastChance || !n.isBusy()) && (unanswered == 0 || overlaps)
		if isFree && !o.send(b, n, extra, o.refusals >= len(neighbours)) {
			continue
		}
		if !extra {
			o.to = n
		}
		if !b.needsRelief(n) {
			return
		}
		extra = true
	}
}

// pendingAt counts the unanswered offers to n, and reports whether the latest is at least half a round trip old.
func (o *offers) pendingAt(n *neighbour) (count int, isSpaced bool) {
	for _, p := range o.pending {
		if p.to == n {
			count++
			isSpaced = time.Since(p.madeAt) >= time.Duration(p.heir.RTT())/2
		}
	}
	return count, isSpaced
}

// send makes an offer to n. It reports false if the connection has ended, or the queue has no job to offer.
func (o *offers) send(b batch, n *neighbour, extra, probes bool) bool {
	heir := n.way.NewHeir(o.made)
	if heir == nil {
		return false
	}
	maxJobs := maxBatch
	if probes {
		maxJobs = probeJobs
	}
	sent, bytes := b.queue.Control().OfferJobs(heir, b.keep, maxJobs, min(maxBatchBytes, n.room()), b.lastChance)
	if sent == 0 {
		return false
	}
	now := time.Now()
	jobBytes := max(bytes/int64(sent), 1)
	o.pending = append(o.pending, &offer{
		to: n, heir: heir, extra: extra, turn: o.turn,
		sent: sent, jobBytes: jobBytes, answeredBefore: n.answered, madeAt: now, progressAt: now,
	})
	o.made++
	n.noteOffer(sent, now)
	n.offered += int64(sent) * jobBytes
	return true
}
