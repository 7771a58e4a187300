package retry

import (
	"hash/maphash"
	"iter"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links/settle"
)

// workerSeed seeds the hashes that identify workers.
var workerSeed = maphash.MakeSeed()

// A State is the state of a message in its retry rounds at a shared subscription or work queue.
//
//	state   event                                               next state
//	Fresh   a worker refuses the message                        Open
//	Due     a worker refuses the message                        Open
//	Open    all workers have refused it, at its first router    Paused
//	Open    all workers have refused it, at another router      Final
//	Open    the remaining workers stay busy for too long        Fresh, or Final at another router
//	Open    the same, but they refused it in an earlier round   Paused, for a job at its first router
//	Paused  the pause is over, or a new worker has attached     Due for a job that may fail again, or Fresh
//	any     the message is given up                             Final
type State uint8

const (
	// Fresh lets the message go to any worker.
	Fresh State = iota
	// Open lets the message go to the workers that have not refused it in this round.
	Open
	// Paused makes the message wait for a later sweep.
	Paused
	// Final makes the address drop the message, with links.Delivery.OutcomeOfAttempts as its outcome, or turn it into a dead letter.
	Final
	// Due lets the message go to any worker, alternating with the messages that have not failed.
	Due
)

// A Record is the retry state of one message. The zero value is that of a message that has not failed. It has no lock: only the
// current owner of the message may use it.
type Record struct {
	history History       // the counts on which Decide bases its decision
	round   round         // the current round
	partial PartialRounds // the rounds that have not reached every worker
	state   State
	// annotated is the last modified outcome in which a worker has put annotations. A dead letter carries them.
	annotated messaging.DeliveryState
	reason    settle.Reason // why the message is given up; empty if it is not, or only goes back to another router

	workers          uint64        // identifies the set of workers that refused the message in the last complete round
	timeouts         int           // rounds that have ended because the remaining workers stayed busy
	returnedAt       int64         // when the message last came back, by clock.Now
	pause            time.Duration // how long the next round is delayed after returnedAt
	inconclusiveTime time.Duration // time in inconclusive rounds since the last failed round; added to Tried with the next
	returnSecond     int64         // the second of returnedAt in which History.Returns last rose
	reoffered        bool          // PreferNearest has ended a round of this message
	prefersNearest   bool          // PreferNearest has been called
	timedOut         bool          // the last attempt at a worker has timed out
	reported         bool          // KeepsFailing has returned true
}

// State returns the state of the message. The record may be nil.
func (t *Record) State() State {
	if t == nil {
		return Fresh
	}
	return t.state
}

// Tried returns for how long the message has been failing.
func (t *Record) Tried() time.Duration { return t.history.Tried }

// Offering implements links.RetryRecord.
func (t *Record) Offering() bool { return t.state == Open }

// Summary implements links.RetryRecord.
func (t *Record) Summary() settle.Summary {
	h, r := &t.history, &t.round
	s := settle.Summary{Tried: h.Tried, Reason: t.reason, TimedOut: t.timedOut, Outcome: r.outcome, RoundEnded: r.ended, Workers: r.workers}
	s.History = settle.History{Crashes: h.Crashes, Deliveries: t.timesSeen(), Failures: h.Failures, Exhausted: t.reason == settle.ReasonFailed}
	s.Hangs = r.allHang && len(r.refusers) > 0
	if r.ended && r.missed != nil {
		s.Partial = settle.Partial{Refuser: r.first, Missed: strings.Join(r.missed, " ")}
	}
	return s
}

// Inherited returns the record of a job that another router has handed over after some attempts.
func Inherited(past settle.History, tried time.Duration) *Record {
	return &Record{history: History{Crashes: past.Crashes, Failures: past.Failures, Losses: past.Deliveries, Tried: tried}}
}

// Counts reports whether a return has to be passed to Note. Other returns need no record.
func Counts(r *settle.Return) bool {
	sentBackUntried := r.Cause == settle.SentBack && r.Outcome.Kind != messaging.StateModified
	return r.Cause != settle.Unprocessed && !sentBackUntried
}

