package settle

import (
	"bytes"
	"cmp"

	"sluice/amqp/messaging"
)

// A Sender says what the sender of a message does with its outcome.
//
// A pre-settled message crosses between sluice routers unsettled. The router that received it settled hears its
// outcome, and is the only one that counts it as lost. The exceptions are an expired message and a multicast copy for a
// slow receiver or a lost router, which count where they are dropped.
type Sender uint8

const (
	Resends            Sender = iota // it acts on a failure
	IgnoresOutcome                   // it has sent the message unsettled, but does not
	Presettled                       // it has sent the message settled to this router
	PresettledUpstream               // or to an earlier one
)

// A Loss says under which cause a message counts as lost.
type Loss uint8

const (
	NotLost  Loss = iota // it has arrived, its sender will notice, or it is counted elsewhere
	Unwanted             // no filter has selected it, which is no loss
	LostNoReceiver
	LostFailed
	LostExpired
)

// A Verdict says who learns of the end of a message, and how the balance and the drop counters count it.
type Verdict struct {
	Fate   Fate
	Report bool // the sender gets the outcome
	Missed bool // its subscription, if any, counts it as not processed
	Final  bool // and the outcome is the receiver's own
	Loss   Loss
	IfLast bool // the loss counts only if no other part of the fan-out has found a receiver
}

// A Cause is what has ended an outgoing delivery.
type Cause uint8

const (
	ByTransfer Cause = iota // it was sent settled, or aborted
	ByReceiver              // which has settled it
	BySender                // which has settled first
	ByLinkEnd
	ByLink    // which has dropped it unsent
	ByAddress // likewise
)

// An End is the situation of an outgoing delivery that is not tried again.
type End struct {
	Cause Cause
	Told  messaging.StateKind // an outcome that the sender has been told before the receiver settled

	Sender        Sender
	SenderWaits   bool // for this outcome
	FromRouter    bool // the message is a router's own
	FromService   bool // it is a reply of management
	Aborted       bool
	Expired       bool // its ttl has run out
	Fanout        bool // it is one of several copies
	Shared        bool // it is for a shared subscription
	Abandoned     bool // see Outgoing
	AcceptedEarly bool // the sender has heard accepted when the message was sent

	Queue    bool // see Outgoing; needed only with AcceptedEarly
	ToRouter bool
	Detached bool // the peer has detached the link without an error; needed only with ByLinkEnd
}

// OnEnd decides who learns of an outcome, which is nil if there is none. Accepted is only reported.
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
	v.Missed = v.Missed || m.Job && e.Cause == ByLink && !e.Aborted // it is too large for its worker
	v.Final = v.Missed && e.Cause == ByReceiver && !e.AcceptedEarly
	if e.Fanout && v.Loss != NotLost {
		// A multicast message owes nothing to a receiver that has left, unless that was the last one.
		v.IfLast = v.Loss == LostNoReceiver || e.Cause == ByLinkEnd && !e.ToRouter
	}
	return v.withFate(e.fate(m, outcome))
}

// missed reports whether a subscription has not processed the message.
func (e End) missed(kind messaging.StateKind) bool {
	unsubscribed := e.Cause == ByLinkEnd && (e.Detached || !e.ToRouter)
	switch {
	case e.Cause == ByAddress: // which counts it itself
		return false
	case e.FromRouter, e.Aborted:
		return false
	case e.Abandoned && e.Shared: // it was counted then
		return false
	case e.AcceptedEarly: // whatever has happened, nobody else hears of it
		return kind != messaging.StateAccepted
	case unsubscribed && !e.Shared:
		return false
	case kind == messaging.StateRejected: // by a router, and the sender does not hear it
		return e.Sender == Presettled || e.Sender == PresettledUpstream
	}
	return kind == messaging.StateReleased || kind == messaging.StateModified
}

func (e End) loss(outcome *messaging.DeliveryState) Loss {
	released := outcome.Kind == messaging.StateReleased || Has(outcome, KeyReleased)
	branchLost := e.Cause == ByLinkEnd && e.Fanout && e.ToRouter
	switch {
	case branchLost && e.Sender == PresettledUpstream: // the first router cannot tell that from the combined outcome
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

// unnoticed reports whether only a counter can tell that the message has not arrived.
func (e End) unnoticed() bool {
	switch {
	case e.Sender == Presettled && !e.FromRouter:
		return !e.FromService // whose client has given up
	case e.AcceptedEarly:
		return e.Queue // otherwise its subscription counts it
	}
	return e.Sender == IgnoresOutcome && !e.Abandoned
}

// OnDrop is OnEnd for a message, or a part of a fan-out, that has no outgoing delivery. The address that drops it knows
// the cause, and keeps its own counters. Of e it needs Sender, Fanout, Aborted and Expired.
func OnDrop(e End, m Message, outcome *messaging.DeliveryState) Verdict {
	sender, fanout := e.Sender, e.Fanout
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
