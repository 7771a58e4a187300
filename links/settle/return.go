package settle

import (
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

// This file has the values that pass between the links, which see how an attempt to deliver a message ends, and the address, which
// decides whether there is another. A job is a message at a work queue, and a worker is one of the queue's receivers.

// A ReturnCause says why a message comes back to its address.
type ReturnCause uint8

// The causes of a Return.
const (
	Unprocessed     ReturnCause = iota // the receiver has rolled the message back, or has left in good order without it
	ReceiverLost                       // the receiver's link has ended without an outcome
	Refused                            // a worker has released or modified the message, or has let it time out
	RefusedForGood                     // the outcome is rejected, or modified with undeliverable-here
	Unsendable                         // the message has expired in the queue of its link, or is too large for that link
	SentBack                           // the next router has no receiver for the message
	DepartedRemote                     // the receiver at another router has left without settling it
	Recalled                           // this router is shutting down, and wants the job for another worker or a neighbour
	RecalledForGood                    // this router is shutting down, and gives the job up
)

// A Return describes how one attempt to deliver a kept message has ended. It has only the facts that the link has seen.
type Return struct {
	Cause ReturnCause
	// Refusal has the receiver's outcome. If the receiver is a router, it also says which workers have refused the message there.
	// The outcome refers to the received frame, so it has to be cloned to be kept.
	Refusal
	SentAt      int64 // when the first transfer was written, by clock.Now; 0 if none was
	FromRouter  bool  // the receiver is a router
	PeerReturns bool  // as in Outgoing
	// InProgress says that the receiver's application has probably seen the message: it was the first on its link, or the oldest one
	// when the receiver crashed. Other messages may only have been in a prefetch buffer.
	InProgress bool
	Untried    bool // the message has timed out behind an older one, so the worker has not reached it
	Vanished   bool // the receiver is a client whose link has ended with ExitLost
}

// A JobKind says which rules of a work queue apply to a message. In a retry round, a job is offered to each worker once.
type JobKind uint8

// The kinds of job.
const (
	NotJob     JobKind = iota // the message is no job
	PlainJob                  // its retry rounds are counted at its first router
	OrderedJob                // its rounds are counted at the router of the single active worker, where later jobs wait behind it
)

// Standing has the properties of a message that the rules for retries depend on.
type Standing struct {
	Kind       JobKind
	DeadLetter bool // the message is a dead letter
	Returns    bool // the previous router takes the message back, and decides about further attempts
	Failed     bool // an attempt has raised the delivery-count
	Expired    bool // the ttl has run out
}

// A Summary is what an address discloses about the failed attempts of a message, for its sender and for other routers.
type Summary struct {
	History
	Tried    time.Duration // how long the message has been retried
	Reason   Reason        // why the message has been given up; empty if it has not
	TimedOut bool          // the last attempt has timed out

	// These describe the last retry round.
	Outcome    messaging.DeliveryState // the last refusal; the zero state if there is none
	RoundEnded bool
	Workers    uint64  // a fingerprint of the set of workers that have refused the message: the sum of their hashes
	Partial    Partial // set if the round has ended without reaching every worker
}

// A Reason says why a job has ended without being processed. A dead letter carries it in an annotation.
type Reason string

// The reasons.
const (
	ReasonFailed        Reason = "failed"
	ReasonCrashed       Reason = "crashed"
	ReasonExpired       Reason = "expired"
	ReasonRejected      Reason = "rejected"
	ReasonUndeliverable Reason = "undeliverable"
	ReasonShutdown      Reason = "shutdown"
)

// ReasonOf returns the reason for which an outcome ends a job. It is empty if the outcome would allow another attempt.
func ReasonOf(outcome messaging.DeliveryState, expired bool) Reason {
	switch {
	case outcome.Kind == messaging.StateRejected:
		return ReasonRejected
	case !RefusesForGood(outcome):
		return ""
	case expired:
		return ReasonExpired
	}
	return ReasonUndeliverable
}

// The error conditions with which the router rejects a job.
const (
	CondJobExpired amqp.Condition = "sluice:job-expired"
	CondJobFailed  amqp.Condition = "sluice:job-failed"
)

// JobTooLarge is the description of a job that was streamed to its worker and failed there.
const JobTooLarge = "failed, and was too large to keep for another attempt"

// An Ending says why a job has ended without being processed.
type Ending struct {
	Reason   Reason // empty if the router would have tried again, but could not
	TimedOut bool   // the last attempt has timed out
	Streamed bool   // the job was too large to keep
}

// String describes the ending in words that complete the sentence "the job ...".
func (e Ending) String() string {
	switch {
	case e.Reason == ReasonRejected:
		return "was rejected"
	case e.Reason == ReasonExpired:
		return "expired before a worker had processed it"
	case e.Reason == ReasonUndeliverable:
		return "was undeliverable at a worker"
	case e.Reason == ReasonCrashed:
		return "used up its attempts (workers were lost repeatedly while they had it)"
	case e.Reason == ReasonShutdown:
		return "was not processed before its router stopped"
	case e.Reason == ReasonFailed && e.TimedOut:
		return "used up its attempts, and timed out in the last one (unsettledTimeoutSeconds)"
	case e.Reason == ReasonFailed:
		return "used up its attempts (workers released it, modified it or did not settle it in time)"
	case e.Streamed:
		return JobTooLarge
	}
	return "was not processed, and the router could not try again"
}

// Rejection returns the outcome that the job's sender gets. Many client libraries would take released or modified for success.
func (e Ending) Rejection() messaging.DeliveryState {
	condition := CondJobFailed
	if e.Reason == ReasonExpired {
		condition = CondJobExpired
	}
	return messaging.Rejected(amqp.Errorf(condition, "the message %s", e))
}

// MaxText bounds a peer's text that the router stores or passes on, in bytes.
const MaxText = 256

// Clip truncates text to MaxText bytes and removes invalid UTF-8.
func Clip(text string) string {
	if len(text) > MaxText {
		text = strings.Clone(text[:MaxText])
	}
	return strings.ToValidUTF8(text, "")
}

// ErrorText returns the clipped error of a rejected outcome. It is empty for other outcomes, and if the error is unreadable.
func ErrorText(outcome messaging.DeliveryState) string {
	if outcome.Kind != messaging.StateRejected {
		return ""
	}
	if err, _ := messaging.ParseRejected(outcome); err != nil {
		return Clip(err.Error())
	}
	return ""
}
