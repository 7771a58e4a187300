package settle

import "sluice/amqp/messaging"

// This file decides whether a message is sent again after its receiver has sent a delivery state (OnDisposition), or after
// its outgoing link has ended (OnLinkEnd). That is possible only if the address has kept the message's bytes.
//
// A worker is a receiver of a shared subscription (a subscription to a topic whose receivers compete) or of a work queue (an
// address that retries failed messages), and a job is a message at a work queue. A worker refuses a message by releasing it,
// or by modifying it without undeliverable-here. The next router returns a message to have it sent elsewhere.

// Outgoing is the state of an outgoing delivery.
type Outgoing struct {
	Keep      Keep
	Sent      bool // its last transfer has been written, and it is unsettled
	Told      bool // the sender has been sent an outcome that the receiver has not settled yet
	Abandoned bool // the sender has been given an outcome because the receiver is too slow

	ToHop       bool // the delivery goes to a next-hop router, and not over the link of one receiver
	PeerReturns bool // the peer is a router, and released from it means that no receiver has had the message
	Transacted  bool // the receiver uses transactions
	Queue       bool // the receiver expects a queue, and may prefetch more than it processes
}

// answered reports whether the sender has an outcome, which another attempt could contradict.
func (o Outgoing) answered() bool { return o.Told || o.Abandoned }

// Retries returns the events after which the delivery can still be sent again. Once the sender has an outcome, only a
// return remains.
func (o Outgoing) Retries() Retries {
	possible := AfterRefusal | AfterLoss | AfterFailure
	if o.Transacted {
		possible |= AfterRollback
	}
	if o.Queue {
		possible |= AfterRelease
	}
	if o.answered() {
		possible = 0
	}
	if o.PeerReturns {
		possible |= AfterReturn
	}
	return Retries(o.Keep) & possible
}

// NeedsOutcome reports whether the message may still come back, so that the outgoing delivery must stay unsettled when the
// sender settles. A sender that settles gives up the protection against a receiver's departure, unless the address asks for it.
func NeedsOutcome(o Outgoing) bool {
	switch {
	case o.Keep == KeepNot || o.Told:
		return false
	case o.Keep == KeepForDeparture:
		return o.Retries()&^AfterLoss != 0
	}
	return o.Retries() != 0 || (o.ToHop && o.Sent)
}

// An Action is what to do with an outgoing delivery.
type Action uint8

const (
	Report         Action = iota // pass on the receiver's state, or the link's default outcome if the link has ended
	ReportReleased               // end the delivery as released
	ReportFailed                 // end the delivery as lost with its link
	Retry                        // give the message back to its address, which sends it again
	RetryFailed                  // like Retry, but the loss of the receiver counts as a failed attempt
	RetrySame                    // send it again to the same subscriber
	RetryOthers                  // offer it to the workers that have not refused it
	GiveBack                     // the next router has returned it: the address sends it elsewhere, or further back
	FailOldest                   // decide again: for the oldest message with ExitLost, for all later ones with ExitClean
	ReturnFinal                  // the receiver has refused it for good: give it back to its address, which has asked for it
)

// A Disposition describes an outgoing delivery at the moment when its receiver sends a delivery state.
type Disposition struct {
	Outgoing
	SenderSettled bool // the sender does not wait for the outcome
	AwaitsBroker  bool // the peer is a router, and the message is to outlast the outage of a broker
	Job           bool // the message is at a work queue
	WantedBack    bool // the address wants the message back if it is refused for good
	LastRollback  bool // one more failed attempt would reach the limit for rollbacks
	LastRepeat    bool // the subscriber has had its last attempt at the message
	LinkGone      bool // the state comes from a transaction that has outlasted the link
	// Closing says that Qpid JMS has stopped the link. For a consumer that is closed before its messages are
	// acknowledged, it then releases what it has prefetched, and detaches later.
	Closing bool
}

// OnDisposition returns the action for a delivery state from the receiver. The action is Report if the message is accepted,
// or was not kept.
func OnDisposition(d Disposition, state messaging.DeliveryState) Action {
	redeliver := d.redelivers(state)
	switch {
	case redeliver && d.Keep&sameReceiver == 0:
		return Retry
	case redeliver && !d.LinkGone:
		return RetrySame
	case d.WantedBack && d.Retries().Any(AfterRefusal) && RefusesForGood(state):
		return ReturnFinal
	case d.refused(state):
		return RetryOthers
	case d.returned(state):
		return GiveBack
	}
	return Report
}

