package ondemand

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
)

// An anonymous link offers delayed delivery before it is known where its messages go. The router delays nothing itself,
// so it rejects a scheduled message unless the broker has made the same offer on the message's link.

const capDelayedDelivery amqp.Symbol = "DELAYED_DELIVERY"

var errNoDelay = amqp.Errorf(amqp.CondNotImplemented,
	"a message with a delivery delay needs a link route to a broker that supports delays")

// Offer returns the desired capabilities that an anonymous link offers, which is at most DELAYED_DELIVERY, and records the
// offer. C may be nil.
func (c *Links) Offer(desired []amqp.Symbol) []amqp.Symbol {
	if c == nil || !slices.Contains(desired, capDelayedDelivery) {
		return nil
	}
	c.offersDelay = true
	return []amqp.Symbol{capDelayedDelivery}
}

// CheckDelay returns the reason why a message with these annotations cannot go to a plain address (one without a link
// route), or nil if it can. C may be nil.
func (c *Links) CheckDelay(annotations []byte) *amqp.Error {
	if c != nil && c.offersDelay && links.ScheduledIn(annotations) {
		return errNoDelay
	}
	return nil
}

// rejectScheduled rejects the messages that would be delivered early, and returns the rest.
func (f *forwarder) rejectScheduled(batch []*links.Delivery) []*links.Delivery {
	offered := f.of.offersDelay && f.waypoint == ""
	if !offered || !slices.ContainsFunc(batch, (*links.Delivery).Scheduled) {
		return batch
	}
	return slices.DeleteFunc(links.Singly(slices.Clone(batch)), func(d *links.Delivery) bool {
		if !d.Scheduled() {
			return false
		}
		f.of.Table.Past.Drop(d, messaging.Rejected(errNoDelay))
		return true
	})
}
