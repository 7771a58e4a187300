package links

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"strings"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/links/internal/retry"
	"sluice/links/internal/settle"
)

const (
	// firstTimeout is how many sweeps a round waits for workers that have no credit. Each such wait doubles it.
	firstTimeout = 3
	maxDoublings = 5

	// maxKeptOutcome bounds the bytes of an outcome that wait with its message, since nobody is charged for them.
	maxKeptOutcome = 1 << 10
)

// A round offers a message to each worker once. It begins with the first refusal. All workers that attach after that count
// as one, or polling consumers would keep it from ending.
type round struct {
	refusers map[*Outlet]bool        // that are still there
	workers  uint64                  // identifies all that have refused the message
	first    uint64                  // identifies the first of them
	outlets  uint64                  // identifies their outlets, also where another router does not name its workers
	outcome  messaging.DeliveryState // of the last one
	missed   retry.Missed            // complete only when the round has ended
	began    int64
	took     time.Duration // see attempts.cameBack
	sweeps   int           // that it has waited for the next worker

	seen      bool // by an application, and not only by its library
	newcomers bool // one of them has had its turn
	ended     bool
}

func (r *round) add(o *Outlet, refusal *settle.Refusal, took time.Duration) {
	if r.refusers == nil {
		r.refusers, r.began = make(map[*Outlet]bool), clock.Now()
	}
	seen := refusal.History.Deliveries > 0
	r.refusers[o], r.workers, r.took = true, r.workers+refusal.Workers, r.took+took
	r.outlets += maphash.Comparable(workerSeed, o)
	r.seen = r.seen || seen
	if seen || o.since <= r.began { // newcomers that only prefetch it could keep the round open for ever
		r.sweeps = 0
	}
	r.first = cmp.Or(r.first, refusal.Workers, refusal.Partial.Refuser)
	if refusal.Workers == settle.SomeWorkers {
		for name := range strings.SplitSeq(refusal.Partial.Missed, " ") { // without names, that of o stands for all
			r.missed = r.missed.With(workerName(o) + name)
		}
	}
	r.newcomers = r.newcomers || seen && o.since > r.began
	if r.outcome = refusal.Outcome; len(r.outcome.Raw) > maxKeptOutcome {
		r.outcome = messaging.Modified(refusal.Failed, false, nil)
	}
}

func workerName(o *Outlet) string {
	return fmt.Sprintf("%08x", uint32(maphash.Comparable(workerSeed, o)))
}

// skipUntried ends the wait for busy workers.
func (r *round) skipUntried(outlets iter.Seq[*Outlet]) {
	for o := range outlets {
		if !r.hasTried(o) {
			r.missed = r.missed.With(workerName(o))
		}
	}
}

func (r *round) hasTried(o *Outlet) bool { return r.refusers[o] || r.newcomers && o.since > r.began }

// update forgets the refusers that are not among the outlets, and reports whether any of those is untried.
func (r *round) update(outlets iter.Seq[*Outlet], sweep bool) (untried bool) {
	present := 0
	for o := range outlets {
		if untried = untried || !r.hasTried(o); r.refusers[o] {
			present++
		}
	}
	if all := r.refusers; present < len(all) {
		r.refusers = make(map[*Outlet]bool, present)
		for o := range outlets {
			if all[o] {
				r.refusers[o] = true
			}
		}
	}
	if sweep {
		r.sweeps++
	}
	return untried
}

// overdue reports whether the round has waited long enough for busy workers, after so many others that have.
func (r *round) overdue(timeouts int, kind jobKind) bool {
	pausedLongest := kind != notJob && time.Duration(r.sweeps)*time.Second >= retry.MaxPause
	return pausedLongest || r.sweeps >= firstTimeout<<min(timeouts, maxDoublings)
}
