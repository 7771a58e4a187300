package forward

import "sluice/links"

// A job that a work queue has inherited from a stopping router (links/job_inherit.go) still has the provenance with which it
// arrived, and that restricts its destinations. The queue lifts the restrictions when the job comes back from a worker, or in
// the next sweep if the job is queued.

// InheritsJobs implements links.Address. A router that is stopping inherits no jobs, because it might find no neighbour for them.
func (a *Address) InheritsJobs() bool { return !a.hooks().Active.isStopping() }

// adopt lifts the restrictions of a single job that is in no queue, if it is inherited.
func (a lockedAddress) adopt(d *links.Delivery) {
	if d.Job().AwaitsAdoption() {
		d.Job().Adopt(knownName(a.Key), a.phase())
		a.claimJobs(d.Job().Rank())
		a.noteInherited(d)
	}
}

// adoptQueued adopts the queued jobs that are inherited, and reports whether there were any. They move under one lock, so that
// none of them can overtake another.
func (a lockedAddress) adoptQueued() bool {
	if !a.kind().KeepsJobs() {
		return false
	}
	var jobs []entry
	isInherited := func(d *links.Delivery) bool { return d.Job().AwaitsAdoption() }
	for q := range a.waits.queues { // a job in the line of a message group is adopted when it gets the lease
		if q.count == 0 || !isInherited(q.head()) {
			continue
		}
		a.waits.takeIf(q, a.remote, isInherited, func(e entry) {
			eachMessage(e.d, nil, func(one *links.Delivery) {
				a.adopt(one)
				a.enterJob(one)
				jobs = append(jobs, newEntry(one))
			})
		})
	}
	sortEntries(jobs)
	a.requeue(jobs, a.queueOf, nil)
	return len(jobs) > 0
}
