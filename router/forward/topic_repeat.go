package forward

import (
	"sluice/links"
	"sluice/links/settle"
)

// This file decides whether a multicast address keeps a message after sending it, so that it can repeat the message to the same
// receiver. The functions are called under the lock of the address.

// keep returns the cases for which d, which only dest gets, is kept after it has been sent. A multicast address keeps a
// message only for the rollback of a transaction, and a topic also for the failure of a subscriber.
func (m *multicast) keep(a lockedAddress, dest *Destination, d *links.Delivery) settle.Keep {
	switch {
	case dest.KeepsForRollback(d):
		return settle.KeepForRollback
	case a.keepsForRepeat(dest, d):
		return settle.KeepForRepeat
	}
	return settle.KeepNot
}

// repeatsFailures reports whether a multicast address sends a message again to a subscriber that has failed to process it. Topics and
// the hidden addresses of subscriptions do.
func (a lockedAddress) repeatsFailures() bool { return a.Topic || a.subscriber() != nil }

// keepsForRepeat reports whether d is kept in case the subscriber dest fails to process it.
func (a lockedAddress) keepsForRepeat(dest *Destination, d *links.Delivery) bool {
	return !d.Presettled() && a.repeatsFailures() && (dest.Load() < maxKeptMessages || d.Repeated()) && dest.AffordsRepeat(d)
}

// costlyKeepers returns the links of the subscribers whose kept messages may be holding up a sender. Messages are kept within
// a quarter of their sender's memory quota, and the sender stops at half of it, so the free memory must have fallen a long way.
func (a lockedAddress) costlyKeepers() (list []*links.Sender) {
	if !a.multicasts() || !a.repeatsFailures() {
		return nil
	}
	if pool := a.memory(); pool.Limit() == 0 || pool.Available() > pool.Limit()/2 {
		return nil
	}
	for _, dest := range a.dests.list {
		if dest.KeepsSpare() {
			list = append(list, dest.Link())
		}
	}
	return list
}
