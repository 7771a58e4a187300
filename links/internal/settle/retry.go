package settle

import "sluice/amqp/messaging"

// Keep is why an address has kept the bytes of a message after sending it. See links.Keep for the values.
type Keep uint8

const (
	KeepNot Keep = iota
	KeepForReturn
	KeepForLoss
	KeepForRefusal
	KeepForRollback
	KeepForRelease
)

// Outgoing is the state of an outgoing delivery.
type Outgoing struct {
	Keep      Keep
	Sent      bool // its last transfer has been written, and it is unsettled
	Told      bool // the sender has been told an outcome that the receiver has not settled
	Abandoned bool // the sender has been given an outcome because the receiver is too slow

	ToHop       bool // it goes to another router, and not to the link of one receiver
	PeerReturns bool // the peer is a router whose released means that no receiver has had the message
	Transacted  bool // the receiver uses transactions
	Queue       bool // the receiver expects a queue, and may prefetch more than it processes
}

// answered reports whether the sender has an outcome, which another attempt could contradict.
func (o Outgoing) answered() bool { return o.Told || o.Abandoned }

// Retries is a set of events after which a message can be sent again, even if its sender has gone.
type Retries uint8

const (
	AfterReturn   Retries = 1 << iota // the next router returns it
	AfterRollback                     // the receiver rolls it back
	AfterRelease                      // the receiver leaves in good order without having processed it
	AfterRefusal                      // a worker of a shared subscription or work queue refuses it
	AfterLoss                         // the receiver is lost
)

// Any reports whether r has one of the events.
func (r Retries) Any(events Retries) bool { return r&events != 0 }

// Retries returns the events that the delivery is still kept for.
func (o Outgoing) Retries() (r Retries) {
	if o.Keep != KeepNot && o.PeerReturns {
		r |= AfterReturn
	}
	if o.Keep < KeepForLoss || o.answered() {
		return r
	}
	if o.Transacted {
		r |= AfterRollback
	}
	if o.Queue {
		r |= AfterRelease
	}
	if o.Keep == KeepForRefusal {
		r |= AfterRefusal
	}
	if o.Keep == KeepForLoss || o.Keep == KeepForRefusal {
		r |= AfterLoss
	}
	return r
}

// NeedsOutcome reports whether the message may still come back, so that it stays unsettled when its sender settles.
func NeedsOutcome(o Outgoing) bool {
	if o.Keep == KeepNot || o.Told {
		return false
	}
	return o.Retries() != 0 || o.ToHop && o.Sent
}

// An Action is what to do with an outgoing delivery.
type Action uint8

const (
	Report         Action = iota // pass on the receiver's state, or its default outcome if it has left
	ReportReleased               // end it as released
	ReportFailed                 // end it as lost with its link
	Retry                        // have the address send it again
	RetryFailed                  // likewise, and count the loss of the receiver as an attempt
	RetrySame                    // send it again to the same subscriber
	RetryOthers                  // offer it to the workers that have not refused it
	GiveBack                     // the next router has returned it: the address sends it elsewhere, or further back
	FailOldest                   // decide again: for the oldest message with ExitLost, for all later ones with ExitClean
	DeadLetter                   // give it back to its work queue, which sends it to the dead-letter address
)

// A Disposition is the situation in which a receiver gives a state.
type Disposition struct {
	Outgoing
	SenderSettled bool // nobody waits for the outcome
	AwaitsBroker  bool // the peer is a router, and the message is to outlast the outage of a broker
	Job           bool // the message is at a work queue
	DeadLetters   bool // the job has a dead-letter address at this router
	LastRollback  bool // one more failed attempt would reach the limit for rollbacks
	LinkGone      bool // the state comes from a transaction that has outlasted the link
	// Closing says that Qpid JMS has stopped the link. For a consumer that is closed before its messages are
	// acknowledged, it then releases what it has prefetched, and detaches later.
	Closing bool
}

