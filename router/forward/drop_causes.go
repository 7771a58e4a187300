package forward

// This file says what each cause of a drop means. Address.drop (queue_entry.go) applies its table.

// A cause says why an entry is dropped.
type cause uint8

const (
	causeNoReceiver   cause = iota // there is no destination; the fallback address or the uplink may still take it
	causeReceiverLeft              // as causeNoReceiver, but the message must not be republished (topic_republish.go)
	causeExpired                   // its ttl has run out
	causeAborted                   // its transfer was aborted
	causeSlow                      // its receiver has exceeded the slow-receiver timeout
	causeSenderLeft                // its sender has detached while the address is over its high watermark
	causeUnread                    // it is a reply that the client does not read (replies.go)
	causeNoConsumer                // its temporary queue has not got a consumer in time
	causeGone                      // as causeNoReceiver, for a reply address that has ended at another router
	causeReturned                  // it goes back to the router that sent it here
	causeRefused                   // all workers have refused it too often
	causeSetAside                  // it is a job that becomes a dead letter because the router is shutting down
	causeShutdown                  // it is a job that is lost because the router is shutting down
	causeDisplaced                 // it is a streamed message that has lost its worker, and is too large to wait for another
	causeHiddenGroup               // it is a job whose group-id lies beyond the bytes that the router reads
	causeOrphaned                  // it cannot be returned, so it is requeued as a message of this router

	// The following apply only to the jobs of a named subscription (topic_jobs.go).
	causeUnwanted     // the subscription leaves out the messages of its own client
	causeUndecided    // its filter is too costly, and there is no other router to try it
	causeNoWorker     // the subscription has ended with its last worker
	causeUnsubscribed // a client or an operator has ended it
	causeAbandoned    // its workers have not come back in time
	causeDroppedLoose // the same for a loose subscription, which also ends when it is full
	causeNotKept      // a loose subscription has not accepted the message, and cannot keep it

	causes // the number of causes
)

// A dropRule says how messages are counted when they are dropped for a cause, and what their sender hears.
type dropRule struct {
	counting dropCounting
	counter  DropCause // for countIfUnnoticed and countAlways
	outcome  dropOutcome
	// loss describes the drop as the loss of a subscription. If it is empty, a job is described by its own history.
	loss lossCause
	// publisher says how a job that a named subscription drops affects the outcome for its publisher.
	publisher publisherOutcome
	// reroutes says that the message may be routed again instead of being settled.
	reroutes bool
}

// A dropCounting says in which counter of its address a dropped message appears.
type dropCounting uint8

const (
	countElsewhere   dropCounting = iota // in none here: the message is routed again, or its shares are counted as they end
	countIfUnnoticed                     // as lost, unless its sender or the previous router learns of it (Address.undelivered)
	countAlways                          // as lost, whatever its sender learns
	countIfCutOff                        // like countIfUnnoticed if this router has aborted it; otherwise its link counts it
	countAsReturn                        // as given back to the previous router
	countAsGone                          // as Stats.countGone decides, which also chooses the outcome
)

// A dropOutcome selects the outcome of a dropped message.
type dropOutcome uint8

const (
	outcomeReleased    dropOutcome = iota
	outcomeFailed                  // modified with delivery-failed
	outcomeUndelivered             // released, unless a receiver has had the message
	outcomeExpired                 // modified with undeliverable-here
	outcomeAborted                 // the reason for which this router has aborted the message, or none
	outcomeOfAttempts              // the result of its retry rounds
	outcomeAbandoned               // rejected, with the name of the subscription
	outcomeNotKept                 // the same
	outcomeUndecided               // the same
	outcomeDisplaced               // rejected, with the advice to send it again
	outcomeHiddenGroup             // rejected, with the limit on the size of the properties
)

// A publisherOutcome says what a publisher hears of a job that a named subscription has dropped.
type publisherOutcome uint8

const (
	publisherRejected publisherOutcome = iota
	publisherExcused                   // see links.Job.Excuse
	publisherWaived                    // see links.Job.Waive
)

// dropRules has a row for each cause.
var dropRules = [causes]dropRule{
	causeNoReceiver:   {reroutes: true, loss: lossNoWorker},
	causeReceiverLeft: {reroutes: true},
	causeGone:         {reroutes: true, counting: countAsGone},
	causeOrphaned:     {reroutes: true},
	causeUnwanted:     {},

	causeExpired:  {counting: countIfUnnoticed, counter: DropExpired, outcome: outcomeExpired, loss: lossExpired},
	causeAborted:  {counting: countIfCutOff, counter: DropFailed, outcome: outcomeAborted, publisher: publisherExcused},
	causeSlow:     {counting: countAlways, counter: dropSlow, outcome: outcomeFailed, loss: lossSkipped},
	causeUnread:   {counting: countIfUnnoticed, counter: dropUnread},
	causeReturned: {counting: countAsReturn, outcome: outcomeOfAttempts},

	causeSenderLeft:  failure(outcomeFailed, lossSenderLeft),
	causeNoConsumer:  failure(outcomeFailed, ""),
	causeSetAside:    failure(outcomeFailed, ""),
	causeShutdown:    failure(outcomeFailed, lossShutdown),
	causeRefused:     failure(outcomeOfAttempts, ""),
	causeDisplaced:   failure(outcomeDisplaced, lossDisplaced),
	causeHiddenGroup: failure(outcomeHiddenGroup, ""),

	causeUndecided:    missedEvent(outcomeUndecided, lossFilter, publisherRejected),
	causeNoWorker:     missedEvent(outcomeUndelivered, lossNoWorker, publisherExcused),
	causeAbandoned:    missedEvent(outcomeAbandoned, lossAbandoned, publisherRejected),
	causeUnsubscribed: missedEvent(outcomeUndelivered, lossUnsubscribed, publisherWaived),
	causeDroppedLoose: missedEvent(outcomeUndelivered, lossDroppedLoose, publisherWaived),
	causeNotKept:      missedEvent(outcomeNotKept, lossNotKept, publisherRejected),
}

// failure returns the rule for a message that the router gives up.
func failure(outcome dropOutcome, loss lossCause) dropRule {
	return dropRule{counting: countIfUnnoticed, counter: DropFailed, outcome: outcome, loss: loss}
}

// missedEvent returns the rule for a job that a named subscription cannot deliver.
func missedEvent(outcome dropOutcome, loss lossCause, publisher publisherOutcome) dropRule {
	return dropRule{counting: countIfUnnoticed, counter: DropNoDestination, outcome: outcome, loss: loss, publisher: publisher}
}

func (why cause) rule() *dropRule { return &dropRules[why] }

// dropReasons has the words of the message log for the causes that the outcome does not explain.
var dropReasons = [causes]string{
	causeSlow:         "its receiver was too slow",
	causeSenderLeft:   "its sender left while the address was full",
	causeUnread:       "the client does not read its replies",
	causeShutdown:     "the router stopped",
	causeNoWorker:     "its subscription ended",
	causeUnsubscribed: "its subscription ended",
	causeDroppedLoose: "its subscription ended",
}
