package forward

import (
	"sluice/links"
	"sluice/router/address"
)

// An address with an out auto-link may have clients among its receivers, unless it is a waypoint. The first router lets a scheduled
// message pass to such an address, and cannot know who will get it. So each router reserves it for a broker, and the link to a client
// rejects it.

// PassesDelays reports whether an address with these settings and an out auto-link takes scheduled messages, although it is no
// waypoint. A multicast address would give them to clients too. An address with a fallback delivers what its broker has
// delayed already, which looks the same. A queue that accepts jobs on arrival could not reject them later.
func (t Treatment) PassesDelays() bool {
	return t.Ingress == t.Egress && t.Distribution != Multicast && !t.Fallback && !t.AcceptsOnArrival()
}

// awaitsDelay reports whether d, or any message of a batch, is scheduled and has yet to reach the broker of the address.
func (a lockedAddress) awaitsDelay(d *links.Delivery) bool {
	return a.phase() == address.PhaseDefault && a.PassesDelays() && d.Scheduled() && !d.FromBroker() && a.hooks().Active.hasAutoLink(a.name())
}

func (s *ActiveSet) hasAutoLink(text string) bool {
	return s != nil && s.HasAutoLink != nil && s.HasAutoLink(text)
}
