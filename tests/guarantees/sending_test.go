package guarantees

import "time"

func fairSendersFastWorker(r *run) {
	fairSenders(r, bySize(r, 50, 4), bySize(r, 2*time.Millisecond, 100*time.Millisecond), bySize(r, 600, 12))
}

func fairSendersSlowWorker(r *run) { fairSenders(r, 1, r.jobTime(), bySize(r, 100, 12)) }

// Two busy senders, one at each end, get similar shares of a sample of one worker's jobs.
func fairSenders(r *run, prefetch int, jobTime time.Duration, sample int) {
	if len(r.routers) == 1 {
		// Senders at one router share a FIFO queue, so they alternate by credit windows.
		sample = bySize(r, 2000, 40)
	}
	warmUp := sample / 4
	w := r.worker(r.far, jobs, 0, jobTime)
	near, far := r.readySender(r.near, jobs), r.readySender(r.far, jobs)
	near.send(warmUp + sample)
	far.send(warmUp + sample)
	r.sleep(propagation)
	w.prefetch = prefetch
	w.step()
	r.awaitReceived(timeout+time.Duration(2*sample)*jobTime, warmUp+sample, w)
	served := w.received[warmUp:][:sample]
	if a, b, want := near.share(served), far.share(served), sample/bySize(r, 3, 4); min(a, b) < want {
		r.Errorf("the remote sender had %d of %d jobs and the worker's local one %d, want at least %d each", a, sample, b, want)
	}
}

// Urgent messages from afar overtake a backlog at the worker's router.
func priority(r *run) {
	w := r.worker(r.far, jobs, 1, r.jobTime())
	urgent := r.readySender(r.near, jobs)
	r.readySender(r.far, jobs).send(bySize(r, 200, 14))
	r.awaitReceived(timeout, 2, w)
	for i := range 3 {
		before := len(w.received)
		urgent.sendWith(1, withPriority(9))
		r.await(timeout, "an urgent message", func() bool { return urgent.share(w.received) > i })
		if others, limit := len(w.received)-before-1, 3+int(4*r.rtt/r.jobTime()); others > limit {
			r.Errorf("urgent message %d waited for %d others, want at most %d", i+1, others, limit)
		}
	}
}

// stallTimeout is how long a message may make no progress while others wait for its receiver.
const stallTimeout = 20 * time.Second

// A sender that stops in mid-message blocks the only receiver for a bounded time. The
// stalled message is always large; the cell's size is that of the messages behind it.
func halfSentMessage(r *run) {
	w := r.worker(r.far, jobs, 10, 0)
	stalled := r.readySender(r.near, jobs)
	stalled.size, stalled.stallAt = huge.bytes, bySize(r, 2<<20, 2*streamed.bytes) // beyond and within linkBytes
	stalled.send(1)
	r.sleep(time.Second)
	n := bySize(r, 5, 2)
	r.sender(r.near, jobs).send(n)
	r.sender(r.far, jobs).send(n)
	r.awaitReceived(stallTimeout+10*time.Second, 2*n, w)
	stalled.conn.abort()
}

// A client waits for credit once, sends what that allows and closes. All of it arrives.
func sendThenClose(r *run) {
	n := bySize(r, 20, 5)
	w := r.worker(r.far, jobs, 1, r.jobTime())
	s := r.readySender(r.near, jobs)
	if s.credit() < n {
		r.Errorf("the first credit is %d, want at least %d", s.credit(), n)
	}
	s.autoClose = true
	s.send(n)
	r.awaitReceived(timeout, n, w)
	r.checkOrder(w)
}
