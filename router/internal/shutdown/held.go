package shutdown

import (
	"time"

	"sluice/links"
)

// This file acts on the jobs that have left their queues, and are unsettled on outgoing links.

// askInterval is the time between two requests that another router inherit a job.
const askInterval = 50 * time.Millisecond

// leaveJobs asks other routers to inherit the jobs that they have received from the queues for which selects is true. It reports
// whether some jobs have no answer yet.
func (r *rescue) leaveJobs(selects func(*queue) bool) (unanswered bool) {
	isSelected := func(a links.Address) bool { return r.queues[a] != nil && selects(r.queues[a]) }
	count := func(a links.Address, n int) { r.queues[a].left += n }
	repeat := time.Since(r.askedAt) >= askInterval
	if repeat {
		r.askedAt = time.Now()
	}
	eachSender(r.state, func(s *links.Sender) {
		unanswered = s.LeaveJobs(isSelected, repeat, count) || unanswered
	})
	return unanswered
}

func everyQueue(*queue) bool { return true }

// requeueStuck takes back the large jobs that another router was asked to inherit, and cannot, because it has only a part of them.
func (r *rescue) requeueStuck() {
	eachSender(r.state, func(s *links.Sender) { s.RequeueStuckJobs(func(a links.Address) { r.noteTakenBack(s, a) }) })
}

// requeue returns the unsettled jobs for which selects is true to their queues. The hop is nil unless the job has been offered.
// Each worker keeps its oldest jobs of a queue, as many as keeps returns.
func (r *rescue) requeue(selects func(*links.Sender, *queue, *links.Hop) bool, keeps func(*queue, *links.Outlet) int) {
	eachSender(r.state, func(s *links.Sender) {
		isSelected := func(a links.Address, heir *links.Hop) bool {
			return r.queues[a] != nil && selects(s, r.queues[a], heir)
		}
		keep := func(a links.Address, worker *links.Outlet) int { return keeps(r.queues[a], worker) }
		s.RequeueJobs(isSelected, keep, func(a links.Address) { r.noteTakenBack(s, a) })
	})
}

// noteTakenBack counts a job that has returned from the link to its queue.
func (r *rescue) noteTakenBack(from *links.Sender, a links.Address) {
	r.queues[a].takenBack++
	if from.Peer().Router {
		r.queues[a].recalled++
	}
}

func keepsNone(*queue, *links.Outlet) int { return 0 }
