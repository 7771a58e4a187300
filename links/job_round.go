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

// This file tracks one retry round of a message at a shared subscription or work queue, both of which offer a failed message
// to their other receivers. It records which workers (receivers) have refused (released or modified) the message, and how
// long the message has waited for the other workers. job_attempts.go decides when a round ends, and the message's next state.
//
// A worker is represented by the egress queue (Outlet) that leads to it, which may also lead to a router with several
// workers. A sweep is the address's periodic check, once a second. A round has no lock, and only the current owner of its
// delivery may use it.

const (
	// firstTimeout is how many sweeps a round waits for workers that have no credit. The timeout doubles with each round
	// that ends in this way, up to maxDoublings times.
	firstTimeout = 3
	maxDoublings = 5

	// maxKeptOutcome bounds the size in bytes of an outcome that is stored with its message, because no memory quota is
	// charged for it.
	maxKeptOutcome = 1 << 10
)

// A round offers a message to each worker once. It begins with the first refusal. All workers that attach after that, the
// newcomers, count as one worker. Otherwise polling consumers, which attach anew for each message, would keep the round
// from ending.
type round struct {
	refusers map[*Outlet]bool        // the outlets that have refused the message and still exist
	workers  uint64                  // sum of the hashes of all workers that have refused it, which identifies the set
	first    uint64                  // hash of the first of these workers
	outlets  uint64                  // sum of the hashes of their outlets; set even if a router does not name its workers
	outcome  messaging.DeliveryState // the outcome of the last refusal
	missed   retry.Missed            // workers that were too busy for their turn; complete only when the round has ended
	began    int64                   // time of the first refusal, by clock.Now
	took     time.Duration           // total duration of the attempts, as attempts.recordReturn measures it
	sweeps   int                     // sweeps for which the round has waited for the next worker

	seen      bool // an application has seen the message, and not only its client library
	newcomers bool // a newcomer has seen and refused the message, which counts for all newcomers
	allHang   bool // all workers hang, as of the last update
	ended     bool
}

// add records a refusal that has come from o, after an attempt that lasted for took. A router reports settle.SomeWorkers if
// only some of its workers were offered the message, and the others then count as missed.
func (r *round) add(o *Outlet, refusal *settle.Refusal, took time.Duration) {
	if r.refusers == nil {
		r.refusers, r.began = make(map[*Outlet]bool), clock.Now()
	}
	seen := refusal.History.Deliveries > 0
	r.refusers[o], r.workers, r.took = true, r.workers+refusal.Workers, r.took+took
	r.outlets += maphash.Comparable(workerSeed, o)
	r.seen = r.seen || seen
	if seen || o.since <= r.began { // otherwise newcomers that only prefetch could keep the round open forever
		r.sweeps = 0
	}
	r.first = cmp.Or(r.first, refusal.Workers, refusal.Partial.Refuser)
	if refusal.Workers == settle.SomeWorkers {
		for name := range strings.SplitSeq(refusal.Partial.Missed, " ") { // without names, the name of o stands for all its workers
			r.missed = r.missed.With(workerName(o) + name)
		}
	}
	r.newcomers = r.newcomers || (seen && o.since > r.began)
	r.outcome = settle.Limit(refusal.Outcome, maxKeptOutcome)
}

// workerName returns the fixed-length name of o in a retry.Missed.
func workerName(o *Outlet) string {
	return fmt.Sprintf("%08x", uint32(maphash.Comparable(workerSeed, o)))
}

// skipUntried gives up waiting for the busy workers among outlets, and records them as missed.
func (r *round) skipUntried(outlets iter.Seq[*Outlet]) {
	for o := range outlets {
		if r.awaits(o) {
			r.missed = r.missed.With(workerName(o))
		}
	}
}

// hasTried reports whether o has had its turn in this round.
func (r *round) hasTried(o *Outlet) bool { return r.refusers[o] || (r.newcomers && o.since > r.began) }

// awaits reports whether the round is incomplete without o. A round does not wait for a worker that hangs.
func (r *round) awaits(o *Outlet) bool { return !r.hasTried(o) && !o.flags.has(outletHangs) }

// update forgets the refusers that are no longer among outlets, and reports whether the round waits for any of the
// outlets. If sweep is true, it also counts a sweep.
func (r *round) update(outlets iter.Seq[*Outlet], sweep bool) (untried bool) {
	present := 0
	r.allHang = true
	for o := range outlets {
		r.allHang = r.allHang && o.flags.has(outletHangs)
		untried = untried || r.awaits(o)
		if r.refusers[o] {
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

// overdue reports whether the round has waited long enough for busy workers, where timeouts is the number of earlier rounds
// that have timed out. A job at a work queue waits for at most retry.MaxPause.
func (r *round) overdue(timeouts int, kind jobKind) bool {
	pausedLongest := kind != notJob && time.Duration(r.sweeps)*time.Second >= retry.MaxPause
	return pausedLongest || r.sweeps >= firstTimeout<<min(timeouts, maxDoublings)
}