// Note records that the message m has come back from w. The caller must then call Review.
func (t *Record) Note(r *settle.Return, w Worker, m settle.Standing, now int64) {
	switch r.Cause {
	case settle.ReceiverLost:
		past := settle.History{Deliveries: 1}
		if r.InProgress {
			past.Crashes = 1
		} else if m.Kind != settle.NotJob && r.Vanished {
			return // the job has only waited in the prefetch buffer
		}
		t.recordLoss(past, r.SentAt, now)
	case settle.SentBack, settle.DepartedRemote:
		t.recordLoss(r.History, r.SentAt, now)
	case settle.Refused:
		t.recordRefusal(r, w, m.Kind, now)
	case settle.RefusedForGood:
		t.keepAnnotations(r.Outcome)
		t.GiveUp(settle.ReasonOf(r.Outcome, m.Expired), r.Outcome, m)
		if t.reason != settle.ReasonExpired {
			t.history.Refusals++
		}
	case settle.Unsendable:
		t.GiveUp(settle.ReasonOf(r.Outcome, m.Expired), r.Outcome, m)
		if t.reason == settle.ReasonRejected { // by the link, and not by a worker
			t.reason = settle.ReasonUndeliverable
		}
	case settle.Recalled, settle.RecalledForGood:
		if r.Failed { // the worker may have seen the job
			t.history.Losses++
		}
		if r.Cause == settle.RecalledForGood {
			t.GiveUp(settle.ReasonShutdown, r.Outcome, m)
		}
	}
}

// GiveUp ends the attempts of the message m. The outcome is needed only for settle.ReasonRejected. An earlier reason stays, unless the
// new one is a shutdown.
func (t *Record) GiveUp(reason settle.Reason, outcome messaging.DeliveryState, m settle.Standing) {
	t.state = Final
	if t.reason == "" || reason == settle.ReasonShutdown {
		t.reason = reason
	}
	switch {
	case t.reason != settle.ReasonRejected || outcome.Kind != messaging.StateRejected:
		outcome = messaging.Modified(m.Failed, true, nil)
	case len(outcome.Raw) > maxKeptOutcome:
		outcome = messaging.Rejected(amqp.Errorf(settle.CondJobFailed, "%s", settle.ErrorText(outcome)))
	}
	t.round = round{outcome: outcome.Clone()}
}

// persistentFailures is the number of failed rounds from which a job counts as one that keeps failing.
const persistentFailures = 3

// KeepsFailing reports whether the job has failed in persistentFailures rounds. One timeout is enough, because a job that hangs
// its workers may get no further round. It returns true once for each job, with words that complete the sentence "the job ...".
// The record may be nil.
func (t *Record) KeepsFailing() (description string, first bool) {
	if t == nil || t.reported || (t.history.Failures < persistentFailures && !t.timedOut) {
		return "", false
	}
	t.reported = true
	if t.timedOut {
		return "has timed out at its worker (unsettledTimeoutSeconds)", true
	}
	return "was released or modified by its workers", true
}

// RefusedBy reports whether w has refused the message in this round. The record may be nil.
func (t *Record) RefusedBy(w Worker) bool { return t != nil && t.round.hasTried(w) }

// SameRefusers reports whether RefusedBy and Awaits are known to agree for two messages whose rounds are open.
func (t *Record) SameRefusers(other *Record) bool {
	a, b := &t.round, &other.round
	if a.outlets != b.outlets || a.newcomers || b.newcomers {
		return false
	}
	return t.refusalsCount() == other.refusalsCount() && slices.Equal(a.missed, b.missed) && t.partial.Equal(&other.partial)
}

// Awaits reports whether w leads to a worker that has not refused the message, either in its open round or in the partial
// rounds before it. A release that may only have emptied a prefetch buffer does not count, unless it has happened again
// after PreferNearest has had the message offered again.
func (t *Record) Awaits(w Worker) bool {
	r := &t.round
	switch {
	case w.Hangs():
		return false
	case !t.refusalsCount():
		return true
	case r.missed == nil && t.partial.IsEmpty():
		return !r.hasTried(w)
	case !r.hasTried(w):
		return t.partial.Lacks(workerName(w))
	}
	router := workerName(w) // which has given the message back, perhaps before all its workers had tried it
	return slices.ContainsFunc(r.missed, func(name string) bool { return strings.HasPrefix(name, router) && t.partial.Lacks(name) })
}

