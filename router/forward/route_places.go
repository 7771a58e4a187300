package forward

import (
	"slices"

	"sluice/links"
)

// Places lists the other routers to which this router may forward the messages for an address, directly or through exchange
// bindings, subscriptions or the fallback address.
type Places struct {
	Routers []string      // the interior routers that have receivers, sorted and without duplicates
	Sides   []*links.Side // the edge connections of this router that have receivers
	// Spreads is set if an exchange of this router forwards the messages to other addresses.
	Spreads bool
}

// PlacesOf returns the Places of an address, given the Address of each of its phases (the stages of an address whose
// messages pass through a broker). The name is needed to find the subscriptions when a phase is Topics.Unlinked, which
// represents all topics without links. PlacesOf locks each address in turn, so the caller must hold no address lock.
func PlacesOf(name string, phases []*Address) (p Places) {
	sides := map[*links.Side]struct{}{}
	for _, from := range phases {
		p.Spreads = p.Spreads || from.Spreads()
		for _, a := range append(from.downstream(name), from) {
			la := a.lock()
			for _, dest := range la.dests.routers {
				if dest.isRemote() {
					p.Routers = append(p.Routers, dest.where.Routers...)
				}
			}
			for side := range la.dests.sides.counts().entries {
				if _, known := sides[side]; !known {
					sides[side], p.Sides = struct{}{}, append(p.Sides, side)
				}
			}
			la.release()
		}
	}
	slices.Sort(p.Routers)
	p.Routers = slices.Compact(p.Routers)
	return p
}
