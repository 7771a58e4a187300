package tether

import (
	"net/url"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/internal/base/wire"
)

// Capability is offered by routers that speak this protocol.
const Capability = wire.CapTethers

const (
	capClient    = wire.CapClient
	capTenant    = wire.CapTenant
	capTether    = wire.CapTether
	capDedicated = wire.CapDedicated
)

// Negotiated reports whether both ends offer Capability. This end does so only to routers.
func Negotiated(c *transport.Conn) bool {
	return slices.Contains(c.Config().OfferedCapabilities, Capability) && slices.Contains(c.Remote().OfferedCapabilities, Capability)
}

// get returns the rest of the capability with a prefix, from a list received on c.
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
		if !slices.Contains([]string{capClient, capTenant, capTether}, name+":") && s != capDedicated {
			rest = append(rest, s)
		}
	}
	return rest
}

// MarkRequest prepares the attach of a client's link for the connection next, under its lock.
func MarkRequest(next *transport.Conn, a *frames.Attach, c *Client) {
	a.DesiredCapabilities = without(a.DesiredCapabilities)
	if c == nil || !Negotiated(next) {
		return
	}
	if c.ID != "" {
		a.DesiredCapabilities = append(a.DesiredCapabilities, amqp.Symbol(capClient+c.ID))
	}
	if c.Tenant != "" {
		a.DesiredCapabilities = append(a.DesiredCapabilities, amqp.Symbol(capTenant+url.QueryEscape(c.Tenant)))
	}
}

// MarkAnswer prepares the answer to a routed link for the connection to, under its lock.
func MarkAnswer(to *transport.Conn, a *frames.Attach, dedicated bool) {
	a.OfferedCapabilities = without(a.OfferedCapabilities)
	if dedicated && Negotiated(to) {
		a.OfferedCapabilities = append(a.OfferedCapabilities, capDedicated)
	}
}

// Dedicated reports whether a router's answer says that the link is on a dedicated connection.
func Dedicated(from *transport.Conn, a *frames.Attach) bool {
	_, ok := get(from, a.OfferedCapabilities, capDedicated)
	return ok
}