// OnDisposition decides what follows from a receiver's state. That is Report if the message is accepted or not kept.
func OnDisposition(d Disposition, state messaging.DeliveryState) Action {
	again := d.redelivers(state)
	switch {
	case again && d.Keep != KeepForRollback:
		return Retry
	case again && !d.LinkGone:
		return RetrySame
	case d.DeadLetters && d.Retries().Any(AfterRefusal) && RefusesForGood(state):
		return DeadLetter
	case d.refused(state):
		return RetryOthers
	case d.returned(state):
		return GiveBack
	}
	return Report
}

// redelivers reports whether the receiver has rolled the message back, or has released it unseen.
func (d Disposition) redelivers(state messaging.DeliveryState) bool {
	switch retries := d.Retries(); {
	case !d.Sent, (d.LastRollback || d.Job) && CountsAsAttempt(state): // a job that is rolled back counts as refused
		return false
	case retries.Any(AfterRollback):
		return asksAgain(state)
	case retries.Any(AfterRelease) && !retries.Any(AfterRefusal):
		return d.Closing && state.Kind == messaging.StateReleased
	}
	return false
}

func (d Disposition) refused(state messaging.DeliveryState) bool {
	if !d.Retries().Any(AfterRefusal) {
		return false
	}
	r, ok := ParseRefusal(state, d.PeerReturns)
	// The next router passes a failure on as it is if it could not keep the job, or lacks the setting.
	return ok || d.Job && r.Workers == unnamedWorkers && !Has(&state, KeyReturned)
}

// returned reports whether the next router has returned the message. A plain hop does not say whether a receiver has
// had it, so its outcomes are for the sender, unless that cannot act on them and the message would be lost.
func (d Disposition) returned(state messaging.DeliveryState) bool {
	wouldBeLost := d.ToHop && d.SenderSettled || d.AwaitsBroker
	mayReturn := d.PeerReturns || d.Sent && wouldBeLost
	if d.Keep == KeepNot || !mayReturn {
		return false
	}
	return state.Kind == messaging.StateReleased || d.Keep >= KeepForLoss && Has(&state, KeyReturned)
}

// An Exit says what the end of a link means for the messages that its receiver has not settled.
//
//	state       the receiver                                   its unsettled messages
//	ExitLost    is lost, reports an error, or is no client     have failed
//	ExitSilent  leaves without ever having given an outcome    the oldest has failed; then ExitClean
//	ExitClean   leaves otherwise                               are released
//	ExitFinal   leaves, and its default outcome refuses them   get that outcome
//	ExitBlames  ends the link over its only message            is rejected with the link's error
//	ExitForced  is disconnected so that it reconnects          are sent again if kept; otherwise have failed
//
// A silent one may process messages and never settle them. Each of its visits therefore costs one attempt.
type Exit uint8

const (
	ExitLost Exit = iota
	ExitSilent
	ExitClean
	ExitFinal
	ExitBlames
	ExitForced
)

// A LinkEnd is the situation of an unsettled delivery whose link has ended.
type LinkEnd struct {
	Outgoing
	Exit     Exit
	Fanout   bool // it is one of several copies
	Complete bool // all of the message has arrived
	// EdgeDetached says that an edge router has detached the link, which it does only when it has settled all that it
	// took from it.
	EdgeDetached bool
	DeadLetters  bool // see Disposition
}

// OnLinkEnd decides what follows for such a delivery.
func OnLinkEnd(e LinkEnd) Action {
	exit := e.Exit
	if e.Fanout || e.answered() || !e.Sent {
		exit = ExitLost
	}
	switch retries := e.Retries(); {
	case e.EdgeDetached && retries.Any(AfterReturn) && !e.Told:
		return GiveBack
	case exit == ExitSilent:
		return FailOldest
	case exit == ExitFinal && e.DeadLetters && retries.Any(AfterRefusal):
		return DeadLetter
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

// outlastsReceiver reports whether the message goes to another receiver however this one has left.
func (e LinkEnd) outlastsReceiver() bool {
	return e.Retries().Any(AfterLoss) && (e.Complete || e.Keep == KeepForRefusal)
}
