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

// A Result is the situation of a message, or one copy, that is not tried again.
type Result struct {
	Presettled    bool // here or at an earlier router
	AcceptedEarly bool // the sender has heard accepted before any receiver said so
	Unconfirmed   bool // it was sent settled, because its sender had settled or left

	// These are not needed for an accepted message.
	Heard    bool // the sender gets the outcome, and acts on it
	ByPeer   bool // the outcome comes from a receiver or the next router
	ByClient bool // from a receiver
	Fanout   bool // the outcome of another copy may hide this one
	Job      bool // the sender hears rejected in place of any other failure
	Aborted  bool
	CutOff   bool // by the router, which has told the sender rejected
	Expired  bool // its ttl has run out
}

// FateOf classifies a result. The kind of the outcome is StateNone if there is none.
func FateOf(r Result, outcome *messaging.DeliveryState) Fate {
	switch kind := CountedAs(outcome); {
	case IsUnmatched(outcome), Has(outcome, KeyEdgeOnly):
		if r.AcceptedEarly {
			return FateDropped
		}
		return FateDiscarded
	case kind == messaging.StateAccepted:
		return r.Success()
	case kind == messaging.StateRejected, r.CutOff:
		return FateRejected
	case r.Aborted:
		return FateDropped
	case kind == messaging.StateNone:
		return FatePresettled
	case r.Expired && !r.ByClient && RefusesForGood(*outcome):
		return FateExpired
	case !r.Heard, r.AcceptedEarly, r.Fanout && !r.ByPeer:
		return FateDropped
	case r.Job:
		return FateRejected
	case kind == messaging.StateReleased, Has(outcome, KeyReleased):
		return FateReleased
	}
	return FateModified
}

// Success is FateOf for the outcome accepted.
func (r Result) Success() Fate {
	if r.Presettled || r.Unconfirmed && !r.AcceptedEarly {
		return FatePresettled
	}
	return FateAccepted
}
