package tether

import (
	"net/url"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/wire"
)

// Negotiated reports whether both ends offer wire.CapTethers. This end does so only to routers.
func Negotiated(c *transport.Conn) bool {
	return slices.Contains(c.Config().OfferedCapabilities, wire.CapTethers) &&
		slices.Contains(c.Remote().OfferedCapabilities, wire.CapTethers)
}

// get finds the capability with the given prefix in a list that was received on c, and returns the text after the prefix. It
// finds nothing unless tethers have been negotiated on c.
func get(c *transport.Conn, list []amqp.Symbol, prefix string) (string, bool) {
	for _, s := range list {
		if rest, ok := strings.CutPrefix(string(s), prefix); ok && Negotiated(c) {
			return rest, true
		}
	}
	return "", false
}

// without returns a copy of list without the capabilities of this package.
func without(list []amqp.Symbol) (rest []amqp.Symbol) {
	for _, s := range list {
		name, _, _ := strings.Cut(string(s), ":")
		hasValue := slices.Contains([]string{wire.CapClient, wire.CapTenant, wire.CapTether}, name+":")
		if !hasValue && s != wire.CapDedicated {
			rest = append(rest, s)
		}
	}
	return rest
}

// MarkRequest prepares the attach of a client's link for the connection next, whose lock the caller holds. It removes the
// desired capabilities of this package, and adds the client's ID and tenant if next has negotiated tethers. C may be nil.
func MarkRequest(next *transport.Conn, a *frames.Attach, c *Client) {
	a.DesiredCapabilities = without(a.DesiredCapabilities)
	if c == nil || !Negotiated(next) {
		return
	}
	if c.ID != "" {
		a.DesiredCapabilities = append(a.DesiredCapabilities, amqp.Symbol(wire.CapClient+c.ID))
	}
	if c.Tenant != "" {
		a.DesiredCapabilities = append(a.DesiredCapabilities, amqp.Symbol(wire.CapTenant+url.QueryEscape(c.Tenant)))
	}
}

// MarkAnswer prepares the answer to a routed link for the connection to, whose lock the caller holds. It removes the offered
// capabilities of this package, and adds wire.CapDedicated if dedicated is set and to has negotiated tethers.
func MarkAnswer(to *transport.Conn, a *frames.Attach, dedicated bool) {
	a.OfferedCapabilities = without(a.OfferedCapabilities)
	if dedicated && Negotiated(to) {
		a.OfferedCapabilities = append(a.OfferedCapabilities, wire.CapDedicated)
	}
}

// Dedicated reports whether a router's answer says that the link is on a dedicated connection.
func Dedicated(from *transport.Conn, a *frames.Attach) bool {
	_, ok := get(from, a.OfferedCapabilities, wire.CapDedicated)
	return ok
}
