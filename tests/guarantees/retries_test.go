package guarantees

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const retryPeriod = time.Minute

// briefRetry is the shortest retry period. With it, the number of attempts decides when a job is given up.
const briefRetry = time.Second

// retryBriefly gives all work queues the period briefRetry.
func retryBriefly(o *bubble.Options) {
	for i, a := range o.Addresses {
		if a.WorkQueue || a.SingleActive {
			o.Addresses[i].Retry = briefRetry
		}
	}
}

var deliveryFailed = messaging.Modified(true, false, nil)

// A queueScenario runs at the address "q", with these settings.
type queueScenario struct {
	run   func(*fixture)
	queue config.Address
}

// runQueueScenarios runs each at one router, and in each mesh with each kind of sender.
func runQueueScenarios(t *testing.T, scenarios map[string]queueScenario) {
	for _, name := range slices.Sorted(maps.Keys(scenarios)) {
		s := scenarios[name]
		s.queue.Prefix, s.queue.WorkQueue = "q", true
		run := func(t *testing.T, p path, anonymous, presettled bool) {
			p.configure = func(o *bubble.Options) {
				withWaypoint(o)
				o.Limits.LinkCapacity = 200 // which does not grow
				o.Addresses = append(o.Addresses, s.queue, config.Address{Prefix: dead, WorkQueue: true, WaitingHighCount: 40, WaitingLowCount: 20})
			}
			f := fixture{addressKind: addressKind{target: "q", source: "q"}, anonymous: anonymous}
			f.execute(t, cell{path: p, size: small, presettled: presettled}, s.run)
		}
		t.Run(name+"/one-router", func(t *testing.T) { run(t, placements[0], false, false) })
		t.Run(name+"/two-edges", func(t *testing.T) { run(t, placements[5], true, true) })
		t.Run(name+"/all", func(t *testing.T) {
			slow.Test(t)
			for i, p := range append(slices.Clone(placements), paths[4]) {
				for _, presettled := range []bool{false, true} {
					anonymous := (i%2 == 0) == presettled
					t.Run(fmt.Sprint(p.name, len(p.routers), "/presettled=", presettled), func(t *testing.T) { run(t, p, anonymous, presettled) })
				}
			}
		})
	}
}

func TestRetries(t *testing.T) {
	brief := config.Address{Retry: briefRetry}
	patient := config.Address{Retry: retryPeriod}
	ordered := config.Address{Retry: retryPeriod, SingleActive: true}
	runQueueScenarios(t, map[string]queueScenario{
		"Outage":          {jobsOutlastAnOutage, patient},
		"Default":         {failingJobEndsUnlessLost, config.Address{}},
		"OrderedDefault":  {failingJobEndsUnlessLost, config.Address{SingleActive: true}},
		"DefaultQueued":   {acceptedJobOutlastsALongOutage, config.Address{AcceptWhen: "queued"}},
		"DefaultSetAside": {failingJobIsSetAsideAfterFiveMinutes, config.Address{DeadLetterAddress: dead}},
		"DefaultBounded":  {failingJobsHoldTheirSenderBack, config.Address{WaitingHighCount: 40, WaitingLowCount: 20}},
		"DefaultPoison":   {goodJobsPassSlowPoison, config.Address{}},
		"OrderedOutage":   {orderOutlastsAnOutage, ordered},
		"Period":          {poisonJobIsTriedForThePeriod(100), patient},
		"OrderedPeriod":   {poisonJobIsTriedForThePeriod(100), ordered},
		"LargePeriod":     {poisonJobIsTriedForThePeriod(140 << 10), patient},
		"Absence":         {absenceIsNotCharged, patient},
		"SlowPoison":      {goodJobsPassSlowPoison, patient},
		"NewWorker":       {newWorkerEndsThePause, patient},
		"Bounded":         {failingJobsHoldTheirSenderBack, config.Address{Retry: retryPeriod, WaitingHighCount: 40, WaitingLowCount: 20}},
		"BusyWorker":      {busyWorkerIsNotCharged, brief},
		"Passing":         {refusedJobsPassEachOther, brief},
		"LongRound":       {roundLastsWhileWorkersTakeTurns(deliveryFailed), brief},
		"LongReleases":    {roundLastsWhileWorkersTakeTurns(messaging.Released), brief},
		"LongJobs":        {poisonJobsEndAmongLongJobs(1, deliveryFailed), brief},
		"LongJobsRelease": {poisonJobsEndAmongLongJobs(1, messaging.Released), brief},
		"LongJobsPeriod":  {poisonJobsEndAmongLongJobs(3, deliveryFailed), patient},
		"BusyAmongBusy":   {busyWorkerIsNotChargedAmongOthers, brief},
		"Prefetch":        {releasedPrefetchIsNotCharged, brief},
		"HungPrefetch":    {prefetchOfAHungWorkerIsNotCharged, config.Address{Retry: briefRetry, UnsettledTimeout: time.Second}},
		"Pollers":         {jobThatAllPollersReleaseEnds, brief},
		"Batches":         {releasedBatchesEnd(6, 45, false), brief},
		"BatchOverlap":    {releasedBatchesEnd(6, 4*45, true), brief},
		"BatchPeriod":     {releasedBatchesEnd(3, 55, false), config.Address{Retry: 40 * time.Second}},
		"BatchOutage":     {batchesOutlastAShortOutage, brief},
		"OrderedPolls":    {jobThatFailsEachPollEnds, config.Address{Retry: briefRetry, SingleActive: true}},
		"Vacancy":         {vacancyIsNoWorker, brief},
		"Closest":         {jobLeavesTheNearestWorker, config.Address{Retry: briefRetry, Distribution: config.Closest}},
		"OwnRejection":    {workersRejectionRaisesNothing, config.Address{}},
		"RoutersVerdict":  {jobsThatTheRouterEndsAreNamed, brief},
	})
}

