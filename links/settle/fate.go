package settle

import "sluice/amqp/messaging"

// This file classifies the end of a message for the balance of its address, the statistics that count how each message has
// ended.

// A Fate is how a message, or one copy of it, has ended. The values are ordered by the precedence of outcomes in a fan-out
// (a message with several destinations), where the sender gets the greatest.
type Fate uint8

// The fates. Fates is their number.
const (
	FateDiscarded  Fate = iota // no subscriber or filter wanted the message
	FateDropped                // it failed, and its sender does not act on the failure
	FateReleased               // a receiver released it, or there was no receiver
	FateExpired                // its ttl ran out
	FateModified               // a receiver modified it, or was lost
	FatePresettled             // it was delivered without an outcome
	FateAccepted
	FateRejected
	Fates
)

func (f Fate) String() string {
	return [Fates]string{"discarded", "dropped", "released", "expired", "modified", "presettled", "accepted", "rejected"}[f]
}

// Delivered reports whether the fate is a success.
func (f Fate) Delivered() bool { return f == FateAccepted || f == FatePresettled }

func (f Fate) failed() bool { return !f.Delivered() && f != FateDiscarded }

// A Message holds the properties of a message that OnEnd and OnDrop need, besides End, mainly to determine its Fate.
type Message struct {
	Settled       bool // the sender has settled the message, or has detached
	AcceptedEarly bool // the sender was sent accepted before any receiver had accepted the message
	Queued        bool // it was accepted early by a queue or subscription, which owes it to a worker
	Copied        bool // the message has other copies, whose outcomes may hide the outcome of this copy
	Job           bool // it is at a work queue, and the sender gets rejected in place of any other failure
	CutOff        bool // the router has aborted the message, and has sent rejected to the sender
}

// withFate returns v with its Fate set to f. A message that was delivered or discarded does not count as lost, whatever has
// happened to its link.
func (v Verdict) withFate(f Fate) Verdict {
	v.Fate = f
	if v.Loss != Unwanted && !f.failed() {
		v.Loss = NotLost
		v.IfLast = false
	}
	return v
}

// fate classifies an outcome, which is nil if there is none. If the sender has already been sent an outcome (e.Told), that
// outcome counts instead.
func (e End) fate(m Message, outcome *messaging.DeliveryState) Fate {
	told := e.Told != messaging.StateNone
	if outcome == nil || (told && outcome.Kind != e.Told) {
		outcome = &messaging.DeliveryState{Kind: e.Told}
	}
	awaited := !m.Settled || told || e.Abandoned
	senderActs := awaited && e.Sender == Resends
	byPeer := told || e.Cause == ByReceiver // the outcome comes from a receiver or from the next router
	byClient := byPeer && !e.ToRouter
	switch kind := CountedAs(outcome); {
	case IsUnmatched(outcome), Has(outcome, KeyEdgeOnly):
		if m.Queued {
			return FateDropped
		}
		return FateDiscarded
	case kind == messaging.StateAccepted:
		return Success(e.Sender == Presettled || e.Sender == PresettledUpstream)
	case kind == messaging.StateRejected, m.CutOff:
		return FateRejected
	case e.Aborted:
		return FateDropped
	case kind == messaging.StateNone:
		return FatePresettled
	case e.Expired && !byClient && RefusesForGood(*outcome):
		return FateExpired
	case !senderActs, m.AcceptedEarly, m.Copied && !byPeer:
		return FateDropped
	case m.Job:
		return FateRejected
	case kind == messaging.StateReleased, Has(outcome, KeyReleased):
		return FateReleased
	}
	return FateModified
}

// Success returns the fate of a delivered message: FatePresettled if it has no outcome, and otherwise FateAccepted.
func Success(withoutOutcome bool) Fate {
	if withoutOutcome {
		return FatePresettled
	}
	return FateAccepted
}
