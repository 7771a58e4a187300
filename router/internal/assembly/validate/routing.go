package validate

import (
	"errors"
	"fmt"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/internal/assembly/store"
)

// maxPriority is the highest priority for which routers have links to each other.
const maxPriority = 9

func (c checker) checkAddress(_ *store.Tx, a *config.Address) error {
	meshed := c.mode == config.Interior || c.mode == config.EdgeMode
	if meshed && a.Priority > maxPriority {
		return fmt.Errorf("the Priority is %d; use 0 to %d, or -1 for the priority of each message", a.Priority, maxPriority)
	}
	return errors.Join(checkMatch(a.Match, a.Prefix, a.Pattern), checkDistribution("Distribution", a.Distribution))
}

func checkDistribution(field string, d config.Distribution) error {
	return checkChoice(field, d, config.Balanced, config.Closest, config.Multicast, config.Topic, config.Unavailable)
}

// checkMatch requires the parsed pattern. The router uses only that, and shows the prefix or pattern as it was given.
func checkMatch(match address.Pattern, prefix, pattern string) error {
	if match != (address.Pattern{}) {
		return nil
	}
	parse := fmt.Sprintf("address.ParsePrefix(%q)", prefix)
	if pattern != "" {
		parse = fmt.Sprintf("address.ParsePattern(%q)", pattern)
	}
	return fmt.Errorf("the field Match is not set; set it to the result of %s, or get the configuration from config.LoadText or config.LoadValues", parse)
}

// LinkRoute checks a link route. The routes that lead to a client do not pass through the store.
func LinkRoute(l *config.LinkRoute) error {
	return errors.Join(checkMatch(l.Match, l.Prefix, l.Pattern), checkChoice("Direction", l.Direction, "in", "out"))
}

func checkAutoLink(_ *store.Tx, l *config.AutoLink) error {
	if l.Filters != "" && l.FilterMap() == nil {
		return fmt.Errorf("the Filters must be a JSON object, but are %q", l.Filters)
	}
	return checkSet("Address", l.Address)
}

func checkExchange(_ *store.Tx, x *config.Exchange) error { return checkSet("Address", x.Address) }

func checkBinding(tx *store.Tx, b *config.Binding) error {
	if _, exists := tx.Lookup(store.Ref{Kind: "exchange", Key: b.Exchange}); !exists { // the store checks only names that are not empty
		return missing("Exchange")
	}
	return checkSet("NextHop", b.NextHop)
}