func (t *Record) refusalsCount() bool { return t.round.seen || t.reoffered }

// PreferNearest is called in each sweep for a refused message that may go to a more distant worker only when all nearer
// workers have refused it. This router then combines the message's partial rounds itself, even if it is not the first
// router. If the message may only have been released from a prefetch buffer, its round ends, so that the same workers can
// get it again. That happens once for each message.
func (t *Record) PreferNearest() {
	t.prefersNearest = true
	if t.state == Open && !t.refusalsCount() {
		t.reoffered = true
		t.nextRound()
	}
}

// Review updates the message's round and returns the new state. It may end the round, pause the message, resume it or give
// it up. The workers are those that the message m may go to, and period is how long the address retries a failing job.
// The argument sweep is true if the call comes from the periodic sweep, and so counts as time spent waiting.
func (t *Record) Review(m settle.Standing, workers iter.Seq[Worker], period time.Duration, sweep bool, now int64) State {
	if t.state == Final {
		return Final
	}
	returns := m.Returns && m.Kind != settle.OrderedJob
	if returns || m.Kind == settle.NotJob {
		period = 0
	}
	event := Returned
	switch {
	case t.state == Open:
		event = t.reviewRound(workers, m.Kind, sweep, returns)
	case t.state == Paused && sweep && t.pauseOver(workers, now):
		due := period > 0 && m.Kind == settle.PlainJob && t.mayFailAgain(workers)
		t.nextRound()
		if due {
			t.state = Due
		}
	}
	decision := Decide(event, t.history, Settings{WorkQueue: m.Kind != settle.NotJob, Period: period, DeadLetter: m.DeadLetter})
	switch {
	case decision.GiveUp != "":
		t.state = Final
		t.reason = decision.GiveUp
	case decision.Pause > 0:
		t.state = Paused
		t.pause = decision.Pause
	}
	return t.state
}

// reviewRound ends an open round if all workers have refused the message, or if the wait for the others is overdue. It
// returns the event for Decide. If returns is true, the message goes back to the previous router, which begins the
// next round.
func (t *Record) reviewRound(workers iter.Seq[Worker], kind settle.JobKind, sweep, returns bool) Event {
	r := &t.round
	untried := r.update(workers, sweep)
	switch {
	case len(r.refusers) == 0 && (kind == settle.NotJob || !r.seen), r.ended && sweep:
		t.nextRound()
	case r.ended:
	case !untried, kind == settle.OrderedJob: // an ordered job has only one worker at a time
		return t.endRound(kind, returns)
	case r.overdue(t.timeouts, kind):
		r.skipUntried(workers)
		if returns && t.prefersNearest { // giving the message back would forget which near workers have refused it
			if !t.partial.Add(r.missed, r.first, r.seen) {
				t.timeouts++
				t.nextRound()
				break
			}
			r.missed = nil
		}
		if event := t.endRound(kind, returns); returns || event == RoundFailed {
			return event
		}
		t.timeouts++
		t.nextRound()
	}
	return Returned
}

// endRound ends a round in which all workers, except those in round.missed, have refused the message. It returns
// RoundFailed if the round counts as a failure. A job that may only have been prefetched stays available to the next
// worker, and has failed only if the same workers refuse it again.
func (t *Record) endRound(kind settle.JobKind, returns bool) Event {
	r := &t.round
	h := &t.history
	r.ended = true
	switch {
	case returns:
		t.state = Final
		return Returned
	case kind != settle.PlainJob:
		t.state = Paused
	}
	if r.missed != nil && (kind == settle.NotJob || !t.partial.Add(r.missed, r.first, r.seen)) {
		return t.endInconclusive()
	}
	t.partial.Restart()
	if second := t.returnedAt / int64(time.Second); second != t.returnSecond {
		t.returnSecond = second
		h.Returns++
	}
	if r.missed == nil && r.workers != t.workers {
		t.workers = r.workers
		h.Rounds = 0
	}
	h.Rounds++
	if !r.seen && h.Rounds == 1 {
		return t.endInconclusive()
	}
	if h.Failures > 0 || h.Rounds > 1 {
		h.Tried += r.took + t.inconclusiveTime
	}
	h.Failures++
	t.inconclusiveTime = 0
	return RoundFailed
}

