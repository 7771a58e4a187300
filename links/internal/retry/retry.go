package retry

import "time"

// The limits of a History.
const (
	maxCrashes    = 10
	maxRounds     = 5
	maxFailures   = 20
	maxDeliveries = 1000
)

// MaxPause ends at the next sweep, which is at most a second later.
const MaxPause = 9 * time.Second

// Settings are those of the address.
type Settings struct {
	WorkQueue bool
	Period    time.Duration // for which a failing job is tried at least
}

// A History is what counts against a message. In a round, it is offered to each worker once.
type History struct {
	Crashes   int           // workers that were lost while it was their oldest message
	Losses    int           // deliveries that have ended without an outcome
	Refusals  int           // deliveries that a worker has released or modified
	Failures  int           // rounds in which all workers have refused it
	Rounds    int           // such rounds in a row with the same workers
	Returns   int           // rounds, at most one a second, with those in which it may only have been prefetched
	Exhausted bool          // the router of its workers has given it up
	Tried     time.Duration // at workers and in pauses, since it first failed
}

// An Event is what has just happened to a message.
type Event uint8

// The events.
const (
	Returned    Event = iota // it is back at its address, and a worker may be left to try
	RoundFailed              // all workers have refused it
)

// A Reason says why a job has ended without being done. A dead letter has it in an annotation.
type Reason string

// The reasons. Decide gives the first two.
const (
	Failed        Reason = "failed"
	Crashed       Reason = "crashed"
	Expired       Reason = "expired"
	Rejected      Reason = "rejected"
	Undeliverable Reason = "undeliverable"
)

// A Decision is "try again now" if it is the zero value.
type Decision struct {
	Pause  time.Duration // the next attempt is at the first sweep after that
	GiveUp Reason
}

// Decide returns what becomes of a message.
func Decide(e Event, h History, s Settings) Decision {
	switch {
	case h.Crashes >= maxCrashes:
		return Decision{GiveUp: Crashed}
	case h.usedUp(e, s) && h.Tried >= s.Period:
		return Decision{GiveUp: Failed}
	case e == RoundFailed:
		return Decision{Pause: max(min(h.Tried/4, MaxPause, s.Period-h.Tried), time.Nanosecond)}
	}
	return Decision{}
}

// usedUp reports whether the message has had the attempts that it gets however short the period is.
func (h History) usedUp(e Event, s Settings) bool {
	switch {
	case h.Exhausted, h.Rounds >= maxRounds:
		return true
	case s.WorkQueue && e == RoundFailed && h.Failures >= maxRounds && h.Returns >= maxFailures:
		return true // it really fails, so its workers take batches
	case s.WorkQueue: // whose workers may keep changing, as a polling consumer does with each poll
		return h.Failures >= maxFailures || h.Losses >= maxDeliveries
	}
	return h.Losses+h.Refusals >= maxDeliveries
}
