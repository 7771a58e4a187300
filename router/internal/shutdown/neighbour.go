package shutdown

import (
	"cmp"
	"math"
	"slices"
	"time"

	"sluice/links"
)

// Jobs that have been sent cannot be moved to another line without repeating them. So a router with several neighbours gives each
// a window, as in the slow start of TCP, which keeps a slow line from getting more jobs than it can carry in the remaining time.

const (
	// firstWindow takes two seconds on a slow line.
	firstWindow = 2 * slowLine
	// windowGrowth multiplies the bytes that a neighbour has answered in the course of one offer.
	windowGrowth = 4
	// promptAnswer is the time, besides the round trip, within which an answer says too little about the rate of the line.
	promptAnswer = 250 * time.Millisecond
	// slowTime is how long a line must stay slow to prove that it is more than a retransmission or a pause of the neighbour.
	slowTime = 750 * time.Millisecond
	// maxUnanswered is the number of offered jobs at which further offers to a neighbour wait. These jobs share the send queue of one
	// link, which is kept sorted under the connection's lock.
	maxUnanswered = 16 * maxBatch
)

// A neighbour is a connected interior router that takes jobs over.
type neighbour struct {
	way      *links.Way
	offered  int64   // bytes, of all queues
	answered int64   // the part of offered that has been taken or has come back
	window   int64   // limits the unanswered bytes
	rate     float64 // bytes per second; 0 while the answers are prompt

	unanswered int       // offered jobs, of all queues
	activeAt   time.Time // when it last made progress with them, or got the first of them

	// As of the latest poll.
	limit      int64     // for the unanswered bytes
	spare      int64     // the bytes that its line can carry in time, besides the unanswered ones
	slowSince  time.Time // since when that is less than the unfinished jobs; zero if it is not
	provedSlow bool      // that has lasted for slowTime
}

// updateNeighbours returns the neighbours behind ways. The known ones keep their order, so that a queue stays with its neighbour.
// New ones follow, the nearest first.
func updateNeighbours(known []*neighbour, ways []*links.Way) []*neighbour {
	ways = slices.DeleteFunc(slices.Clone(ways), func(w *links.Way) bool { return w.NewHeir(0) == nil })
	known = slices.DeleteFunc(known, func(n *neighbour) bool { return !slices.Contains(ways, n.way) })
	slices.SortStableFunc(ways, func(a, b *links.Way) int { return cmp.Compare(a.Conn.RTT(), b.Conn.RTT()) })
	for _, w := range ways {
		if !slices.ContainsFunc(known, func(n *neighbour) bool { return n.way == w }) {
			known = append(known, &neighbour{way: w, window: firstWindow})
		}
	}
	return known
}

// room returns how many more bytes the neighbour may be offered.
func (n *neighbour) room() int64 { return n.limit - (n.offered - n.answered) }

// noteOffer counts the jobs of a new offer.
func (n *neighbour) noteOffer(jobs int, now time.Time) {
	if n.unanswered == 0 {
		n.activeAt = now
	}
	n.unanswered += jobs
}

// noteAnswers records progress, in which so many offered jobs have been taken or have come back.
func (n *neighbour) noteAnswers(jobs int, now time.Time) {
	n.unanswered -= jobs
	n.activeAt = now
}

// isBusy reports whether the neighbour is working on enough jobs. A silent neighbour is not busy, because a queue learns of the
// silence only from an offer of its own.
func (n *neighbour) isBusy() bool {
	return n.unanswered >= maxUnanswered && time.Since(n.activeAt) < slowTime
}

// measure notes how long an offer has taken so far, beyond the round trip, and how many bytes of all queues have been answered in
// that time.
func (n *neighbour) measure(bytes int64, took time.Duration, answered bool) {
	if answered {
		n.window = max(n.window, windowGrowth*bytes)
	}
	rate := float64(bytes) / max(took, promptAnswer).Seconds()
	switch {
	case took > promptAnswer:
		n.rate = rate
	case n.rate > 0:
		n.rate = max(n.rate, rate)
	}
}

// planLines limits the offers to each neighbour, given the size of all unfinished jobs. It reports whether all lines have proved too
// slow for them.
func (r *rescue) planLines(bytes int64, now time.Time) (congested bool) {
	if len(r.neighbours) == 0 {
		return false
	}
	left := max(r.times.withdraw.Sub(now), r.times.handOver.Sub(now)/2)
	congested = true
	for _, n := range r.neighbours {
		n.plan(bytes, now, left, r.times.scaled(slowTime))
		congested = congested && n.provedSlow
	}
	// A window keeps jobs for a better line. The only line has no better one, and at the end neither has the fastest.
	if len(r.neighbours) == 1 || r.stage == final {
		slices.MaxFunc(r.neighbours, byRate).limit = math.MaxInt64
	}
	return congested
}

// plan updates the neighbour's limit and its state, given the bytes that no neighbour has been offered yet and the time that is left.
// A line gets only as much as it carries in half of that time, because its rate may fall.
func (n *neighbour) plan(bytes int64, now time.Time, left, slowTime time.Duration) {
	n.limit = n.window
	n.spare = math.MaxInt64
	if n.rate > 0 {
		capacity := int64(n.rate * left.Seconds())
		n.limit = max(min(n.window, capacity/2), 1)
		n.spare = capacity - (n.offered - n.answered)
	}
	switch {
	case n.spare >= bytes:
		n.slowSince = time.Time{}
	case !n.isSlow():
		n.slowSince = now
	}
	n.provedSlow = n.isSlow() && now.Sub(n.slowSince) >= slowTime
}

// isSlow reports whether the neighbour's line alone cannot carry the unfinished jobs in time.
func (n *neighbour) isSlow() bool { return !n.slowSince.IsZero() }

// byRate orders neighbours by the rate of their lines. One whose answers are prompt is the fastest.
func byRate(a, b *neighbour) int {
	return cmp.Compare(cmp.Or(a.rate, math.Inf(1)), cmp.Or(b.rate, math.Inf(1)))
}
