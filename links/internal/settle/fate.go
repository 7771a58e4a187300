package settle

import "sluice/amqp/messaging"

// A Fate is how a message, or one copy of it, has ended. The values are ordered like outcomes in a fan-out: the sender
// hears of the greatest.
type Fate uint8

// The fates. Fates is their number.
const (
	FateDiscarded  Fate = iota // no subscriber or filter has wanted it
	FateDropped                // it has failed, and its sender does not act on that
	FateReleased               // by a receiver, or for lack of one
	FateExpired                // its ttl has run out
	FateModified               // by a receiver, or because that was lost
	FatePresettled             // it was delivered, and has no outcome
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

// A Message has the inputs that only the balance needs.
type Message struct {
	Settled       bool // by its sender, or because that has left
	AcceptedEarly bool // the sender has heard accepted before any receiver said so
	Copied        bool // the outcome of another copy may hide this one
	Job           bool // the sender hears rejected in place of any other failure
	CutOff        bool // by the router, which has told the sender rejected
}

// withFate completes a verdict. What is delivered or unwanted is no loss, whatever has happened to its link.
func (v Verdict) withFate(f Fate) Verdict {
	v.Fate = f
	if v.Loss != Unwanted && !f.failed() {
		v.Loss, v.IfLast = NotLost, false
	}
	return v
}

// fate classifies an outcome, which is nil if there is none. One that the sender has been told counts instead.
func (e End) fate(m Message, outcome *messaging.DeliveryState) Fate {
	told := e.Told != messaging.StateNone
	if outcome == nil || told && outcome.Kind != e.Told {
		outcome = &messaging.DeliveryState{Kind: e.Told}
	}
	listens := !m.Settled || told || e.Abandoned
	heard := listens && e.Sender == Resends
	byPeer := told || e.Cause == ByReceiver // a receiver or the next router
	byClient := byPeer && !e.ToRouter
	switch kind := CountedAs(outcome); {
	case IsUnmatched(outcome), Has(outcome, KeyEdgeOnly):
		if m.AcceptedEarly {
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
	case !heard, m.AcceptedEarly, m.Copied && !byPeer:
		return FateDropped
	case m.Job:
		return FateRejected
	case kind == messaging.StateReleased, Has(outcome, KeyReleased):
		return FateReleased
	}
	return FateModified
}

// Success is the fate of a message that is accepted, or has been sent settled.
func Success(withoutOutcome bool) Fate {
	if withoutOutcome {
		return FatePresettled
	}
	return FateAccepted
}
