package web

import "sluice/router/control/measure"

var (
	descUplink   = gauge("edge_uplink_active", "1 if this edge router has an uplink.", "interior")
	descUplinkAt = gauge("edge_uplink_seconds", "Time since the uplink became active.")
	descProxies  = gauge("edge_proxies", "Addresses proxied from (in) or to (out) the interior router.", "direction")
	descTracked  = gauge("edge_proxies_tracked", "Addresses with local senders and remote receivers.")
	descEdges    = gauge("edge_routers", "Edge routers that use this interior router.")
	descIdle     = gauge("edge_idle_connections", "Standby edge connections.")
)

var descAutoLinks = gauge("auto_links", "Auto-links by status: active, attaching, failed (refused or detached), idle (attached without a queue) or inactive (no broker).", "status")

var (
	descCertificateEnd = gauge("certificate_end_seconds", "Expiry of an sslProfile's certificate, as Unix time.", "profile")
	descCertificateNo  = gauge("certificate_generation", "Times an sslProfile's files have been loaded.", "profile")
)

// autoLinks reports links that the router attaches to brokers.
func (c *collection) autoLinks(counts map[string]int) {
	for _, status := range []string{"active", "attaching", "failed", "idle", "inactive"} {
		c.gauge(descAutoLinks, float64(counts[status]), status)
	}
}

// edge reports the connections of role edge.
func (c *collection) edge(e *measure.Edge) {
	c.gauge(descIdle, float64(e.Idle))
	if !e.Uplink {
		c.gauge(descEdges, float64(e.Edges))
		c.sites(e.Reports)
		return
	}
	active := 0.0
	if e.Active {
		active = 1
	}
	c.gauge(descUplink, active, e.Interior)
	c.gauge(descUplinkAt, e.For.Seconds())
	c.gauge(descProxies, float64(e.In), "in")
	c.gauge(descProxies, float64(e.Out), "out")
	c.gauge(descTracked, float64(e.Tracked))
}
