package live

import (
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
)

// Undelivered counts the messages that would be lost if the router stopped now, by the names of their addresses.
func (st *State) Undelivered() map[string]int {
	counts := make(map[string]int)
	st.Shared.Table.Active(func(a *forward.Address) {
		if n := a.Control().Undelivered(); n > 0 {
			counts[problems.AddressText(a.Key)] += n
		}
	})
	return counts
}
