package settle

import (
	"bytes"
	"cmp"

	"sluice/amqp/messaging"
)

// This file decides how the final end of a message is reported and counted: whether the sender gets the outcome, whether a
// subscription has missed the message, and whether it counts as lost. In general, a message counts as lost only if its
// sender will not notice the failure, and only at one router. A fan-out is a message with several destinations, each of
// which gets one part or copy.

// A Sender classifies the sender of a message by how it acts on the outcome.
//
// A pre-settled message normally travels unsettled between sluice routers, although the link of one address on an edge
// connection may carry it settled. The router that first received it pre-settled gets its outcome, and is the only router
// that counts it as lost. The exceptions are an expired message, and a multicast copy for a slow receiver or a lost router.
// These count at the router that drops them.
type Sender uint8

const (
	Resends            Sender = iota // the sender acts on a failure
	IgnoresOutcome                   // it has sent the message unsettled, but ignores the outcome
	Presettled                       // it has sent the message pre-settled to this router
	PresettledUpstream               // it has sent the message pre-settled to an earlier router
)

// A Loss says under which cause a message counts as lost.
type Loss uint8

const (
	NotLost  Loss = iota // the message has arrived, its sender will notice, or it is counted elsewhere
	Unwanted             // no filter has selected the message, which is not a loss
	LostNoReceiver
	LostFailed
	LostExpired
)

// A Verdict says whether the end of a message is reported to its sender, and how it counts in the drop counters and in the
// balance (the statistics of how the messages of an address have ended).
type Verdict struct {
	Fate   Fate // how the message counts in the balance
	Report bool // the sender gets the outcome
	Missed bool // the message's subscription, if any, counts it as not processed
	Final  bool // Missed is set, and the outcome is the receiver's own
	Loss   Loss // how the message counts in the drop counters
	IfLast bool // the loss counts only if no other part of the fan-out has found a receiver
}

// A Cause is the event that has ended an outgoing delivery.
type Cause uint8

const (
	ByTransfer Cause = iota // the delivery was sent settled, or aborted
	ByReceiver              // the receiver has settled it
	BySender                // the sender has settled it first
	ByLinkEnd               // its link has ended
	ByLink                  // the outgoing link has dropped it unsent
	ByAddress               // the address has dropped it unsent
)

// An End describes an outgoing delivery that has ended and is not tried again.
type End struct {
	Cause Cause
	Told  messaging.StateKind // the outcome that the sender was sent before the receiver settled, if any

	Sender        Sender
	SenderWaits   bool // the sender waits for this outcome
	FromRouter    bool // the message is a router's own control message
	FromService   bool // the message is a reply from management
	Aborted       bool // the incoming transfer was aborted
	Expired       bool // the message's ttl has run out
	Fanout        bool // the delivery is one of several copies of the message
	Shared        bool // the message is for a shared subscription
	Abandoned     bool // the sender has been given an outcome because the receiver is too slow
	AcceptedEarly bool // the sender was sent accepted as soon as the message had been queued or sent

	Queue    bool // the receiver expects a queue, or the address is one; needed only with AcceptedEarly
	ToRouter bool // the peer of the outgoing link is a router
	Detached bool // the peer has detached the link without an error; needed only with ByLinkEnd
}

// OnEnd returns the verdict for an outgoing delivery that has ended with outcome, which is nil if there is none. An
// accepted outcome is reported like any other if the sender waits for it, and never counts as lost.
func OnEnd(e End, m Message, outcome *messaging.DeliveryState) Verdict {
	v := Verdict{Report: outcome != nil && e.SenderWaits}
	switch {
	case outcome == nil && e.Cause == BySender && e.Told != messaging.StateNone: // the receiver settles second
		e.Cause = ByReceiver
		v.Missed = e.missed(e.Told)
	case outcome != nil && outcome.Kind != messaging.StateAccepted:
		v.Missed = e.missed(cmp.Or(e.Told, CountedAs(outcome)))
		v.Loss = e.loss(outcome)
	}
	v.Missed = v.Missed || (m.Job && e.Cause == ByLink && !e.Aborted) // the job is too large for its worker
	v.Final = v.Missed && e.Cause == ByReceiver && (!e.AcceptedEarly || !e.Queue)
	if e.Fanout && v.Loss != NotLost {
		// A multicast message is not lost because one receiver has detached, unless that was its last receiver.
		v.IfLast = v.Loss == LostNoReceiver || (e.Cause == ByLinkEnd && !e.ToRouter)
	}
	return v.withFate(e.fate(m, outcome))
}

