package guarantees

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// atWorkQueue runs a scenario at one router, whose jobs have a timeout.
func atWorkQueue(t *testing.T, scenario func(*fixture)) {
	p := path{routers: []string{"A"}, configure: func(o *bubble.Options) {
		retryBriefly(o)
		for i := range o.Addresses {
			o.Addresses[i].UnsettledTimeout = jobTimeout
		}
	}}
	f := fixture{addressKind: kindsNamed("work-queue")[0], bottleneck: slowSettlement}
	f.execute(t, cell{path: p, size: small}, scenario)
}

func TestWorkQueue_CrashCountsOnlyForTheOldestJob(t *testing.T) { atWorkQueue(t, poisonJobIsRejected) }

// Only two timeouts in a row cost a worker all its jobs.
func TestWorkQueue_OutcomeBetweenTwoTimeouts(t *testing.T) {
	atWorkQueue(t, func(f *fixture) {
		w := f.worker(f.far, f.source, 6, time.Hour)
		f.send(f.newSender(), 6, 100, traits{})
		other := f.worker(f.far, f.source, 10, 0)
		f.awaitReceived(timeout, 1, other)
		w.answer(w.pending[1], messaging.Accepted)
		f.awaitReceived(timeout, 2, other)
		f.sleep(jobTimeout / 2)
		if len(other.received) != 2 {
			f.Errorf("%v have timed out, want the first job and the third", other.received)
		}
	})
}

// The failures of its predecessor do not count against a new worker.
func TestWorkQueue_NewWorkerGetsAllAttempts(t *testing.T) {
	atWorkQueue(t, func(f *fixture) {
		fail := func() messaging.DeliveryState { return messaging.Modified(true, false, nil) }
		old := f.worker(f.far, f.source, 1, 0)
		old.decide = fail
		job := f.send(f.newSender(), 1, 100, traits{})
		f.awaitReceived(timeout, 3, old)
		old.close()
		next := f.worker(f.far, f.source, 1, 0)
		next.decide = fail
		f.sleep(10 * time.Second)
		f.wantRejected(job, "used up its attempts")
		if len(next.received) != 5 {
			f.Errorf("the new worker had %d attempts, want 5", len(next.received))
		}
	})
}

// A worker that does one job and closes is expected back, although it does not say that it wants a queue.
func TestRedeliver_WorkerThatPollsGetsEverything(t *testing.T) {
	p := path{routers: []string{"A"}, configure: withRedeliver}
	executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
		const n = 20
		r.sender(r.near, again).send(n)
		for left := n; left > 0; left-- {
			w := r.worker(r.far, again, 100, time.Hour)
			r.awaitReceived(time.Second, left, w)
			w.finishJob()
			w.close()
			r.sleep(100 * time.Millisecond)
		}
	})
}