// failingWorker gives an outcome other than accepted to the jobs that fail.
func (f *fixture) failingWorker(at site, prefetch int, outcome messaging.DeliveryState, fails func(*message) bool) *worker {
	w := f.worker(at, f.source, prefetch, 0)
	w.decide = func() messaging.DeliveryState {
		if fails(w.pending[0].message) {
			return outcome
		}
		return messaging.Accepted
	}
	f.sleep(propagation)
	return w
}

// wantDoneAfterOutage checks that the only job is done once the worker stops failing, ten minutes from now.
func (f *fixture) wantDoneAfterOutage(w *worker) {
	f.Helper()
	f.sleep(10 * time.Minute)
	done := 0
	w.decide = func() messaging.DeliveryState {
		done++
		return messaging.Accepted
	}
	f.sleep(15 * time.Second)
	if done != 1 {
		f.Errorf("the job was done %d times after the outage", done)
	}
	f.wantDropped(0)
}

// By default, a job is rejected after five minutes, unless its sender would not hear of that.
func failingJobEndsUnlessLost(f *fixture) {
	w := f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	job := f.send(f.newSender(), 1, 100, traits{})
	if f.presettled {
		f.wantDoneAfterOutage(w)
		return
	}
	f.sleep(295 * time.Second)
	f.wantGivenUp(0, "")
	f.sleep(20 * time.Second)
	f.wantRejected(job, "used up its attempts")
}

func acceptedJobOutlastsALongOutage(f *fixture) {
	w := f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	f.send(f.newSender(), 1, 100, traits{})
	f.wantDoneAfterOutage(w)
}

func failingJobIsSetAsideAfterFiveMinutes(f *fixture) {
	reader := f.worker(f.far, dead, 1, 0)
	f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	f.send(f.newSender(), 1, 100, traits{})
	f.sleep(295 * time.Second)
	f.wantGivenUp(0, "")
	f.awaitReceived(20*time.Second, 1, reader)
}

func everyJob(*message) bool { return true }

func isPoison(m *message) bool { return m.colour == "poison" }

var poisonous = traits{colour: "poison"}

func during(d time.Duration) func(*message) bool {
	end := time.Now().Add(d)
	return func(*message) bool { return time.Now().Before(end) }
}

func (m *message) acceptedBy() (list []*worker) {
	for _, v := range m.verdicts {
		if v.outcome == messaging.StateAccepted {
			list = append(list, v.by)
		}
	}
	return list
}

func (f *fixture) wantDoneOnce(b batch) {
	f.Helper()
	f.wantOutcomes(b, messaging.StateAccepted)
	for _, m := range b.in(f.messages) {
		if n := len(m.acceptedBy()); n != 1 {
			f.Fatalf("%v was done %d times in %d attempts", m, n, len(m.receivers))
		}
	}
}

