package validate

import (
	"cmp"
	"errors"
	"fmt"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/store"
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

// checkMatch requires the parsed pattern, which alone decides. A prefix or pattern that says something else would be ignored.
func checkMatch(match address.Pattern, prefix, pattern string) error {
	text := cmp.Or(pattern, prefix)
	asPrefix, _ := address.ParsePrefix(text)
	asPattern, _ := address.ParsePattern(text)
	var fault string
	switch {
	case match == address.Pattern{}:
		fault = "is not set"
	case text != "" && match != asPrefix && match != asPattern:
		fault = fmt.Sprintf("does not agree with %q", text)
	default:
		return nil
	}
	parse := "ParsePrefix"
	if pattern != "" {
		parse = "ParsePattern"
	}
	return fmt.Errorf("the field Match %s; set it to the result of %s(%q) in sluice/router/address, or get the configuration from config.LoadText", fault, parse, text)
}

// LinkRoute checks a link route. The routes that lead to a client do not pass through the store.
func LinkRoute(l *config.LinkRoute) error {
	return errors.Join(checkMatch(l.Match, l.Prefix, l.Pattern), checkChoice("Direction", l.Direction, "in", "out"))
}

func (c checker) checkLinkRoute(tx *store.Tx, l *config.LinkRoute) error {
	if err := LinkRoute(l); err != nil {
		return err
	}
	return c.checkAccess(tx, func(after *config.Config) { after.LinkRoutes = []config.LinkRoute{*l} })
}

func checkAutoLink(_ *store.Tx, l *config.AutoLink) error {
	if l.Filters != "" && l.FilterMap() == nil {
		return fmt.Errorf("the Filters must be a JSON object, but are %q", l.Filters)
	}
	if l.Subscription() != "" && (l.In || l.ExternalAddress == "") {
		return fmt.Errorf("the Address %q is a subscription, so In must be false, and ExternalAddress must be set", l.Address)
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
