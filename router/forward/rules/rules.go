package rules

import (
	"math"
	"time"

	"sluice/links/settle"
)

// A Peer is the kind of peer from which this router has received a message.
type Peer uint8

// The kinds of peer.
const (
	Client  Peer = iota
	Service      // a part of this process, such as management
	Router       // another router, which normally still has the message
	Broker       // a broker, which still has the message and retries it itself
	Disk         // this router's spool, which still has the job, and whose original sender has heard accepted
)

// An Origin says from which kind of peer a message has come, and whether this router has taken responsibility for it.
type Origin struct {
	Peer       Peer
	Event      bool // the address is a named subscription, and no other router would send the message to it again
	Accepted   bool // this router has accepted the job in place of a worker
	DeadLetter bool // the message is a job that another queue has given up
}

// A Rules combines the state of an address with the origin of a message. Its methods decide whether that message is kept after sending,
// waits for a receiver, is accepted on arrival or is retried.
type Rules struct {
	Address
	From Origin
}

// IsJob reports whether the message is a job, which waits for a receiver and is retried. Messages at a work queue and dead letters are
// jobs. A broker's message is one only if this router has accepted it, because otherwise the broker retries it.
func (r Rules) IsJob() bool {
	return (r.WorkQueue || r.From.DeadLetter) && (r.From.Peer != Broker || r.From.Accepted)
}

// An Attempt describes a message and the receiver to which it is about to be sent.
type Attempt struct {
	Presettled bool
	Complete   bool // all of the message has arrived
	Crowded    bool // the receiver has so many unsettled messages that optional keeping stops
	Transacted bool // the receiver may roll the message back
	Prefetches bool // the receiver expects a queue, and may leave without having processed the message
	// Protectable says that a client has sent it directly and still relies on it, and that this router would learn of the receiver's departure.
	Protectable bool
	SpareMemory bool // keeping the message would not slow its sender down
	MayReturn   bool // the receiver is a router that may give the message back, and the address can afford to keep it
}

// Keep returns the events for which a message is kept after it has been sent. Unsettled jobs need no limit on their number,
// because the credit of their senders bounds it.
func (r Rules) Keep(m Attempt) settle.Keep {
	// Routers send streamed multicasts in an agreed sequence, which a second attempt at a subscription would break.
	job := r.WorkQueue && r.From.Peer != Broker && (m.Complete || !r.Subscription.IsNamed())
	awaited := !m.Presettled && m.Complete
	protected := r.Holds() && awaited && m.Protectable && !m.Crowded
	switch {
	case job && !m.Presettled:
		return settle.KeepForRefusal
	case !m.Crowded && ((job && r.Subscription != Shared) || r.From.DeadLetter || r.From.Accepted):
		return settle.KeepForRefusal
	case r.Redeliver && awaited && (r.Subscription != NoSubscription || r.Groups): // if a broker resent it, other subscribers would get it twice, or its group be out of order
		return settle.KeepForRefusal
	case r.Redeliver && awaited, m.Transacted, m.Prefetches && protected:
		return settle.KeepForLoss
	case m.Prefetches && !m.Crowded:
		return settle.KeepForRelease
	case protected && m.SpareMemory:
		return settle.KeepForDeparture
	case m.MayReturn:
		return settle.KeepForReturn
	}
	return settle.KeepNot
}

// Unroutable describes a message for which its address has no destination.
type Unroutable struct {
	Subscribed bool // its named subscription still exists
	Loose      bool // that subscription is absent, and only the publisher's router can accept the message for it
	Unwanted   bool // no filter selects it
	Undecided  bool // the filter of its subscription is too costly for this router to evaluate
	// AwaitsUplink says that the subscription has workers behind this edge router's uplink, whose link is not attached yet.
	AwaitsUplink bool
	Held         bool // it is an ordinary message of a client that is still attached, and Address.Holds is true
	Settled      bool // its sender does not wait for an outcome
	Stored       bool // it has come from a broker by way of another router
	FromEdge     bool // it has come from an edge router, on a link whose credit follows that of the receivers
	Stopping     bool // this router is shutting down
}

// A Wait says whether a message waits for a receiver.
type Wait uint8

// The results of Rules.Wait.
const (
	WaitNot            Wait = iota
	WaitForReceiver         // until one attaches, or the ttl runs out
	WaitForSuccessor        // only during the pause between two receivers that keeps messages in order
	WaitUnlessSentBack      // like WaitForReceiver, unless its edge router has got a receiver of its own
)

func waitIf(condition bool) Wait {
	if condition {
		return WaitForReceiver
	}
	return WaitNot
}

