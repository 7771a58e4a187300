package shutdown

import (
	"math"
	"time"

	"sluice/links"
	"sluice/router/forward"
)

// spareHeldJobs is how many jobs a worker keeps in addition when its excess is taken back: the job in progress, and the next.
const spareHeldJobs = 2

// A queue is the state of saving the jobs of one address.
type queue struct {
	address *forward.Address
	offers  offers

	// The schedule falls from the largest number of unfinished jobs so far, and from its parts.
	peak       int
	peakQueued int
	peakHeld   map[*links.Outlet]int // by worker
	fallsFrom  time.Time
	startPeak  int // the peak when fallsFrom was set

	deliveredAt time.Time // when delivery to the workers was last allowed
	takenBackAt time.Time // when the workers were first made to give up all their jobs

	setAside      int  // jobs, including recalled ones
	takenBack     int  // jobs that were returned to the queue
	recalled      int  // those of them that were at another router, which may still deliver them
	left          int  // jobs that another router was asked to inherit
	offeredAll    bool // the latest offer was part of handing over the whole backlog
	clearsLine    bool // the excess was taken back in order to hand over the whole backlog
	passesBacklog bool

	// As of the latest poll.
	queued     int
	held       int                   // jobs that the workers have not settled
	prefetched int                   // held, without the job that each worker has in progress
	workers    map[*links.Outlet]int // with their parts of held
	offerable  bool                  // a neighbour could take some of the queued jobs
	bytes      int64                 // about the size of all unfinished jobs
	demand     int                   // how many dead letters the readers would take
	allowed    fraction              // of the peaks, by the schedule
}

// A fraction is a number from 0 to 1.
type fraction float64

// of returns the fraction of n, rounded up.
func (f fraction) of(n int) int { return int(math.Ceil(float64(f) * float64(n))) }

// count notes the queued jobs and those that each worker holds. It reports whether their sum has grown so much that the schedule
// begins anew. Single late jobs must not postpone it again and again.
func (q *queue) count(queued int, workers map[*links.Outlet]int) (restarts bool) {
	q.queued = queued
	q.workers = workers
	q.held = 0
	q.prefetched = 0
	for _, n := range workers {
		q.held += n
		q.prefetched += max(n-1, 0)
	}
	if q.queued+q.held <= q.peak {
		return false
	}
	q.peak = q.queued + q.held
	q.peakQueued = queued
	q.peakHeld = workers
	if q.peak <= q.startPeak+q.startPeak/4 {
		return false
	}
	q.startPeak = q.peak
	return true
}

// schedule returns the part of the peak that may be unfinished now, if nothing may be at the time end. That part falls in a
// straight line. So workers that finish in time keep all jobs, and otherwise the excess leaves at an even rate, which is the
// lowest that saves it. Neither the pace of the workers nor the rate of the line has to be known.
func (q *queue) schedule(now, end time.Time) fraction {
	switch {
	case !now.Before(end):
		return 0
	case !now.After(q.fallsFrom):
		return 1
	}
	return fraction(end.Sub(now).Seconds() / end.Sub(q.fallsFrom).Seconds())
}

// isBehind reports whether more jobs are unfinished than the schedule allows.
func (q *queue) isBehind() bool { return q.queued+q.prefetched > q.allowed.of(q.peak) }

// isLeaving reports whether the whole backlog has begun to leave. That includes the time between taking jobs off the line to another
// router and offering them. The queue may be on schedule again by then, but the line would be idle while it waited.
func (q *queue) isLeaving() bool {
	if q.offers.made == 0 {
		return q.clearsLine && q.recalled > 0
	}
	return q.offeredAll && q.offers.gone() > 0
}

// keptQueued returns how many jobs stay queued when the excess leaves. With several workers, the queued jobs also have a schedule
// of their own, so that the jobs which a hung worker holds do not drive them away from a healthy one.
func (q *queue) keptQueued() int {
	keep := max(q.allowed.of(q.peak)-q.prefetched, 0)
	if len(q.workers) > 1 {
		keep = max(keep, q.allowed.of(q.peakQueued))
	}
	return keep
}

// keptBy returns how many jobs a worker keeps when the excess is taken back. That is its equal share, or more if it has held more
// and is on schedule with these.
func (q *queue) keptBy(worker *links.Outlet) int {
	return q.allowed.of(max(q.peak/max(len(q.workers), 1), q.peakHeld[worker])) + spareHeldJobs
}

// holdsExcess reports whether the queue is behind, and some worker holds more jobs than it may keep.
func (q *queue) holdsExcess() bool {
	for worker, n := range q.workers {
		if n > q.keptBy(worker) {
			return q.isBehind()
		}
	}
	return false
}

// pausesDelivery reports whether the queue must stop delivering to its workers, because their time is up, or because a delivered
// job would overtake the jobs that are being handed over.
func (q *queue) pausesDelivery(s situation, f fate) bool {
	o := &q.offers
	switch {
	case s.stage == final, f.takeBack == all:
		return true
	case s.ordered && (o.isPending() || o.taken > 0):
		return true
	}
	return f.offer == all && !s.refused && (s.ordered || (s.farWorker && !s.ownWorker))
}
