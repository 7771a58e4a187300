package configcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/entities"
)

// reattaches returns the preview of the addresses in use whose links must attach again after a reload of cfg. The argument
// effects has the reload's other effects.
func reattaches(ctx context.Context, a *command.Agents, running, cfg *config.Config, effects []entities.Effect) ([]entities.Effect, error) {
	if !slices.ContainsFunc(config.Changes(running, cfg), func(c config.Change) bool { return c.Section == "address" || c.Section == "router" }) {
		return nil, nil
	}
	names, err := addressesInUse(ctx, a)
	if err != nil {
		return nil, command.NotAnswered(ctx, err)
	}
	return entities.PreviewReattaches(running, cfg, effects, names), nil
}

// addressesInUse returns the names of a router's ordinary addresses and the sources of its subscriptions, sorted.
func addressesInUse(ctx context.Context, a *command.Agents) ([]string, error) {
	client, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for typ, attributes := range map[string][]string{"router.address": {"key"}, "subscription": {"key", "address"}} {
		for page, err := range (management.Query{Type: management.FullType(typ), Attributes: attributes}).Run(ctx, a.Here(client)) {
			if _, refused := errors.AsType[*management.StatusError](err); refused && typ == "subscription" {
				break // Qpid Dispatch does not know the type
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
