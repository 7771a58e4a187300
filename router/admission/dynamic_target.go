package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/forward"
)

// dynamicPrefix begins the name of a dynamic target that is not a temporary destination, after its tenant.
const dynamicPrefix = "_$temp."

// resolveTarget is resolve for a sender. The router has chosen the name of a dynamic target, so no section can be
// expected to name it: it is balanced where the default is unavailable.
func (c *Client) resolveTarget(t *messaging.Target, capabilities []amqp.Symbol) (*forward.Address, string, *amqp.Error) {
	if t.Dynamic {
		name := address.Parse(t.Address, c.router.Identity)
		if rule := c.router.Treatment(name); rule.Default && rule.Distribution == forward.Unavailable {
			rule.Distribution = forward.Balanced
			made := c.router.Table.AcquireAs(name, func(address.Address) forward.Treatment { return rule })
			defer made.Forsake()
		}
	}
	return c.resolve(t.Address, true, capabilities...)
}

// isDynamicTarget reports whether name, which rule makes unavailable, is in use as a dynamic target. A name that
// only looks like one stays unavailable.
func (rt *Router) isDynamicTarget(name address.Address, rule forward.Treatment) bool {
	if !rule.Default || !strings.Contains(name.Text, dynamicPrefix) {
		return false
	}
	a := rt.find(name)
	return a != nil && a.Distribution != forward.Unavailable
}
