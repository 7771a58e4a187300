package guarantees

// When a worker's router shuts down, a worker elsewhere gets all remaining jobs.
func receiverRouterShutdown(r *run) {
	n := bySize(r, 100, 10)
	near, far := r.worker(r.near, jobs, 1, r.jobTime()), r.worker(r.far, jobs, bySize(r, 5, 1), r.jobTime())
	r.sleep(propagation)
	r.readySender(r.near, jobs).send(n)
	r.awaitReceived(timeout, bySize(r, 10, 2), far)
	r.shutDown(r.far)
	r.awaitReceived(timeout, n, near, far)
}

// A router that shuts down first passes on what its senders have sent, and returns the
// outcomes. The worker needs much less than the shutdown timeout for that.
func senderRouterShutdown(r *run) {
	w := r.worker(r.far, jobs, bySize(r, 20, 1), r.jobTime()/4)
	s := r.readySender(r.near, jobs)
	s.send(bySize(r, 300, 8))
	r.awaitReceived(timeout, 2, w)
	r.shutDown(r.near)
	r.await(timeout, "the sender's connection to close", func() bool { return s.ended })
	if len(s.unsettled) > 0 {
		r.Errorf("%d of %d messages have no outcome after the shutdown", len(s.unsettled), len(r.messages))
	}
}
