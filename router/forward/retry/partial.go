package retry

import (
	"slices"
	"strings"
)

// A round offers a job (a message at a work queue) to each worker (receiver) once, but it does not wait indefinitely for
// workers that are busy. This file combines such partial rounds, so that together they count as one failed round once every
// worker has refused (released or modified) the job in at least one of them. The types are not safe for concurrent use.

// maxMissed bounds the number of names and releasers that are stored with a job. If more workers were missed, the names
// that sort first stand for all of them.
const maxMissed = 16

// Missed is the sorted list of the names of the workers that were too busy for their turn in a round. The name of a worker
// behind another router begins with the name of that router. The router's name alone stands for all workers behind it.
type Missed []string

// With returns m with the name of a worker or router added, keeping at most maxMissed names. It may modify m.
func (m Missed) With(name string) Missed {
	at, found := slices.BinarySearch(m, name)
	if found || at == maxMissed {
		return m
	}
	return slices.Insert(m[:min(len(m), maxMissed-1)], at, name)
}

// intersect returns the workers that are in both m and other. If one list names a router and the other a worker behind it,
// the result has the worker.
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

// PartialRounds combines the rounds that have missed some workers. Workers with long jobs are hardly ever all free during a
// single round.
type PartialRounds struct {
	missed    Missed   // the workers that all of these rounds have missed
	releasers []uint64 // the latest workers that have released the job, and may only have prefetched it
	confirmed bool     // one of the releasers has released the job again, so it had seen the job
}

// Add records a round that has missed some workers, and reports whether the rounds together have reached every worker. The
// refuser identifies a worker that has refused the job in this round, and is 0 if that is unknown. The argument seen says
// that an application has certainly had the job. Otherwise the round counts only once some worker has released the job
// twice.
func (p *PartialRounds) Add(missed Missed, refuser uint64, seen bool) (complete bool) {
	p.confirmed = p.confirmed || (refuser != 0 && slices.Contains(p.releasers, refuser))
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

// IsEmpty reports whether no partial round has been recorded since the last Restart.
func (p *PartialRounds) IsEmpty() bool { return p.missed == nil }

// Lacks reports whether the rounds have yet to reach a worker, or some worker behind a router.
func (p *PartialRounds) Lacks(name string) bool {
	return p.IsEmpty() || p.missed.intersect(Missed{name}) != nil
}

// Equal reports whether the rounds of two jobs have missed the same workers.
func (p *PartialRounds) Equal(other *PartialRounds) bool { return slices.Equal(p.missed, other.missed) }

// Restart forgets the missed workers. It is called when a round, or a series of partial rounds, has reached every worker.
func (p *PartialRounds) Restart() { p.missed = nil }