// missed reports whether the message's subscription counts it as not processed, given the kind of its outcome.
func (e End) missed(kind messaging.StateKind) bool {
	unsubscribed := e.Cause == ByLinkEnd && (e.Detached || !e.ToRouter)
	switch {
	case e.Cause == ByAddress: // the address counts the message itself
		return false
	case e.FromRouter, e.Aborted:
		return false
	case e.Abandoned && e.Shared: // it was counted when it was abandoned
		return false
	case e.AcceptedEarly: // the sender has already been sent accepted, so only this count shows a failure
		return kind != messaging.StateAccepted
	case unsubscribed && !e.Shared:
		return false
	case kind == messaging.StateRejected: // the sender of a pre-settled message does not see a rejection
		return e.Sender == Presettled || e.Sender == PresettledUpstream
	}
	return kind == messaging.StateReleased || kind == messaging.StateModified
}

// loss returns the cause under which a message with an outcome other than accepted counts as lost.
func (e End) loss(outcome *messaging.DeliveryState) Loss {
	released := outcome.Kind == messaging.StateReleased || Has(outcome, KeyReleased)
	branchLost := e.Cause == ByLinkEnd && e.Fanout && e.ToRouter
	switch {
	case branchLost && e.Sender == PresettledUpstream: // the first router cannot see this in the combined outcome
		return LostFailed
	case !e.unnoticed():
		return NotLost
	case released && (e.Cause != ByLink || e.Aborted):
		return LostNoReceiver
	case e.Cause == ByLinkEnd, outcome.Kind == messaging.StateRejected:
		return LostFailed
	case e.expiredDownstream(outcome):
		return LostExpired
	case e.Cause != ByReceiver, e.Fanout:
		return NotLost
	case bytes.Equal(outcome.Raw, Failed.Raw), Has(outcome, KeyReturned):
		return LostFailed
	}
	return NotLost
}

// expiredDownstream reports whether a later router has dropped the message for its ttl. That router does not know that
// the sender ignores the outcome, so it has not counted a loss.
func (e End) expiredDownstream(outcome *messaging.DeliveryState) bool {
	byRouter := e.Cause == ByReceiver && e.ToRouter && !e.AcceptedEarly
	if !byRouter || !e.Expired || e.Sender != IgnoresOutcome {
		return false
	}
	modified, err := messaging.ParseModified(*outcome)
	return err == nil && modified.UndeliverableHere
}

// unnoticed reports whether the sender will not notice a failure, so that this router's drop counters have to show it.
func (e End) unnoticed() bool {
	switch {
	case e.Sender == Presettled && !e.FromRouter:
		return !e.FromService // a management reply whose client has given up is not a loss
	case e.AcceptedEarly:
		return e.Queue // otherwise its subscription counts it
	}
	return e.Sender == IgnoresOutcome && !e.Abandoned
}

// OnDrop is like OnEnd, for a message or a part of a fan-out that is dropped without an outgoing delivery. The address that
// drops it knows the cause, and keeps its own counters. The caller needs to set only the fields Sender, Fanout, Aborted and
// Expired of e.
func OnDrop(e End, m Message, outcome *messaging.DeliveryState) Verdict {
	sender := e.Sender
	fanout := e.Fanout
	v := Verdict{Report: sender != Presettled}
	switch {
	case sender == Resends, sender == PresettledUpstream:
	case IsUnmatched(outcome):
		v.Loss = Unwanted
	case fanout && outcome.Kind == messaging.StateReleased:
		v.Loss = LostNoReceiver
	case !fanout && CountedAs(outcome) != messaging.StateAccepted:
		v.Loss = LostNoReceiver
	}
	v.IfLast = fanout && v.Loss != NotLost
	return v.withFate(e.fate(m, outcome))
}
