package ondemand

import (
	"cmp"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

// The router delays nothing itself, so it rejects a client's scheduled message unless that goes to a broker: through a link route, a
// waypoint or an out auto-link. An anonymous link offers delayed delivery before it is known where its messages go. Its client then
// relies on the delay, so the broker must have made the same offer on the message's link.

const capDelayedDelivery amqp.Symbol = "DELAYED_DELIVERY"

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
func (c *Links) CheckDelay(known *routes.Table, addresses *table.Table, link links.Info, to string, annotations []byte) *amqp.Error {
	promised := c != nil && c.offersDelay && link.Address == ""
	if links.ScheduledIn(annotations) && (promised || delayOutcome(known, addresses, link, to).IsTerminal()) {
		return links.ErrNoDelay
	}
	return nil
}

// delayOutcome returns the outcome of a scheduled message from the link to the address to, or no state if the message may pass. A
// client that stands in for the broker of a waypoint has served the delay already.
func delayOutcome(known *routes.Table, addresses *table.Table, link links.Info, to string) messaging.DeliveryState {
	passes, unknown := known.PassesDelays(to, func(name address.Address) bool {
		a := addresses.Find(name)
		return a != nil && a.Takes()
	})
	switch {
	case passes, link.Waypoint:
		return messaging.DeliveryState{}
	case unknown:
		return messaging.Released
	}
	return messaging.Rejected(links.ErrNoDelay)
}

// RejectEarly rejects the messages of a link that would be delivered before their time, and returns the rest. None of them has a link
// route. It releases those whose broker may still become known. Only the messages of clients are checked: a broker has served the
// delay, and another router has checked it.
func RejectEarly(known *routes.Table, addresses *table.Table, from *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	if p := from.Peer(); p.Router || p.Broker || p.Private {
		return batch
	}
	return dropScheduled(&addresses.Past, batch, func(d *links.Delivery) messaging.DeliveryState {
		return delayOutcome(known, addresses, from.Info(), cmp.Or(from.Info().Address, string(d.To())))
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
	return dropScheduled(&f.of.Table.Past, batch, func(*links.Delivery) messaging.DeliveryState { return messaging.Rejected(links.ErrNoDelay) })
}

// dropScheduled ends the scheduled messages for which outcomeOf returns an outcome, and returns the rest.
func dropScheduled(stats *forward.Stats, batch []*links.Delivery, outcomeOf func(*links.Delivery) messaging.DeliveryState) []*links.Delivery {
	for _, d := range batch {
		if d.Scheduled() && outcomeOf(d).IsTerminal() {
			return slices.DeleteFunc(links.SplitRuns(slices.Clone(batch)), func(d *links.Delivery) bool {
				if !d.Scheduled() {
					return false
				}
				outcome := outcomeOf(d)
				if outcome.IsTerminal() {
					stats.Drop(d, outcome)
				}
				return outcome.IsTerminal()
			})
		}
	}
	return batch
}
