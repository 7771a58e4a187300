package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/forward"
)

// dynamicPrefix begins the name of a dynamic target that is not a temporary destination. A tenant's prefix comes before it.
const dynamicPrefix = "_$temp."

// resolveTarget calls resolve for the target of an incoming link. The router chooses the name of a dynamic target, so no
// address section can be expected to match it. If the default distribution is unavailable, such a target is therefore
// balanced instead.
func (c *Client) resolveTarget(t *messaging.Target, capabilities []amqp.Symbol) (*forward.Address, *amqp.Error) {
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
