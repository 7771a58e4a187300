package router

import (
	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/admission"
	"sluice/router/control/config"
	"sluice/router/edges"
	"sluice/router/internal/tether"
	"sluice/router/qd"
	"sluice/router/trunk"
	"sluice/router/uplink"
)

// peers says for each role what is at the other end of a connection, and completes
// what this router says of itself in open.
var peers = map[config.Role]func(*Router, *connection, *transport.Config, *config.Limits) admission.Peer{
	config.RoleNormal:         (*Router).client,
	config.RoleRouteContainer: (*Router).client,
	config.RoleInterRouter:    (*Router).trunk,
	config.RoleEdge:           (*Router).edge,
}

// client is a peer that sends to addresses and receives from them.
func (r *Router) client(c *connection, _ *transport.Config, l *config.Limits) admission.Peer {
	believe, annotate := links.BelieveTo, links.AnnotateAll
	if l.StripAnnotations.In() {
		believe = links.BelieveNone
	}
	if l.StripAnnotations.Out() {
		annotate = links.AnnotateNone
	}
	peer := links.ClientPeer(r.cfg.Router.ID, believe, annotate)
	peer.Broker = c.Role == config.RoleRouteContainer
	return admission.NewClient(r.shared, r.budgets(l), peer, links.Endpoint)
}

// trunk is another interior router.
func (r *Router) trunk(c *connection, cfg *transport.Config, l *config.Limits) admission.Peer {
	offer(cfg, qd.CapRelay, qd.CapStreaming, qd.CapSure, qd.CapCredit, tether.Capability)
	c.say(qd.PropAnnotations, int32(1))
	return &trunk.Trunk{
		Router: r.shared, ID: c.ID, Cost: c.cost, Network: r.network, Picture: r.network.Picture(), Exchange: r.exchange,
		Budgets: r.budgets(l), Connects: cfg.Client,
	}
}

// edge is an interior router for an edge router, and the other way round.
func (r *Router) edge(c *connection, cfg *transport.Config, l *config.Limits) admission.Peer {
	offer(cfg, qd.CapRelay, qd.CapStreaming, qd.CapSure, qd.CapCredit, tether.Capability)
	c.say(qd.PropAnnotations, int32(1))
	if r.uplinks != nil {
		c.say(qd.PropInstance, uint64(clock.At(r.started)))
		if r.cfg.Router.Transient {
			c.say(qd.PropTransient, true)
		}
		return &uplink.Uplink{Shared: r.uplinks, ID: c.ID, Budgets: r.budgets(l)}
	}
	return &edges.Edge{Address: c.Host, Edges: r.edges, Budgets: r.budgets(l)}
}

// service is a service of this process.
func (r *Router) service(b links.Budgets) admission.Peer {
	return admission.NewClient(r.shared, b, links.ServicePeer(r.cfg.Router.ID), links.Endpoint)
}

// offer sets the capabilities of a connection between routers, which each wants of
// the other.
func offer(cfg *transport.Config, capabilities ...amqp.Symbol) {
	cfg.OfferedCapabilities, cfg.DesiredCapabilities = capabilities, capabilities
}

// say adds a property to this router's open.
func (c *connection) say(key amqp.Symbol, value any) {
	c.properties = append(c.properties, encoding.MapEntry{Key: key, Value: value})
}
