package web

import (
	"github.com/prometheus/client_golang/prometheus"

	"sluice/router/control/measure"
)

func entity(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("qdr_"+name, help, nil, nil)
}

// What goes up and down there has names that end in total, too.
var (
	descQConnections = entity("connections_total", "Connections that are open.")
	descQLinks       = entity("links_total", "Links that are open, internal ones included.")
	descQAddresses   = entity("addresses_total", "Addresses that the router knows, internal ones included.")
	descQRouters     = entity("routers_total", "Other routers that this router can reach.")
	descQLinkRoutes  = entity("link_routes_total", "Link routes of this router.")
	descQAutoLinks   = entity("auto_links_total", "Auto-links of this router, whether they are attached or not.")
	descQStuck       = entity("deliveries_stuck_total", "Messages that have not been settled for ten seconds or longer. A message can count twice: on its incoming and on its outgoing link.")
	descQBlocked     = entity("links_blocked_total", "Links that have had no credit for ten seconds.")
	descQPresettled  = entity("presettled_deliveries_total", "Pre-settled messages.")
	descQDropped     = entity("dropped_presettled_deliveries_total", "Pre-settled messages dropped for lack of a receiver.")
	descQAccepted    = entity("accepted_deliveries_total", "Messages that receivers have accepted.")
	descQReleased    = entity("released_deliveries_total", "Messages that receivers have released.")
	descQRejected    = entity("rejected_deliveries_total", "Messages that receivers have rejected.")
	descQModified    = entity("modified_deliveries_total", "Messages that receivers have given back with the outcome modified.")
	descQIngress     = entity("deliveries_ingress_total", "Messages that have entered the mesh at this router.")
	descQEgress      = entity("deliveries_egress_total", "Messages that have left the mesh at this router.")
	descQTransit     = entity("deliveries_transit_total", "Messages that this router has sent to other routers.")
	descQRCIn        = entity("deliveries_ingress_route_container_total", "Messages received over connections of role route-container.")
	descQRCOut       = entity("deliveries_egress_route_container_total", "Messages sent over connections of role route-container.")
	descQDelayed     = entity("deliveries_delayed_1sec_total", "Messages that took 1 to 10 seconds to be settled.")
	descQVeryDelayed = entity("deliveries_delayed_10sec_total", "Messages that took 10 seconds or longer to be settled.")
	descQFallback    = entity("deliveries_redirected_to_fallback_total", "Messages that went to a fallback receiver, because there was no other.")
)

// totals reports the counts of the router entity.
func (c *collection) totals(t *measure.Totals) {
	c.gauge(descQConnections, float64(t.Connections))
	c.gauge(descQLinks, float64(t.Links))
	c.gauge(descQAddresses, float64(t.Addresses))
	c.gauge(descQRouters, float64(t.Routers))
	c.gauge(descQLinkRoutes, float64(t.LinkRoutes))
	c.gauge(descQAutoLinks, float64(t.AutoLinks))
	c.count(descQPresettled, t.Presettled)
	c.count(descQDropped, t.DroppedPresettled)
	c.count(descQAccepted, t.Accepted)
	c.count(descQReleased, t.Released)
	c.count(descQRejected, t.Rejected)
	c.count(descQModified, t.Modified)
	c.count(descQIngress, t.Ingress)
	c.count(descQEgress, t.Egress)
	c.count(descQTransit, t.Transit)
	c.count(descQRCIn, t.ContainerIn)
	c.count(descQRCOut, t.ContainerOut)
	c.count(descQDelayed, t.Delayed)
	c.count(descQVeryDelayed, t.VeryDelayed)
	c.gauge(descQStuck, float64(t.Stuck))
	c.gauge(descQBlocked, float64(t.Blocked))
	c.count(descQFallback, t.ToFallback)
}
