package forward

import "sluice/links"

// A message that waits for an absent receiver is parked (links.Delivery.Park): it counts against the watermarks of its address, and no
// longer against its link, so that the link can still bring messages for others. That applies to the events of a named subscription,
// and to the messages of guests (address_guests.go). It goes on after the receiver is back, until the backlog has drained.
//
// Everything here runs under the lock of the address.

// park parks d, which is queued or is about to be, if it waits for such a reason.
func (a lockedAddress) park(d *links.Delivery) {
	switch {
	case a.topic != nil:
		if a.awaitsAbsentWorker(d) {
			a.parkIfRoom(d)
		}
	case a.waits.parks && d.From().Anonymous():
		a.parkIfRoom(d)
	}
}

// parkIfRoom parks d if the address is below its high watermark and memory allows. It reports whether d is parked.
func (a lockedAddress) parkIfRoom(d *links.Delivery) bool {
	count, bytes := a.waits.load()
	_, high := a.byteMarks(bytes)
	parked := d.IsParked() || (count < int(a.HighCount) && bytes < high && d.Park())
	a.waits.parks = a.waits.parks || parked
	return parked
}

// parkQueued applies park to the messages that were queued when their receiver left.
func (a lockedAddress) parkQueued() {
	for d := range a.queuedDeliveries {
		a.park(d)
	}
}
