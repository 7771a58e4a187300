package forward

import (
	"strings"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/addressing/reserved"
)

// Only the router that has made a reply address knows that it has ended for good. It tells the others in the outcome of
// a reply, and in its refusal of credit. A reply that cannot reach that router is released, since its requester may be waiting.

// gone reports whether a is a reply address of this router that has ended.
func (a *Address) gone() bool {
	la := a.lock()
	defer la.mu.Unlock()
	return la.gone()
}

func (a lockedAddress) gone() bool { return len(a.dests.list) == 0 && a.closedToReceivers() }

// namesGone is the same for a message whose address is not in the table.
func namesGone(d *links.Delivery) bool {
	_, id, _ := strings.Cut(d.From().Peer().Self, "/")
	return reserved.Generated(address.Parse(string(d.To()), address.Identity{ID: id}))
}

// countGone counts n replies to such an address, and returns their outcome.
func (s *Stats) countGone(d *links.Delivery, n int) messaging.DeliveryState {
	outcome, discarded := d.GoneOutcome()
	if !discarded {
		s.undelivered(d, n, DropNoDestination)
	}
	return outcome
}
