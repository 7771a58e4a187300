package ondemand

import (
	"cmp"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/broker/routes"
	"sluice/router/forward"
)

// The router delays nothing itself, so it rejects a client's scheduled message unless that goes to a broker: through a link route, a
// waypoint or an out auto-link. An anonymous link offers delayed delivery before it is known where its messages go. Its client then
// relies on the delay, so the broker must have made the same offer on the message's link.

const capDelayedDelivery amqp.Symbol = "DELAYED_DELIVERY"

var errNoDelay = amqp.Errorf(amqp.CondNotImplemented, "a message with a delivery delay needs a link route to a broker that supports delays; "+
	"to send it at once, remove the annotations x-opt-delivery-delay and x-opt-delivery-time")

// Offer returns the desired capabilities that an anonymous link offers, which is at most DELAYED_DELIVERY, and records the
// offer. C may be nil.
func (c *Links) Offer(desired []amqp.Symbol) []amqp.Symbol {
	if c == nil || !slices.Contains(desired, capDelayedDelivery) {
		return nil
	}
	c.offersDelay = true
	return []amqp.Symbol{capDelayedDelivery}
}

// CheckDelay returns the reason why a message with these annotations cannot go from a client's link to the address to, which has no
// link route, or nil if it can. C may be nil.
func (c *Links) CheckDelay(table *routes.Table, link links.Info, to string, annotations []byte) *amqp.Error {
	promised := c != nil && c.offersDelay && link.Address == ""
	if links.ScheduledIn(annotations) && (promised || !takesDelay(table, link, to)) {
		return errNoDelay
	}
	return nil
}

// takesDelay reports whether the delay of a message from the link to the address to is a broker's business. A client that stands in
// for the broker of a waypoint has served the delay already.
func takesDelay(table *routes.Table, link links.Info, to string) bool {
	return link.Waypoint || table.IsQueue(to)
}

// RejectEarly rejects the messages of a link that would be delivered before their time, and returns the rest. None of them has a link
// route. Only the messages of clients are checked: a broker has served the delay, and another router has checked it.
func RejectEarly(table *routes.Table, stats *forward.Stats, from *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	if p := from.Peer(); p.Router || p.Broker || p.Private {
		return batch
	}
	return rejectScheduled(stats, batch, func(d *links.Delivery) bool {
		return !takesDelay(table, from.Info(), cmp.Or(from.Info().Address, string(d.To())))
	})
}

// ChecksDelays reports whether f is a result of Links.Before, which calls RejectEarly itself once it has tried the link routes.
func ChecksDelays(f links.Forwarder) bool {
	_, is := f.(*forwarder)
	return is
}

// rejectUnpromised rejects all scheduled messages if the link has offered delayed delivery, and returns the rest.
func (f *forwarder) rejectUnpromised(batch []*links.Delivery) []*links.Delivery {
	if !f.of.offersDelay || f.waypoint != "" {
		return batch
	}
	return rejectScheduled(&f.of.Table.Past, batch, func(*links.Delivery) bool { return true })
}

// rejectScheduled rejects the scheduled messages for which isEarly returns true, and returns the rest.
func rejectScheduled(stats *forward.Stats, batch []*links.Delivery, isEarly func(*links.Delivery) bool) []*links.Delivery {
	for _, d := range batch {
		if d.Scheduled() && isEarly(d) {
			return slices.DeleteFunc(links.Singly(slices.Clone(batch)), func(d *links.Delivery) bool {
				early := d.Scheduled() && isEarly(d)
				if early {
					stats.Drop(d, messaging.Rejected(errNoDelay))
				}
				return early
			})
		}
	}
	return batch
}
