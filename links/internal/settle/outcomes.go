package settle

import (
	"bytes"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

var (
	// Failed is modified with delivery-failed, and nothing else.
	Failed = messaging.Modified(true, false, nil)
	// ReleasedByReceiver stands for a receiver's own release between routers, where released means a return.
	ReleasedByReceiver = Modified(false, KeyReleased)
	// ReturnedAfterLoss returns a message that a lost receiver may have seen.
	ReturnedAfterLoss = Modified(true, KeyReturned)
	// Unmatched is the outcome of a message that no receiver's filter has selected. It is the weakest of a fan-out, so
	// that it hides no outcome of a real receiver. Only routers that know filters see it; all others get accepted.
	Unmatched = Modified(false, keyUnmatched)
	// EdgeOnly answers a multicast or publication from an edge router that has the only receivers itself. If it still has
	// them, their outcomes and filters decide; otherwise this means released.
	EdgeOnly = Modified(false, KeyEdgeOnly)
	// Gone releases a reply whose address has ended for good. Only routers that know it see it.
	Gone = Modified(false, KeyGone)
)

// IsUnmatched reports whether state is Unmatched.
func IsUnmatched(state *messaging.DeliveryState) bool {
	return state.Kind == messaging.StateModified && bytes.Equal(state.Raw, Unmatched.Raw)
}

// CountedAs is the kind of an outcome in the counters of a link.
func CountedAs(state *messaging.DeliveryState) messaging.StateKind {
	if state.Kind != messaging.StateModified {
		return state.Kind
	}
	return modifiedCountedAs(state)
}

func modifiedCountedAs(state *messaging.DeliveryState) messaging.StateKind {
	switch {
	case IsUnmatched(state), Has(state, KeyRetired):
		return messaging.StateAccepted
	case Has(state, KeyEdgeOnly), Has(state, KeyGone):
		return messaging.StateReleased
	}
	return state.Kind
}

// IsFailure reports whether an outcome counts as released or modified.
func IsFailure(outcome *messaging.DeliveryState) bool {
	kind := CountedAs(outcome)
	return kind == messaging.StateReleased || kind == messaging.StateModified
}

// MayMeanLoss reports whether a router gives such a failure for a lost receiver.
// Qpid Dispatch has its own encoding.
func MayMeanLoss(failure *messaging.DeliveryState) bool {
	if failure.Kind != messaging.StateModified {
		return failure.Kind == messaging.StateReleased
	}
	f, _, annotations := annotationsOf(*failure)
	return f.DeliveryFailed && !f.UndeliverableHere && annotations == 0
}

// RefusesForGood reports whether an outcome is rejected or undeliverable-here.
func RefusesForGood(outcome messaging.DeliveryState) bool {
	if outcome.Kind != messaging.StateModified {
		return outcome.Kind == messaging.StateRejected
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && f.UndeliverableHere
}

// CountsAsAttempt reports whether an outcome raises the delivery-count.
func CountsAsAttempt(outcome messaging.DeliveryState) bool {
	if outcome.Kind != messaging.StateModified {
		return false
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && f.DeliveryFailed
}

// asksAgain reports whether an outcome asks for nothing but another delivery.
func asksAgain(outcome messaging.DeliveryState) bool {
	if outcome.Kind != messaging.StateModified {
		return outcome.Kind == messaging.StateReleased
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && !f.UndeliverableHere && f.MessageAnnotations == nil
}

// WrapLost says that a shared subscription has lost a stream, which has this outcome apart from that. Only edge routers
// that know the annotation get it.
func WrapLost(outcome messaging.DeliveryState) messaging.DeliveryState {
	return withEntry(Failed, KeyLost, encoding.AppendBinary(nil, messaging.AppendDeliveryState(nil, outcome)))
}

// UnwrapLost undoes WrapLost. It returns other outcomes as they are.
func UnwrapLost(outcome messaging.DeliveryState) (_ messaging.DeliveryState, lost bool) {
	rest, value := cutEntry(outcome, KeyLost)
	if value == nil {
		return outcome, false
	}
	dec := encoding.NewDecoder(value)
	raw, _ := dec.Binary()
	dec = encoding.NewDecoder(raw)
	inner, err := messaging.DecodeDeliveryState(&dec)
	if err != nil || !IsFailure(&inner) {
		inner = rest
	}
	if Has(&inner, KeyLost) { // no router nests them
		inner = Failed
	}
	return inner, true
}

// Retired says that a client has accepted the message in the broker's transaction that the ticket names.
func Retired(ticket []byte) messaging.DeliveryState {
	return withEntry(Failed, KeyRetired, encoding.AppendBinary(nil, ticket))
}

// Ticket undoes Retired.
func Ticket(outcome messaging.DeliveryState) ([]byte, error) {
	_, value := cutEntry(outcome, KeyRetired)
	dec := encoding.NewDecoder(value)
	return dec.Binary()
}