// endInconclusive ends a round that does not prove that the message has failed. If an earlier round has failed, it saves
// the duration of this round, to be counted with the next failure.
func (t *Record) endInconclusive() Event {
	if t.history.Failures > 0 {
		t.inconclusiveTime += t.round.took
	}
	return Returned
}

// pauseOver reports whether a paused message may be tried again. A new worker ends the pause early, unless the set of
// workers keeps changing.
func (t *Record) pauseOver(workers iter.Seq[Worker], now int64) bool {
	return now-t.returnedAt >= int64(t.pause) || (t.history.Rounds > 1 && t.round.update(workers, false))
}

// mayFailAgain reports whether a paused job has failed repeatedly, or a worker that has refused it is still attached. If not,
// the cause may have been the loss of the workers' router, and the job keeps its place ahead of later jobs.
func (t *Record) mayFailAgain(workers iter.Seq[Worker]) bool {
	for w := range workers {
		if t.round.hasTried(w) {
			return true
		}
	}
	return t.history.Failures > 1
}

func (t *Record) nextRound() { t.state, t.round = Fresh, round{} }

// recordReturn records that the message, which was sent at sentAt, has come back, and adds the crashes and failed rounds in
// past to its history. It returns the duration of this attempt and of the pause before it, excluding any further wait for a
// free worker. The first attempt counts as 0.
func (t *Record) recordReturn(past settle.History, sentAt, now int64) (took time.Duration) {
	h := &t.history
	away := time.Duration(now - sentAt)
	if past.Exhausted {
		h.Exhausted = true
		h.Tried = h.Tried + away
		away = 0
	}
	if t.returnedAt != 0 {
		took = away + min(time.Duration(sentAt-t.returnedAt), t.pause+time.Second)
	}
	t.returnedAt = now
	t.pause = 0
	h.Crashes = h.Crashes + past.Crashes
	h.Failures = h.Failures + past.Failures
	return took
}

// recordLoss records that the message, which was sent at sentAt, has come back without a worker's outcome. It does nothing if
// past is empty.
func (t *Record) recordLoss(past settle.History, sentAt, now int64) {
	if past != (settle.History{}) {
		took := t.recordReturn(past, sentAt, now)
		t.history.Tried += took
		t.history.Losses += past.Deliveries
	}
}

// recordRefusal records that w has refused the message, and opens a new round if none is in progress.
//
// A client library releases its prefetch buffer when it closes, so a released job counts as seen by the application only if it was in
// progress.
func (t *Record) recordRefusal(r *settle.Return, w Worker, kind settle.JobKind, now int64) {
	refusal := r.Refusal
	if !r.PeerReturns && !r.Untried {
		refusal.Workers = maphash.Comparable(workerSeed, w)
	}
	mayBePrefetched := kind != settle.NotJob && !r.FromRouter && !r.Failed
	if r.Untried || (mayBePrefetched && !r.InProgress) {
		refusal.History.Deliveries = 0
	}
	if t.round.ended {
		t.nextRound()
	}
	t.state = Open
	t.history.Refusals += refusal.History.Deliveries
	t.round.add(w, &refusal, t.recordReturn(refusal.History, r.SentAt, now), now)
	if refusal.History.Deliveries > 0 {
		t.timedOut = settle.Has(&refusal.Outcome, settle.KeyTimedOut)
	}
	t.keepAnnotations(t.round.outcome)
}

// timesSeen returns how often workers have seen the message.
func (t *Record) timesSeen() int {
	h := &t.history
	if h.Rounds > 1 { // the same workers have released it again, so they had seen it
		return h.Losses + max(h.Refusals, h.Rounds)
	}
	return h.Losses + h.Refusals
}
