package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sluice/cmd/internal/management"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/entities"
	"sluice/router/control/treatment"
)

// maxReattachLines is how many addresses check --diff names.
const maxReattachLines = 20

// reattaches returns the addresses in use whose links must attach again after the reload. Effects are
// the reload's other effects.
func reattaches(ctx context.Context, a *agents, running, cfg *config.Config, effects []entities.Effect) ([]entities.Effect, error) {
	if !slices.ContainsFunc(config.Changes(running, cfg), func(c config.Change) bool { return c.Section == "address" || c.Section == "router" }) {
		return nil, nil
	}
	names, err := addressesInUse(ctx, a)
	if err != nil {
		return nil, notAnswered(ctx, err)
	}
	before, after := treatment.New(running), treatment.New(reloadedAddresses(running, cfg, effects))
	var lines []entities.Effect
	for _, text := range names {
		name := address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: text}
		old, next := before.Of(name), after.Of(name)
		if differences := old.Differences(&next); differences != "" {
			lines = append(lines, entities.Effect{Sign: "!", What: "links of " + text,
				Text: "the change of " + differences + ` waits until they attach again; after the reload, run "sluice manage reattach"`})
		}
	}
	if n := len(lines) - maxReattachLines; n > 0 {
		lines = append(lines[:maxReattachLines], entities.Effect{Sign: "!", What: fmt.Sprintf("links of %d more addresses", n), Text: "they must attach again too"})
	}
	return lines, nil
}

// reloadedAddresses returns cfg with the address sections that a reload leaves as management has them.
func reloadedAddresses(running, cfg *config.Config, effects []entities.Effect) *config.Config {
	kept := map[string]bool{}
	for _, e := range effects {
		kept[e.What] = kept[e.What] || e.Sign == "="
	}
	after := &config.Config{Router: cfg.Router}
	for _, from := range []*config.Config{running, cfg} {
		for _, a := range from.Addresses {
			if kept["address "+a.Match.String()] == (from == running) {
				after.Addresses = append(after.Addresses, a)
			}
		}
	}
	return after
}

// addressesInUse returns the names of a router's ordinary addresses and the sources of its subscriptions, sorted.
func addressesInUse(ctx context.Context, a *agents) ([]string, error) {
	client, err := a.connect(ctx)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for typ, attributes := range map[string][]string{"router.address": {"key"}, "subscription": {"key", "address"}} {
		for page, err := range (management.Query{Type: management.FullType(typ), Attributes: attributes}).Run(ctx, a.here(client)) {
			if _, refused := errors.AsType[*management.StatusError](err); refused && typ == "subscription" {
				break // an older router does not know the type
			}
			if err != nil {
				return nil, err
			}
			for _, o := range page.Objects() {
				row := o.Map()
				if name, _ := address.ParseKey(fmt.Sprint(row["key"])); name.Class == address.Mobile {
					if source, ok := row["address"].(string); ok {
						name.Text = source
					}
					names[name.Text] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}