func (f *fixture) wantGivenUp(n int, why string) {
	f.Helper()
	texts := f.problems(measure.GivenUpJobs)
	if len(texts) != min(n, 1) || n > 0 && (!strings.Contains(texts[0], fmt.Sprintf("given up %d job", n)) || !strings.Contains(texts[0], why)) {
		f.Errorf("the problems are %q; want %d jobs given up, and %q", texts, n, why)
	}
}

func jobsOutlastAnOutage(f *fixture) {
	f.failingWorker(f.far, 5, messaging.Released, during(50*time.Second))
	all := f.send(f.newSender(), 8, 100, traits{})
	f.sleep(61 * time.Second)
	f.wantDoneOnce(all)
	f.wantGivenUp(0, "")
}

func orderOutlastsAnOutage(f *fixture) {
	w := f.failingWorker(f.far, 1, deliveryFailed, during(50*time.Second))
	all := f.send(f.newSender(), 8, 100, traits{})
	f.sleep(61 * time.Second)
	f.wantDoneOnce(all)
	f.wantBatches(w.name, slices.Compact(w.received), []batch{all})
}

func poisonJobIsTriedForThePeriod(size int) func(*fixture) {
	return func(f *fixture) {
		var at []time.Time
		f.failingWorker(f.far, 1, deliveryFailed, func(*message) bool {
			at = append(at, time.Now())
			return true
		})
		job := f.send(f.newSender(), 1, size, traits{})
		f.sleep(retryPeriod + 3*time.Second)
		f.wantRejected(job, "used up its attempts")
		f.wantGivenUp(1, "used up its attempts")
		if tried := at[len(at)-1].Sub(at[0]); tried < retryPeriod || len(at) > 20 {
			f.Errorf("the job was tried %d times in %v", len(at), tried)
		}
		for i := range at[1:] {
			if pause := at[i+1].Sub(at[i]); pause > 10*time.Second {
				f.Errorf("pause %d took %v", i, pause)
			}
		}
	}
}

func absenceIsNotCharged(f *fixture) {
	w := f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	job := f.send(f.newSender(), 1, 100, traits{})
	w.close()
	f.sleep(retryPeriod)
	f.failingWorker(f.far, 1, deliveryFailed, during(10*time.Second))
	f.sleep(15 * time.Second)
	f.wantDoneOnce(job)
}

func goodJobsPassSlowPoison(f *fixture) {
	f.failingWorker(f.far, 1, deliveryFailed, isPoison).jobTime = time.Second
	s := f.newSender()
	f.send(s, 12, 100, poisonous)
	good := f.send(s, 5, 100, traits{})
	f.sleep(36 * time.Second)
	f.wantDoneOnce(good)
}

func newWorkerEndsThePause(f *fixture) {
	w := f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	job := f.send(f.newSender(), 1, 100, traits{})
	f.awaitReceived(retryPeriod, 12, w)
	f.sleep(tick)
	f.worker(f.near, f.source, 1, 0)
	f.sleep(sweepInterval + tick)
	f.wantDoneOnce(job)
}

func failingJobsHoldTheirSenderBack(f *fixture) {
	f.failingWorker(f.far, 20, deliveryFailed, during(2*time.Second))
	s := f.newSender()
	for range 30 {
		f.offer(s, 30, 8, traits{})
		f.sleep(20 * time.Millisecond)
	}
	if len(s.backlog) == 0 {
		f.Errorf("the router has taken all %d jobs", len(f.messages))
	}
	f.sleep(4 * time.Second)
	if len(f.messages) != 900 {
		f.Errorf("the sender is still held back after %d jobs", len(f.messages))
	}
}

func busyWorkerIsNotCharged(f *fixture) {
	busy := f.worker(f.far, f.source, 0, 0)
	f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	job := f.send(f.newSender(), 1, 100, traits{})
	f.sleep(90 * time.Second)
	busy.grant(1, false)
	f.sleep(3 * sweepInterval)
	f.wantDoneOnce(job)
}

