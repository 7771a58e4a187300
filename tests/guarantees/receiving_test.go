package guarantees

import "time"

// jobTime is how long a slow worker takes. It is longer for large messages, so that a few
// of them still span many round trips.
func (r *run) jobTime() time.Duration { return bySize(r, 20*time.Millisecond, 400*time.Millisecond) }

// timeFor is how long a worker with credit 1 may take for n jobs, start-up included.
func (r *run) timeFor(n int) time.Duration {
	each := r.jobTime()
	if r.path.broker != nil {
		each += r.rtt / 2 // its credit travels to the broker
	}
	return time.Duration(n)*each*12/10 + 5*r.rtt + time.Second
}

func (r *run) checkOrder(w *worker) {
	last := map[*sender]int{}
	for _, m := range w.received {
		if m.number < last[m.sender] {
			r.violation("out of order", "%s received %v after message %d", w.conn.name, m, last[m.sender])
		}
		last[m.sender] = m.number
	}
}

// A single consumer receives a sender's messages in order and at its own full rate, also
// after a pause.
func order(r *run) {
	n := bySize(r, 120, 10)
	w := r.worker(r.far, jobs, 1, r.jobTime())
	r.readySender(r.near, jobs).send(n)
	r.awaitReceived(r.timeFor(n/2), n/2, w)
	w.become(stopped)
	r.sleep(2 * time.Second)
	w.prefetch, w.jobTime = 10, 0
	w.become(working)
	r.awaitReceived(timeout, n, w)
	r.checkOrder(w)
}

// Equal workers share the jobs evenly, wherever they are.
func competingWorkers(r *run) {
	n := bySize(r, 200, 14)
	near, far := r.worker(r.near, jobs, 1, r.jobTime()), r.worker(r.far, jobs, 1, r.jobTime())
	r.sleep(propagation)
	r.readySender(r.near, jobs).send(n)
	r.awaitReceived(r.timeFor(n/2), n, near, far)
	if want := bySize(r, 80, 5); min(len(near.received), len(far.received)) < want {
		r.Errorf("the near worker did %d jobs and the far one %d, want at least %d each", len(near.received), len(far.received), want)
	}
}

// A worker that stops holds only what it had credit for. The other one does the rest.
func stoppedWorker(r *run) {
	n := bySize(r, 100, 10)
	near, far := r.worker(r.near, jobs, 1, r.jobTime()), r.worker(r.far, jobs, 1, r.jobTime())
	r.sleep(propagation)
	r.readySender(r.near, jobs).send(n)
	r.awaitReceived(timeout, bySize(r, 10, 2), far)
	far.become(stopped)
	r.awaitReceived(r.timeFor(n), n, near, far)
}

// Workers that leave cleanly in mid-flow cost no message while another one remains.
func departingWorkers(r *run) {
	r.worker(r.near, jobs, 1, 2*r.jobTime())
	r.comeAndGo(r.readySender(r.near, jobs), jobs)
}

// comeAndGo has workers at the far end take part of a burst each and leave.
func (r *run) comeAndGo(s *sender, address string) {
	for range bySize(r, 3, 2) {
		w := r.worker(r.far, address, bySize(r, 5, 1), bySize(r, 5*time.Millisecond, 50*time.Millisecond))
		r.sleep(propagation)
		s.send(bySize(r, 60, 7))
		r.awaitReceived(timeout, bySize(r, 15, 2), w)
		w.leave()
		r.sleep(propagation)
	}
}

// When the last worker leaves, every message is accounted for and the sender gets no more
// credit. Its link stays attached and works again with the next worker.
func lastWorkerLeaves(r *run) {
	r.lossy = true
	w := r.worker(r.far, jobs, 1, r.jobTime())
	s := r.readySender(r.near, jobs)
	s.send(bySize(r, 300, 6))
	r.awaitReceived(timeout, 2, w)
	w.leave()
	r.sleep(propagation)
	limit := s.limit
	s.send(bySize(r, 300, 1))
	r.sleep(2 * time.Second)
	if r.path.broker == nil && limit.Less(s.limit) {
		r.Errorf("the credit limit rose from %d to %d without a receiver", limit, s.limit)
	}
	s.backlog = nil
	r.worker(r.far, jobs, 100, 0)
	r.sleep(propagation)
	next := len(r.messages)
	s.send(1)
	r.await(timeout, "a new message to reach the next worker", func() bool {
		return len(r.messages) > next && len(r.messages[next].receivers) > 0
	})
}

// A poll with drain gets a message whenever one is waiting, and ends promptly otherwise.
func poll(r *run) {
	n := bySize(r, 20, 6)
	w := r.worker(r.far, jobs, 0, 0)
	s := r.readySender(r.near, jobs)
	s.send(n)
	r.await(timeout, "the sender to send everything", func() bool { return s.sent == n })
	r.sleep(2 * time.Second)
	for i := range n {
		if i > n-3 {
			r.sleep(time.Second) // long enough for idle credit to be recalled
		}
		w.poll(1)
	}
	if len(w.received) != n {
		r.Errorf("%d polls returned %d messages, although %d were waiting", n, len(w.received), n)
		return
	}
	start := time.Now()
	w.poll(10)
	if took, limit := time.Since(start), time.Second+4*r.rtt; took > limit {
		r.Errorf("polling an empty address took %v, want at most %v", took, limit)
	}
	r.checkOrder(w)
}

// A message that exceeds every window waits for a busy worker. When that worker leaves,
// the message goes to another one.
func handover(r *run) {
	far := r.worker(r.far, jobs, 1, 0)
	s := r.readySender(r.near, jobs)
	r.sleep(propagation)
	far.become(stopped)
	s.send(2)
	r.awaitReceived(timeout, 1, far)
	r.sleep(time.Second)
	near := r.worker(r.near, jobs, 0, 0)
	r.sleep(propagation)
	far.leave()
	near.grant(1, false)
	r.awaitReceived(timeout, 2, near, far)
}

// A sender's first messages survive the departure of the worker at its own router.
func localWorkerLeavesAtOnce(r *run) {
	local, remote := r.worker(r.near, jobs, 0, 0), r.worker(r.far, jobs, 10, 0)
	r.sleep(propagation)
	s := r.readySender(r.near, jobs)
	s.autoClose = true
	s.send(3)
	r.sleep(time.Millisecond)
	local.leave()
	r.awaitReceived(timeout, 3, remote)
}

// A worker that holds most of a sender's capacity unsettled leaves it the rest.
func workerHoldsMost(r *run) {
	holder := r.worker(r.far, jobs, 230, 0)
	s := r.readySender(r.near, jobs)
	holder.become(stopped)
	s.send(230)
	r.awaitReceived(timeout, 230, holder)
	w := r.worker(r.near, jobs, 10, 0)
	s.send(100)
	r.awaitReceived(timeout, 100, w)
}
