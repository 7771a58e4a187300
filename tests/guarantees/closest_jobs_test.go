package guarantees

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A closestScenario has the site of the nearest workers, and a site between that and f.far.
type closestScenario func(f *fixture, near, middle site)

// A job of a closest work queue goes to a more distant worker only when all nearer ones have refused it.
func TestClosestWorkQueue(t *testing.T) {
	scenarios := map[string]closestScenario{
		"Restart":      jobsStayWithTheBusyWorker(messaging.Released),
		"OneFails":     jobsStayWithTheBusyWorker(deliveryFailed),
		"Rollback":     jobsStayAfterARollback,
		"AllFail":      jobsGoToTheNextSite(deliveryFailed),
		"AllRelease":   jobsGoToTheNextSite(messaging.Released),
		"BusyWorkers":  jobLeavesWorkersThatAreNeverAllFree,
		"TwoSitesFail": jobsPassTwoFailingSites,
	}
	for _, mesh := range []struct {
		routers []string
		near    int
	}{
		{[]string{"A", "B", "C"}, 0}, {[]string{"E", "A", "B"}, 0},
		{[]string{"A", "B", "C", "D"}, 1}, {[]string{"E", "A", "B", "C"}, 1},
	} {
		p := path{routers: mesh.routers, configure: func(o *bubble.Options) {
			o.Addresses = []config.Address{{Prefix: "q", WorkQueue: true, Retry: briefRetry, Distribution: config.Closest}}
		}}
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			t.Run(fmt.Sprint(name, "/", mesh.routers[0], "-", mesh.routers[mesh.near]), func(t *testing.T) {
				f := fixture{addressKind: addressKind{target: "q", source: "q"}}
				f.execute(t, cell{path: p, size: small}, func(f *fixture) {
					scenarios[name](f, site{router: f.routers[mesh.near]}, site{router: f.routers[mesh.near+1]})
				})
			})
		}
	}
}

func (f *fixture) wantIdle(w *worker) {
	f.Helper()
	if n := len(w.received); n > 0 {
		f.Errorf("%s got %d jobs, although a nearer worker had not refused them", w.name, n)
	}
}

// One of two near workers gives its 20 prefetched jobs back. The other is busy for longer than a round waits.
func jobsStayWithTheBusyWorker(outcome messaging.DeliveryState) closestScenario {
	return func(f *fixture, near, middle site) {
		standby := f.worker(middle, f.source, 10, 0)
		f.worker(near, f.source, 1, 400*time.Millisecond)
		leaving := f.worker(near, f.source, 0, time.Hour)
		f.sleep(propagation)
		leaving.grant(20, false)
		all := f.send(f.newSender(), 40, 100, traits{})
		f.awaitReceived(timeout, 20, leaving)
		for _, d := range leaving.pending {
			leaving.answer(d, outcome)
		}
		if outcome.Kind == messaging.StateReleased {
			f.sleep(tick)
			leaving.close()
		}
		f.sleep(30 * time.Second)
		f.wantDoneOnce(all)
		f.wantIdle(standby)
	}
}

// The only near worker releases its prefetched jobs once and stays, as a JMS consumer does at a rollback.
func jobsStayAfterARollback(f *fixture, near, middle site) {
	standby, w := f.worker(middle, f.source, 10, 0), f.worker(near, f.source, 0, time.Hour)
	f.sleep(propagation)
	w.grant(5, false)
	all := f.send(f.newSender(), 5, 100, traits{})
	f.awaitReceived(timeout, 5, w)
	for _, d := range w.pending[1:] {
		w.answer(d, messaging.Released)
	}
	w.pending, w.busy, w.prefetch, w.jobTime = w.pending[:1], false, 5, 0
	w.step()
	f.sleep(3 * sweepInterval)
	f.wantDoneOnce(all)
	f.wantIdle(standby)
}

func jobsGoToTheNextSite(outcome messaging.DeliveryState) closestScenario {
	return func(f *fixture, near, middle site) {
		distant := f.worker(f.far, f.source, 10, 0)
		f.worker(middle, f.source, 1, 50*time.Millisecond)
		f.failingWorker(near, 10, outcome, everyJob)
		f.failingWorker(near, 10, outcome, everyJob)
		all := f.send(f.newSender(), 10, 100, traits{})
		f.sleep(4 * sweepInterval)
		f.wantDoneOnce(all)
		f.wantIdle(distant)
	}
}

// Three near workers have long jobs and a backlog, so no single round reaches them all. Each of them fails one job.
func jobLeavesWorkersThatAreNeverAllFree(f *fixture, near, middle site) {
	standby := f.worker(middle, f.source, 1, 0)
	for i := range 3 {
		f.failingWorker(near, 1, deliveryFailed, isPoison).jobTime = time.Duration(23+7*i) * time.Second
	}
	s := f.newSender()
	job := f.send(s, 1, 100, poisonous)
	f.send(s, 150, 100, traits{})
	f.await(20*time.Minute, "the standby's turn", func() bool { return job.in(f.messages)[0].hasOutcome })
	f.wantDoneOnce(job)
	f.wantReceived(standby, job)
}

func jobsPassTwoFailingSites(f *fixture, near, middle site) {
	f.worker(f.far, f.source, 1, 0)
	f.failingWorker(middle, 10, deliveryFailed, everyJob)
	f.failingWorker(near, 10, deliveryFailed, everyJob)
	all := f.send(f.newSender(), 10, 100, traits{})
	f.sleep(2 * sweepInterval)
	f.wantDoneOnce(all)
}
