package entities

import (
	"fmt"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/treatment"
)

// maxReattachLines is how many addresses a preview names.
const maxReattachLines = 20

// PreviewReattaches returns an Effect for each address in names whose links would have to attach again after a reload of
// next. The names are the addresses in use, and effects is the result of Preview.
func PreviewReattaches(running, next *config.Config, effects []Effect, names []string) []Effect {
	before := treatment.FromConfig(running)
	after := treatment.FromConfig(reloadedAddresses(running, next, effects))
	var lines []Effect
	for _, text := range names {
		name := address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: text}
		old := before.Of(name)
		now := after.Of(name)
		if differences := old.Differences(&now); differences != "" {
			lines = append(lines, Effect{Sign: "!", What: "links of " + text,
				Text: "the change of " + differences + ` waits until they attach again; after the reload, run "sluice manage reattach"`})
		}
	}
	if n := len(lines) - maxReattachLines; n > 0 {
		lines = append(lines[:maxReattachLines], Effect{Sign: "!", What: fmt.Sprintf("links of %d more addresses", n), Text: "they must attach again too"})
	}
	return lines
}

// reloadedAddresses returns the router and address sections as they would be after a reload. They come from next, except for
// the address sections that management has changed and that the reload keeps.
func reloadedAddresses(running, next *config.Config, effects []Effect) *config.Config {
	kept := map[string]bool{}
	for _, e := range effects {
		kept[e.What] = kept[e.What] || e.Sign == "="
	}
	after := &config.Config{Router: next.Router}
	for _, from := range []*config.Config{running, next} {
		for _, a := range from.Addresses {
			if kept["address "+a.Key()] == (from == running) {
				after.Addresses = append(after.Addresses, a)
			}
		}
	}
	return after
}