// Wait returns whether a message stays queued although it has no destination. Normally a job waits at its sender's router, and
// later routers return it.
func (r Rules) Wait(m Unroutable) Wait {
	switch from := r.From; {
	case r.Subscription.IsNamed() && m.Unwanted:
		return WaitNot
	case r.Subscription.IsNamed() && m.Undecided: // only another router could evaluate the filter
		return waitIf(from.Event && m.AwaitsUplink)
	case from.Event:
		return waitIf(m.Subscribed)
	case from.DeadLetter, from.Accepted:
		return waitIf(r.KeepsJobs())
	case m.Held:
		return WaitForReceiver
	case from.Peer == Broker && r.Groups: // later jobs of its group could overtake it on its way back
		return waitIf(!m.Settled && !m.Stopping)
	case !r.WorkQueue, from.Peer == Broker, m.Stored:
		return WaitForSuccessor
	case from.Peer != Router:
		return WaitForReceiver
	case r.IsSerial() && m.FromEdge && !m.Settled && !m.Loose: // later jobs could overtake it on its way back
		return WaitUnlessSentBack
	}
	return WaitForSuccessor
}

// An Acceptance says when the sender of a message hears accepted.
type Acceptance uint8

// The results of Rules.Acceptance. A job is accepted on arrival only if the router has memory for it, and is not shutting down.
const (
	AcceptWhenDone      Acceptance = iota // when a receiver has accepted it
	AcceptUnlessDurable                   // on arrival, unless it is durable or has expired
	AcceptOnArrival
	AcceptWhenStored // when it has been flushed to this router's disk, which needs no spare memory and goes on during a shutdown
)

// Acceptance returns when a message is accepted. The argument says that a neighbour which is shutting down hands it over.
func (r Rules) Acceptance(handedOver bool) Acceptance {
	switch {
	case r.Stores() && (r.From.Peer == Client || r.From.DeadLetter):
		return AcceptWhenStored
	case r.AcceptsOnArrival() && r.From.Peer == Client:
		return AcceptUnlessDurable
	case r.WorkQueue && handedOver:
		return AcceptOnArrival
	}
	return AcceptWhenDone
}

const (
	// DefaultRetry is the time for which a failing job is retried if its queue does not set retrySeconds.
	DefaultRetry = 5 * time.Minute
	// BriefRetry is the time for which a failing event may hold up others at a durable subscription that is not declared: its
	// publisher, and the later events if the subscription is exclusive. It outlasts the failover of a worker's database.
	BriefRetry = 15 * time.Second
	// Forever is a time that only the ttl of a message ends.
	Forever = time.Duration(math.MaxInt64)
)

// Retried describes a message whose attempts fail.
type Retried struct {
	Unattended bool // no sender would send it again
	ForBroker  bool // its address is a waypoint, whose messages pass through a broker
}

// RetryPeriod returns for how long a message is retried if it keeps failing. For 0, it gets only the minimum number of attempts.
func (r Rules) RetryPeriod(m Retried) time.Duration {
	switch {
	case r.Subscription == Shared: // its failing job holds up a publisher, and with it all other subscribers
		return 0
	case m.ForBroker: // the only jobs of a waypoint are dead letters
		return Forever
	case r.RetrySeconds != 0:
		return time.Duration(r.RetrySeconds) * time.Second
	case r.DeadLetter == "" && (r.From.DeadLetter || m.Unattended || r.From.Peer == Disk): // giving it up would lose it
		return Forever
	case r.Subscription == Durable:
		return BriefRetry
	}
	return DefaultRetry
}

// A Failure describes a message that ends without having been processed.
type Failure struct {
	OwnJob  bool // it is a job, and this router is the one at which it has entered the network
	Aborted bool // its sender has not sent all of it
	Looping bool // it has passed as many dead-letter addresses as a message may
}

// An End says what becomes of a message that is not processed.
type End uint8

// The results of Settings.End.
const (
	EndWithOutcome  End = iota // its last outcome goes to its sender, or to the previous router
	EndAsDeadLetter            // it becomes a job for the dead-letter address
	EndGivenUp                 // the address takes the job back for its dead-letter address, but cannot move it there
)

// End returns what becomes of a message that is not processed. Only the job's first router makes a dead letter, so that happens once.
func (s *Settings) End(m Failure) End {
	switch {
	case s.DeadLetter == "", !m.OwnJob, m.Aborted:
		return EndWithOutcome
	case !s.WorkQueue, m.Looping:
		return EndGivenUp
	}
	return EndAsDeadLetter
}
