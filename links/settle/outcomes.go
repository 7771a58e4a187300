package settle

import (
	"bytes"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// This file defines the special outcomes that routers exchange, and classifies outcomes. Each special outcome is a modified
// outcome with an annotation (annotations.go). Between sluice routers, a plain released may be a return: no receiver has
// had the message, and the previous router should send it elsewhere.

var (
	// Failed is modified with delivery-failed, and without annotations.
	Failed = messaging.Modified(true, false, nil)
	// ReleasedByReceiver says that a receiver has released the message. It is used between routers for which a plain
	// released means a return.
	ReleasedByReceiver = Modified(false, KeyReleased)
	// ReturnedAfterLoss gives a message back to the previous router after the loss of a receiver that may have seen it.
	ReturnedAfterLoss = Modified(true, KeyReturned)
	// LostAtBroker is ReturnedAfterLoss for a receiver that is a broker.
	LostAtBroker = withEntry(ReturnedAfterLoss, KeyAtBroker, encoding.AppendBool(nil, true))
	// Unmatched is the outcome of a message that no receiver's filter has selected. It has the lowest precedence in a
	// fan-out, so that it never hides the outcome of a real receiver. Only routers that support filters get it, and all
	// other peers get accepted.
	Unmatched = Modified(false, keyUnmatched)
	// EdgeOnly answers a multicast or publication from an edge router when the only receivers are at that edge router. If
	// the edge router still has these receivers, their outcomes and filters decide. Otherwise EdgeOnly means released.
	EdgeOnly = Modified(false, KeyEdgeOnly)
	// Gone releases a reply whose address has ended permanently. It is sent only to routers that understand it.
	Gone = Modified(false, KeyGone)
)

// AsRefusal marks a release as a receiver's own, which ReleasedByReceiver alone does not prove: routers also use that for a
// message that has found no receiver and must not be returned. Other outcomes are returned unchanged.
func AsRefusal(outcome messaging.DeliveryState) messaging.DeliveryState {
	if outcome.Kind == messaging.StateReleased {
		outcome = ReleasedByReceiver
	}
	if !Has(&outcome, KeyReleased) || Has(&outcome, KeyRefused) {
		return outcome
	}
	return withEntry(outcome, KeyRefused, encoding.AppendBool(nil, true))
}

// IsUnmatched reports whether state is Unmatched.
func IsUnmatched(state *messaging.DeliveryState) bool {
	return state.Kind == messaging.StateModified && bytes.Equal(state.Raw, Unmatched.Raw)
}

// CountedAs returns the kind under which an outcome appears in the counters of a link. Some special outcomes count as
// accepted or released, although they are encoded as modified.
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
	case Has(state, KeyEdgeOnly), Has(state, KeyGone), Has(state, KeyRefused):
		return messaging.StateReleased
	}
	return state.Kind
}

// IsFailure reports whether an outcome counts as released or modified.
func IsFailure(outcome *messaging.DeliveryState) bool {
	kind := CountedAs(outcome)
	return kind == messaging.StateReleased || kind == messaging.StateModified
}

// MayMeanLoss reports whether failure is an outcome that a router sends when a receiver is lost: released, or modified with
// only delivery-failed. It compares the fields, because Qpid Dispatch encodes that outcome differently from Failed.
func MayMeanLoss(failure *messaging.DeliveryState) bool {
	if failure.Kind != messaging.StateModified {
		return failure.Kind == messaging.StateReleased
	}
	f, _, annotations := annotationsOf(*failure)
	return f.DeliveryFailed && !f.UndeliverableHere && annotations == 0
}

// RefusesForGood reports whether an outcome is rejected, or modified with undeliverable-here.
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

// asksForRedelivery reports whether an outcome asks only for another delivery: it is released, or modified without
// undeliverable-here and without annotations.
func asksForRedelivery(outcome messaging.DeliveryState) bool {
	if outcome.Kind != messaging.StateModified {
		return outcome.Kind == messaging.StateReleased
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && !f.UndeliverableHere && f.MessageAnnotations == nil
}

// WrapLost returns an outcome which reports that a shared subscription has lost a streamed message (one that is forwarded
// before it is complete, or is very large). It embeds the outcome that the message has apart from that loss. It is sent only
// to edge routers that understand KeyLost.
func WrapLost(outcome messaging.DeliveryState) messaging.DeliveryState {
	return withEntry(Failed, KeyLost, encoding.AppendBinary(nil, messaging.AppendDeliveryState(nil, outcome)))
}

// UnwrapLost undoes WrapLost, and reports whether the outcome was wrapped. It returns other outcomes unchanged.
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

// Retired returns an outcome which reports that a client has accepted the message within a broker's transaction. The ticket
// identifies that transaction.
func Retired(ticket []byte) messaging.DeliveryState {
	return withEntry(Failed, KeyRetired, encoding.AppendBinary(nil, ticket))
}

// Ticket returns the ticket of an outcome that Retired has made.
func Ticket(outcome messaging.DeliveryState) ([]byte, error) {
	_, value := cutEntry(outcome, KeyRetired)
	dec := encoding.NewDecoder(value)
	return dec.Binary()
}
