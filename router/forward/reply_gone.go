package forward

import (
	"strings"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
)

// This file recognizes replies to a generated reply address (one that a router has created for a dynamic terminus) that has
// ended for good ("gone"). Only the router that created the address can know that. It informs other routers through the
// outcome of a reply, and when it refuses their requests for credit. A reply that cannot reach that router is released as
// usual, since the requester may still be waiting.

// gone reports whether a is a reply address of this router that has ended for good. It takes the lock of the address.
func (a *Address) gone() bool {
	la := a.lock()
	defer la.release()
	return la.gone()
}

// gone is Address.gone for a caller that holds the lock.
func (a lockedAddress) gone() bool { return len(a.dests.list) == 0 && a.closedToReceivers() }

// namesGone reports whether d is addressed to a reply address that this router has generated. It is called for a message
// whose address is not in the address table, so such an address has ended.
func namesGone(d *links.Delivery) bool {
	_, id, _ := strings.Cut(d.From().Peer().Self, "/")
	return reserved.Generated(address.Parse(string(d.To()), address.Identity{ID: id}))
}

// countGone returns the outcome for n replies of d whose address has ended. It counts them as undelivered, unless they are
// discarded like messages to a topic without subscribers (links.Delivery.GoneOutcome).
func (s *Stats) countGone(d *links.Delivery, n int) messaging.DeliveryState {
	outcome, discarded := d.GoneOutcome()
	if !discarded {
		s.undelivered(d, n, DropNoDestination)
	}
	return outcome
}
