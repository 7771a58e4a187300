package web

import "sluice/router/control/measure"

var (
	descJoined        = gauge("mesh_joined", "1 if the router has joined a mesh and knows its addresses.")
	descRadius        = gauge("mesh_radius_hops", "Hops on the path to the farthest router.")
	descFarAddresses  = gauge("mesh_remote_addresses", "Addresses that have receivers at other routers.")
	descRouters       = gauge("mesh_routers", "Other reachable routers.")
	descRouteCost     = gauge("mesh_route_cost", "Cost of the path to a router. next_hop is the first router on it.", "router", "next_hop")
	descRouteHops     = gauge("mesh_route_hops", "Hops on the path to a router.", "router")
	descCreditLetters = gauge("mesh_credit_messages_total", "Inter-router credit messages sent (out), received (in) or forwarded (transit).", "direction")
	descNeighborUp    = gauge("mesh_neighbor_up", "1 per directly connected router; absent once it is lost.", "router")
	descNeighborCost  = gauge("mesh_neighbor_cost", "Cost of the cheapest connection to a neighbour.", "router")
	descNeighborConns = gauge("mesh_neighbor_connections", "Connections to a neighbour.", "router")
	descNeighborHeard = gauge("mesh_neighbor_hello_age_seconds", "Time since a neighbour's last HELLO.", "router")
	descNeighborCtl   = gauge("mesh_neighbor_routing_messages_total", "Routing messages received from a neighbour (in), and sent to it (out).", "router", "direction")
	descNeighborLost  = gauge("mesh_neighbor_routing_messages_lost_total", "Routing messages that could not be sent to a neighbour.", "router")
	descNeighborDel   = gauge("mesh_neighbor_deliveries_total", "Messages received from a neighbour (in), and sent to it (out).", "router", "direction")
	descNeighborBytes = gauge("mesh_neighbor_bytes_total", "Bytes of messages received from a neighbour (in), and sent to it (out).", "router", "direction")
	descNeighborFlows = gauge("mesh_neighbor_streams", "Messages being streamed to a neighbour.", "router")
	descNeighborQueue = gauge("mesh_neighbor_stream_bytes", "Bytes of streamed messages queued for a neighbour.", "router")
)

// mesh reports the mesh.
func (c *collection) mesh(m *measure.Mesh) {
	joined := 0.0
	if m.Joined {
		joined = 1
	}
	c.gauge(descJoined, joined)
	c.gauge(descRadius, float64(m.Radius))
	c.gauge(descFarAddresses, float64(m.Addresses))
	c.gauge(descRouters, float64(len(m.Routers)))
	c.count(descCreditLetters, m.CreditSent, "out")
	c.count(descCreditLetters, m.CreditReceived, "in")
	c.count(descCreditLetters, m.CreditPassed, "transit")
	for i := range m.Routers {
		r := &m.Routers[i]
		c.gauge(descRouteCost, float64(r.Cost), r.ID, r.NextHop)
		c.gauge(descRouteHops, float64(r.Hops), r.ID)
	}
	for i := range m.Neighbors {
		v := &m.Neighbors[i]
		c.gauge(descNeighborUp, 1, v.ID)
		c.gauge(descNeighborCost, float64(v.Cost), v.ID)
		c.gauge(descNeighborConns, float64(v.Connections), v.ID)
		c.gauge(descNeighborHeard, v.Heard.Seconds(), v.ID)
		c.count(descNeighborCtl, v.Sent, v.ID, "out")
		c.count(descNeighborCtl, v.Received, v.ID, "in")
		c.count(descNeighborLost, v.Lost, v.ID)
		c.count(descNeighborDel, v.Out.Deliveries, v.ID, "out")
		c.count(descNeighborDel, v.In.Deliveries, v.ID, "in")
		c.count(descNeighborBytes, v.Out.Bytes, v.ID, "out")
		c.count(descNeighborBytes, v.In.Bytes, v.ID, "in")
		c.gauge(descNeighborFlows, float64(v.Streams), v.ID)
		c.gauge(descNeighborQueue, float64(v.Queued), v.ID)
	}
}
