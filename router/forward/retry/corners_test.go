package retry

import (
	"maps"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/links/settle"
)

// These tests cover states that take many rounds to reach, so some of them set the record directly.

func (x *trial) review() State {
	return x.Review(x.message, slices.Values(x.workers), x.period, false, x.now)
}

func TestAwaitsAfterPartialRounds(t *testing.T) {
	x := newTrial(t, plainJob, time.Minute)
	router, idle, busy := x.attach(), x.attach(), x.attach()
	behind := workerName(router) + "w"
	for name, c := range map[string]struct {
		missedNow, missedBefore Missed
		want                    [3]bool // for the three workers, of which only the first has refused the job in this round
	}{
		"the router has missed a worker":         {Missed{behind}, nil, [3]bool{true, true, true}},
		"so have the earlier rounds":             {Missed{behind}, Missed{behind}, [3]bool{true, false, false}},
		"they have reached that one":             {Missed{behind}, Missed{workerName(busy)}, [3]bool{false, false, true}},
		"only the earlier rounds have missed it": {nil, Missed{behind}, [3]bool{}},
		"another worker has been missed":         {Missed{workerName(busy)}, Missed{workerName(busy)}, [3]bool{false, false, true}},
	} {
		x.Record = Record{}
		x.fail(router)
		x.round.missed, x.partial.missed = c.missedNow, c.missedBefore
		x.want(name, [3]bool{x.Awaits(router), x.Awaits(idle), x.Awaits(busy)}, c.want)
	}
}

func TestSameRefusersNeedsTheSameHistory(t *testing.T) {
	for name, change := range map[string]func(*Record){
		"a newcomer has refused it":      func(r *Record) { r.round.newcomers = true },
		"its round has missed a worker":  func(r *Record) { r.round.missed = Missed{"w"} },
		"earlier rounds have missed one": func(r *Record) { r.partial.missed = Missed{"w"} },
	} {
		var plain, changed Record
		change(&changed)
		if plain.SameRefusers(&changed) || changed.SameRefusers(&plain) {
			t.Errorf("the same although %s", name)
		}
	}
}

func TestSummaryOfAnOpenRound(t *testing.T) {
	r := Record{round: round{allHang: true, missed: Missed{"w"}}}
	if s := r.Summary(); s.Hangs || s.Partial != (settle.Partial{}) {
		t.Errorf("got %+v, although no worker is left and the round has not ended", s)
	}
}

func TestAJobThatIsGivenUpKeepsItsReason(t *testing.T) {
	x := newTrial(t, plainJob, 0)
	x.history.Crashes = maxCrashes
	x.GiveUp(settle.ReasonExpired, messaging.Rejected(nil), x.message)
	x.review()
	x.want("the reason", x.Summary().Reason, settle.ReasonExpired)
	x.want("no worker has rejected it", x.Summary().Outcome.Kind, messaging.StateModified)
}

