package forward

import (
	"slices"

	"sluice/links"
)

// Places are the other routers at which messages to an address may arrive.
type Places struct {
	Routers []string      // interior ones, sorted
	Sides   []*links.Side // edge routers of this one
	// Spreads says that an exchange of this router gives the messages other addresses.
	Spreads bool
}

// PlacesOf returns those of the phases of one address. Name is that of the address, which matters for
// Topics.Unlinked.
func PlacesOf(name string, phases []*Address) (p Places) {
	sides := map[*links.Side]struct{}{}
	for _, from := range phases {
		p.Spreads = p.Spreads || from.Spreads()
		for _, a := range append(from.feeds(name), from) {
			la := a.lock()
			for _, s := range la.dests.routers {
				if s.isRemote() {
					p.Routers = append(p.Routers, s.where.Routers...)
				}
			}
			for side := range la.dests.sides.on {
				if _, known := sides[side]; !known {
					sides[side], p.Sides = struct{}{}, append(p.Sides, side)
				}
			}
			la.mu.Unlock()
		}
	}
	slices.Sort(p.Routers)
	p.Routers = slices.Compact(p.Routers)
	return p
}
