package wire

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
)

// An edge router asks whether an address is a link route with an unsettled message to LookupTarget. The message has the form of a
// tracking message: the address, and whether the client sends. Its outcome is the answer. Unlike the lookups of Qpid Dispatch,
// this needs neither a reply address nor a permission, because the interior router knows who asks.

// LookupAnswer returns the outcome for an address that has a link route or not, and whose route leads to a container or not.
func LookupAnswer(routed, leads bool) messaging.DeliveryState {
	switch {
	case !routed:
		return messaging.Rejected(&amqp.Error{Condition: amqp.CondNotFound})
	case !leads:
		return messaging.Rejected(&amqp.Error{Condition: amqp.CondPreconditionFailed})
	}
	return messaging.Accepted
}

// ParseLookupAnswer is the inverse of LookupAnswer. It returns false for any other outcome, such as that of a lost link.
func ParseLookupAnswer(outcome messaging.DeliveryState) (routed, leads, ok bool) {
	if outcome.Kind == messaging.StateAccepted {
		return true, true, true
	}
	why, err := messaging.ParseRejected(outcome)
	if err != nil || why == nil {
		return false, false, false
	}
	routed = why.Condition == amqp.CondPreconditionFailed
	return routed, false, routed || why.Condition == amqp.CondNotFound
}