func TestKeepsFailingNamesTheCause(t *testing.T) {
	r := Record{history: History{Failures: persistentFailures}}
	if got, _ := r.KeepsFailing(); got != "was released or modified by its workers" {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheFirstRouterWaitsForThePeriod(t *testing.T) {
	for m, want := range map[settle.Standing]State{plainJob: Fresh, relayedJob: Final} {
		x := newTrial(t, m, time.Hour)
		x.history.Losses = maxDeliveries
		x.want("after too many losses", x.review(), want)
	}
}

func TestOnlyASweepEndsAPause(t *testing.T) {
	x := newTrial(t, plainJob, time.Minute)
	x.fail(x.attach())
	x.now += int64(time.Minute)
	x.want("without a sweep", x.review(), Paused)
	x.want("at the sweep", x.sweep(), Due)
	x.want("at the next one", x.sweep(), Due)
}

// A job that is due alternates with other jobs. One that is not expected to fail again keeps its place instead.
func TestWhichJobsAreDue(t *testing.T) {
	x := newTrial(t, plainJob, 0)
	x.fail(x.attach())
	x.want("without a retry period", x.sweep(), Fresh)

	x = newTrial(t, plainJob, time.Minute)
	w := x.attach()
	x.fail(w)
	x.detach(w)
	x.attach()
	x.want("after its worker was replaced", x.sweep(), Fresh)
}

func TestANewWorkerDoesNotEndTheFirstPause(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	x.history.Tried = time.Minute
	x.fail(x.attach())
	x.attach()
	x.want("seconds of the pause", x.wait(), 9)
}

func TestAReleaseIsCountedOnce(t *testing.T) {
	x := newTrial(t, plainJob, time.Minute)
	w := x.attach()
	x.want("after the release", x.back(w, refusal(messaging.Released, false), time.Second), Open)
	x.want("when it is reviewed again", x.review(), Open)
	x.want("failures", x.Summary().Failures, 0)
	x.back(w, refusal(messaging.Released, false), 3*time.Second)
	x.want("the second release proves a failure", x.Summary().Failures, 1)
	x.want("and its time counts", x.Summary().Tried, 3*time.Second)
}

func TestAnOrderedJobPausesAfterARelease(t *testing.T) {
	x := newTrial(t, orderedJob, time.Minute)
	x.want("after the release", x.release(x.attach()), Paused)
	x.PreferNearest()
	x.want("PreferNearest ends only an open round", x.State(), Paused)
}

func TestReleasesBeforeTheFirstFailureTakeNoTime(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	for range 2 { // polling consumers
		w := x.attach()
		x.back(w, refusal(messaging.Released, false), time.Minute)
		x.detach(w)
		x.sweep()
	}
	x.want("inconclusive time", x.inconclusiveTime, time.Duration(0))
}

func TestPartialRoundsThatAddUp(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	a, b := x.attach(), x.attach()
	x.partial.missed = Missed{workerName(a)}
	x.fail(a)
	x.fail(b)
	x.want("a complete round restarts the partial ones", x.partial.IsEmpty(), true)
	x.wait()
	for _, w := range []Worker{a, b} { // the other one is busy
		x.fail(w)
		x.wait()
	}
	x.want("rounds with the same workers", x.history.Rounds, 2)
}

func TestNearWorkersAreAwaitedLongerEachTime(t *testing.T) {
	for _, m := range []settle.Standing{plainJob, relayedJob} {
		x := newTrial(t, m, time.Hour)
		a, b := x.attach(), x.attach()
		x.PreferNearest()
		for _, want := range []int{firstTimeout, 2 * firstTimeout} {
			x.fail(a)
			x.want("sweeps", x.wait(), want)
		}
		x.fail(b)
		x.wait()
		x.want("the partial rounds add up to", x.State(), map[settle.Standing]State{plainJob: Paused, relayedJob: Final}[m])
	}
}

func TestTimeOfLosses(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	w := x.attach()
	lost := settle.Return{Cause: settle.ReceiverLost}
	x.back(w, lost, time.Second)
	x.pause = 5 * time.Second
	for range 2 {
		x.now += int64(time.Minute)
		x.back(w, lost, 0)
	}
	x.want("a pause counts for one attempt", x.Summary().Tried, 7*time.Second)

	x.back(w, settle.Return{Cause: settle.DepartedRemote}, time.Minute)
	x.want("a return without a history", x.Summary().Tried, 7*time.Second)

	x.history.Tried, x.returnedAt = 0, x.now
	x.back(w, settle.Return{Cause: settle.DepartedRemote, History: settle.History{Exhausted: true}}, time.Minute)
	x.want("the attempts at another router count once", x.Summary().Tried, time.Minute)
}

func TestWhichRefusalsCount(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	w, _ := x.attach(), x.attach()
	untried := refusal(settle.Failed, false)
	untried.Untried = true
	x.back(w, untried, 0)
	x.want("a worker that has not reached the job is not named", x.Summary().Workers, uint64(0))

	x = newTrial(t, plainJob, time.Hour)
	viaRouter := refusal(messaging.Released, false)
	viaRouter.FromRouter = true
	x.back(x.attach(), viaRouter, 0)
	x.want("a router does not prefetch", x.Summary().Deliveries, 1)
}

func TestNewcomersStayRefusers(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	a, b, _ := x.attach(), x.attach(), x.attach()
	x.fail(a)
	x.fail(x.attach())
	x.fail(b)
	x.want("a later newcomer", x.RefusedBy(x.attach()), true)
}

func TestRouterAnnotationsDoNotReplaceTheWorkers(t *testing.T) {
	x := newTrial(t, plainJob, time.Hour)
	w := x.attach()
	x.back(w, refusal(settle.Modified(true, "x-opt-why"), false), 0)
	x.back(w, refusal(settle.Modified(true, settle.KeyTimedOut), false), 0)
	_, kept := maps.Collect(x.Annotations("q"))["x-opt-why"]
	x.want("the worker's annotation", kept, true)
}

func TestDecideByKindOfMessage(t *testing.T) {
	crashed := History{Crashes: maxCrashes, Tried: time.Minute}
	batched := History{Failures: maxRounds, Returns: maxFailures}
	for name, c := range map[string]struct {
		h    History
		s    Settings
		want settle.Reason
	}{
		"a dead letter outlasts crashes":     {crashed, Settings{WorkQueue: true, DeadLetter: true, Period: time.Hour}, ""},
		"until its period is over":           {crashed, Settings{WorkQueue: true, DeadLetter: true, Period: time.Minute}, settle.ReasonCrashed},
		"a job that is prefetched in bulk":   {batched, Settings{WorkQueue: true}, settle.ReasonFailed},
		"another message counts by delivery": {batched, Settings{}, ""},
	} {
		if got := Decide(RoundFailed, c.h, c.s).GiveUp; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
