package table

import (
	"sluice/router/address"
	"sluice/router/forward"
)

// Places returns the other routers at which messages to an address may arrive, in any phase.
func (t *Table) Places(name address.Address) forward.Places {
	var phases []*forward.Address
	if name.Class == address.Mobile {
		if phases = t.changes.Phases(name.Text); len(phases) == 0 && t.treatment(name).Topic {
			phases = append(phases, t.Topics.Unlinked())
		}
	} else if a := t.Find(name); a != nil {
		phases = append(phases, a)
	}
	return forward.PlacesOf(name.Text, phases)
}