// Each of two workers refuses three jobs. Those of the one that stays busy go to the other, and the rest keep their order.
func refusedJobsPassEachOther(f *fixture) {
	firstAttempt := func(m *message) bool { return len(m.receivers) == 1 }
	free, busy := f.failingWorker(f.far, 0, deliveryFailed, firstAttempt), f.failingWorker(f.far, 0, deliveryFailed, firstAttempt)
	f.send(f.newSender(), 6, 100, traits{})
	for _, w := range f.workers {
		w.state = stopped
		w.grant(3, false)
		f.sleep(propagation)
	}
	for _, w := range f.workers {
		w.state = working
		w.step()
	}
	f.sleep(tick)
	wantNext := func(w *worker, want []*message) {
		had := len(w.received)
		w.grant(len(want), false)
		if f.sleep(tick); !slices.Equal(w.received[had:], want) {
			f.Fatalf("%s got %v, want %v", w.name, w.received[had:], want)
		}
	}
	wantNext(free, f.messages[3:5])
	wantNext(busy, f.messages[:3])
	wantNext(free, f.messages[5:])
}

// The workers become free one by one, which takes longer than the job waits for any of them.
func roundLastsWhileWorkersTakeTurns(outcome messaging.DeliveryState) func(*fixture) {
	return func(f *fixture) {
		for i := range 8 {
			f.failingWorker(f.far, 0, outcome, func(m *message) bool { return isPoison(m) && i < 7 }).grant(1, false)
		}
		s := f.newSender()
		f.send(s, 8, 100, traits{}) // after its first job, a worker's release may be that of a prefetch
		f.sleep(propagation)
		job := f.send(s, 1, 100, poisonous)
		for _, w := range f.workers {
			w.grant(5, false)
			f.sleep(sweepInterval)
		}
		f.wantDoneOnce(job)
		if got := job.in(f.messages)[0].receivers; !slices.Equal(got, f.workers) {
			f.Fatalf("%d attempts, want one at each of %d workers", len(got), len(f.workers))
		}
	}
}

// keepBusy attaches workers that fail a poison job at once, and gives them a backlog of long jobs behind n of those.
func (f *fixture) keepBusy(n int, outcome messaging.DeliveryState) {
	sites := []site{f.far, f.near, f.far, f.far}
	if outcome.Kind == messaging.StateReleased {
		sites[1] = f.far // so that only their router can say who has released it twice
	}
	for i, at := range sites {
		w := f.failingWorker(at, 1, outcome, isPoison)
		w.onChange = func() {
			if w.jobTime = time.Duration(37+4*i) * time.Second; len(w.pending) > 0 && isPoison(w.pending[0].message) {
				w.jobTime = 0
			}
			w.step()
		}
	}
	s := f.newSender()
	f.send(s, len(sites), 100, traits{})
	f.send(s, n, 100, poisonous)
	f.send(s, 190, 100, traits{})
}

// The workers are hardly ever free at the same time, so no round reaches all.
func poisonJobsEndAmongLongJobs(n int, outcome messaging.DeliveryState) func(*fixture) {
	return func(f *fixture) {
		f.keepBusy(n, outcome)
		table, failed := f.near.router.Inside().Shared.Table, 0
		for end := time.Now().Add(30 * time.Minute); failed < n && time.Now().Before(end); f.sleep(10 * time.Second) { // the backlog lasts for 34
			table.Ledger.Each(func(_ string, c links.BalanceCounts, _ *links.Failure) { failed = max(failed, int(c.Failed())) })
		}
		f.wantGivenUp(n, "used up its attempts")
	}
}

func busyWorkerIsNotChargedAmongOthers(f *fixture) {
	f.worker(f.far, f.source, 0, 0)
	f.keepBusy(1, deliveryFailed)
	f.sleep(10 * time.Minute)
	f.wantGivenUp(0, "")
}

// Each worker does one job, and its library releases the others, the newest first.
func releasedPrefetchIsNotCharged(f *fixture) {
	w := f.worker(f.far, f.source, 0, time.Hour)
	all := f.send(f.newSender(), 23, 100, traits{})
	patience := 2 * sweepInterval
	if !f.inMesh() {
		patience = tick
	}
	for left := all.count; left > 0; left-- {
		w.grant(left, false)
		f.awaitReceived(patience, left, w)
		for _, d := range slices.Backward(w.pending[1:]) {
			w.answer(d, messaging.Released)
		}
		w.finishJob()
		w.close()
		f.sleep(tick)
		w = f.worker(f.far, f.source, 0, time.Hour)
		f.sleep(tick)
	}
	f.wantDoneOnce(all)
}

