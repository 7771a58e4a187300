package retry

import (
	"slices"
	"strings"
)

// maxMissed bounds what waits with a job. Of more workers, those with the first names stand for all.
const maxMissed = 16

// Missed names the workers that were too busy for their turn in a round. The name of a worker behind another router begins
// with that of the router, which alone stands for all behind it.
type Missed []string

// With adds a worker or router.
func (m Missed) With(name string) Missed {
	at, found := slices.BinarySearch(m, name)
	if found || at == maxMissed {
		return m
	}
	return slices.Insert(m[:min(len(m), maxMissed-1)], at, name)
}

// intersect returns those that both rounds have missed.
func (m Missed) intersect(other Missed) (both Missed) {
	for _, a := range m {
		for _, b := range other {
			if strings.HasPrefix(a, b) || strings.HasPrefix(b, a) {
				both = both.With(max(a, b))
			}
		}
	}
	return both
}

// PartialRounds adds up the rounds that have missed workers. Workers with long jobs are hardly ever all free during one.
type PartialRounds struct {
	missed    Missed   // by all of these rounds
	releasers []uint64 // the latest that may only have prefetched the job
	confirmed bool     // one of those has released it again, so it had seen it
}

// Add reports whether the rounds have together reached every worker. Refuser identifies one that has refused the job in this
// round, and is 0 if that is unknown. Seen says that an application has certainly had the job.
func (p *PartialRounds) Add(missed Missed, refuser uint64, seen bool) (complete bool) {
	p.confirmed = p.confirmed || refuser != 0 && slices.Contains(p.releasers, refuser)
	switch {
	case !seen && !p.confirmed:
		p.releasers = slices.Insert(p.releasers[:min(len(p.releasers), maxMissed-1)], 0, refuser)
		return false
	case p.missed == nil:
		p.missed = missed
	default:
		p.missed = p.missed.intersect(missed)
	}
	return p.missed == nil
}

// Restart follows a complete round.
func (p *PartialRounds) Restart() { p.missed = nil }
