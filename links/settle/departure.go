package settle

import "sluice/amqp/messaging"

// A Departure says that the router, and not a receiver, has given a message its outcome, because the receiver left without
// settling it. The router where the message entered the network can then offer it to the next receiver.
//
// It travels as keyCrashes without keyDeliveries, which WithHistory never produces. So WithoutAttempts removes it, also at a
// router that has no use for it.
type Departure uint8

// The kinds of departure.
const (
	NoDeparture    Departure = iota
	DepartedBefore           // the receiver had older unsettled messages, and may not have reached this one
	DepartedDuring           // this was the receiver's oldest unsettled message, and may be the reason why it left
)

// WithDeparture adds d to a modified outcome. It returns other outcomes unchanged.
func WithDeparture(outcome messaging.DeliveryState, d Departure) messaging.DeliveryState {
	if d == NoDeparture || outcome.Kind != messaging.StateModified {
		return outcome
	}
	return withNumber(outcome, keyCrashes, uint64(d-DepartedBefore))
}

// DepartureOf returns the Departure that WithDeparture has added to an outcome.
func DepartureOf(outcome *messaging.DeliveryState) Departure {
	_, crashes, found := cutNumber(*outcome, keyCrashes)
	switch {
	case !found || Has(outcome, keyDeliveries):
		return NoDeparture
	case crashes == 0:
		return DepartedBefore
	}
	return DepartedDuring
}