// redelivers reports whether the receiver has rolled the message back, has released it unseen, or is a subscriber that has
// failed to process it.
func (d Disposition) redelivers(state messaging.DeliveryState) bool {
	switch retries := d.Retries(); {
	case !d.Sent, (d.LastRollback || d.Job) && CountsAsAttempt(state): // a job that is rolled back counts as refused
		return false
	case retries.Any(AfterRollback):
		return asksForRedelivery(state)
	case retries.Any(AfterFailure):
		return !d.LastRepeat && asksForRedelivery(state)
	case retries.Any(AfterRelease) && !retries.Any(AfterRefusal):
		return d.Closing && state.Kind == messaging.StateReleased
	}
	return false
}

// refused reports whether state is a worker's refusal, after which other workers may get the message.
func (d Disposition) refused(state messaging.DeliveryState) bool {
	if !d.Retries().Any(AfterRefusal) || IsUnmatched(&state) {
		return false
	}
	r, ok := ParseRefusal(state, d.PeerReturns)
	if ok {
		return true
	}
	// The next router passes a worker's failure on unchanged if it could not keep the job, or if the address is not
	// configured as a work queue there. For a job, that counts as a refusal too.
	return d.Job && r.Workers == unnamedWorkers && !Has(&state, KeyReturned)
}

// returned reports whether the next router has returned the message. A next hop without PeerReturns does not indicate
// whether a receiver has had the message. Its outcomes therefore go to the sender, unless the sender cannot act on them and
// the message would be lost.
func (d Disposition) returned(state messaging.DeliveryState) bool {
	wouldBeLost := (d.ToHop && d.SenderSettled) || d.AwaitsBroker
	mayReturn := d.PeerReturns || (d.Sent && wouldBeLost)
	if d.Keep == KeepNot || !mayReturn {
		return false
	}
	switch {
	case state.Kind == messaging.StateReleased:
		return true
	case d.Keep == KeepForDeparture: // the sender has to learn that a broker may have stored the message
		return DepartureOf(&state) != NoDeparture || (Has(&state, KeyReturned) && !Has(&state, KeyAtBroker))
	}
	return d.Keep.WithinQuota() && Has(&state, KeyReturned)
}

// An Exit says what the end of a link means for the messages that its receiver has not settled.
//
//	value       the receiver                                     its unsettled messages
//	ExitLost    is lost, reports an error, or is not a client    have failed
//	ExitSilent  detaches without ever having given an outcome    the oldest has failed; the others as for ExitClean
//	ExitClean   detaches cleanly in any other case               are released
//	ExitFinal   detaches, and its default outcome refuses them   get that outcome
//	ExitBlames  ends the link because of its only message        that message is rejected with the link's error
//	ExitForced  is disconnected so that it reconnects            are sent again if kept; otherwise have failed
//
// A silent receiver may be processing messages without ever settling them. Each of its links therefore costs the oldest
// message one attempt.
type Exit uint8

const (
	ExitLost Exit = iota
	ExitSilent
	ExitClean
	ExitFinal
	ExitBlames
	ExitForced
)

// A LinkEnd describes an unsettled outgoing delivery whose link has ended.
type LinkEnd struct {
	Outgoing
	Exit     Exit
	Fanout   bool // the delivery is one of several copies of the message
	Complete bool // all of the message has arrived
	// EdgeDetached says that an edge router has detached the link. It does that only after it has settled all deliveries
	// that it took from the link, so the others can be sent elsewhere.
	EdgeDetached bool
	WantedBack   bool // as in Disposition
}

// OnLinkEnd returns the action for an unsettled delivery whose link has ended.
func OnLinkEnd(e LinkEnd) Action {
	exit := e.Exit
	if e.Fanout || e.answered() || !e.Sent {
		exit = ExitLost
	}
	switch retries := e.Retries(); {
	case e.EdgeDetached && retries.Any(AfterReturn) && !e.Told:
		return GiveBack
	case e.Keep == KeepForDeparture && exit != ExitFinal && e.outlastsReceiver():
		return RetryFailed // unlike a queue consumer, the receiver has not said which messages its application has seen
	case exit == ExitSilent:
		return FailOldest
	case exit == ExitFinal && e.WantedBack && retries.Any(AfterRefusal):
		return ReturnFinal
	case exit == ExitFinal:
		return Report
	case exit == ExitClean && (e.outlastsReceiver() || retries.Any(AfterRelease)):
		return Retry
	case exit == ExitClean:
		return ReportReleased
	case e.outlastsReceiver(), exit == ExitForced && retries.Any(AfterRelease):
		return RetryFailed
	}
	return ReportFailed
}

// outlastsReceiver reports whether the message can go to another receiver even if this receiver was lost.
func (e LinkEnd) outlastsReceiver() bool {
	return e.Retries().Any(AfterLoss) && (e.Complete || e.Keep.Covers(AfterRefusal))
}