func prefetchOfAHungWorkerIsNotCharged(f *fixture) {
	f.worker(f.far, f.source, 1000, time.Hour)
	s := f.newSender()
	f.send(s, 9, 100, traits{})
	last := f.send(s, 1, 100, traits{})
	f.sleep(35 * time.Second)
	f.worker(f.far, f.source, 10, 0)
	f.sleep(10 * time.Second)
	f.wantDoneOnce(last)
}

// The next poll has always begun before the last one ends.
func jobThatAllPollersReleaseEnds(f *fixture) {
	w := f.worker(f.far, f.source, 0, 0)
	job := f.send(f.newSender(), 1, 100, traits{})
	for range 150 {
		next := f.worker(f.far, f.source, 0, 0)
		f.sleep(tick)
		w.decide = func() messaging.DeliveryState { return messaging.Released }
		w.grant(1, false)
		f.sleep(300 * time.Millisecond)
		w.close()
		if w = next; f.messages[0].hasOutcome || f.tally().dropped > 0 {
			break
		}
	}
	f.wantRejected(job, "used up its attempts")
}

// A worker attaches once a second, and releases all that it gets. The first job takes 20 polls, and each other five more.
// With overlap, the next worker is there before the release, so a round goes on to it and lasts up to four polls.
func releasedBatchesEnd(jobs, polls int, overlap bool) func(*fixture) {
	return func(f *fixture) {
		w := f.worker(f.far, f.source, 0, 0)
		all := f.send(f.newSender(), jobs, 100, traits{})
		f.releaseBatches(w, polls, sweepInterval, overlap)
		f.wantOutcomes(all, messaging.StateRejected)
		f.wantGivenUp(all.count, "used up its attempts")
	}
}

func (f *fixture) releaseBatches(w *worker, polls int, length time.Duration, overlap bool) {
	release := func() {
		for _, d := range w.pending {
			w.answer(d, messaging.Released)
		}
		w.pending = nil
		f.sleep(time.Millisecond)
	}
	for range polls {
		if !overlap {
			release()
		}
		next := f.worker(f.far, f.source, 0, time.Hour)
		f.sleep(time.Millisecond)
		release()
		w.close()
		w = next
		w.grant(len(f.messages), false)
		f.sleep(length)
		w.grant(0, true)
		f.sleep(time.Millisecond)
	}
	release()
}

// Frequent polls do not use up a job's attempts sooner.
func batchesOutlastAShortOutage(f *fixture) {
	w := f.worker(f.far, f.source, 0, 0)
	all := f.send(f.newSender(), 6, 100, traits{})
	f.releaseBatches(w, 60, sweepInterval/4, false)
	f.worker(f.far, f.source, 10, 0)
	f.sleep(3 * sweepInterval)
	f.wantDoneOnce(all)
}

func vacancyIsNoWorker(f *fixture) {
	poller, s := f.worker(f.far, f.source, 1, 0, asQueue), f.newSender()
	f.send(s, 1, 100, traits{})
	f.failingWorker(f.far, 1, deliveryFailed, everyJob)
	poller.close()
	job := f.send(s, 1, 100, traits{})
	f.sleep(5 * time.Second)
	f.wantRejected(job, "used up its attempts")
}

func jobLeavesTheNearestWorker(f *fixture) {
	f.worker(f.far, f.source, 1, 0)
	f.failingWorker(f.near, 10, deliveryFailed, everyJob)
	all := f.send(f.newSender(), 20, 100, traits{})
	f.sleep(2 * sweepInterval)
	f.wantDoneOnce(all)
}

func workersRejectionRaisesNothing(f *fixture) {
	f.failingWorker(f.far, 10, messaging.Rejected(nil), everyJob)
	f.wantOutcomes(f.send(f.newSender(), 3, 100, traits{}), messaging.StateRejected)
	f.wantGivenUp(0, "")
}

func jobsThatTheRouterEndsAreNamed(f *fixture) {
	f.failingWorker(f.far, 0, messaging.Modified(true, true, nil), everyJob).grant(3, false)
	s := f.newSender()
	f.send(s, 3, 100, traits{})
	f.sleep(propagation)
	f.wantGivenUp(3, "undeliverable")
	f.send(s, 2, 100, traits{ttl: tick})
	f.sleep(3 * sweepInterval)
	f.wantGivenUp(5, "expired before a worker")
}
