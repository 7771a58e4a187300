package router

import (
	"net"
	"time"

	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/admission"
	"sluice/router/control/config"
	"sluice/router/control/edge"
	"sluice/router/control/logging"
	"sluice/router/edges"
	"sluice/router/uplink"
)

// joinEdge prepares an edge router for its uplinks, or an interior one for edge
// routers.
func (r *Router) joinEdge() {
	log := r.logs.Logger(logging.RouterCore)
	switch r.cfg.Router.Mode {
	case config.EdgeMode:
		r.uplinks = uplink.NewShared(r.shared)
		r.shared.Client = r.uplinks.Client
		r.shared.Routes.Beyond, r.shared.Routes.Announce = r.uplinks, r.uplinks.Route
		r.agent = edge.NewAgent(r.uplinks, log)
		r.agent.Ending = func() bool { return !r.Ready() }
		r.agent.Throttle = r.logs.Throttle(logging.RouterCore, "proxy refused")
	case config.Interior:
		r.services = edge.NewServices(r.shared.Identity, r.shared.Table, r.shared.Routes, r.serveService, log)
		r.edges = &edges.Edges{Router: r.shared}
	}
}

// serveService runs the router's end of a connection of one of its services.
func (r *Router) serveService(c net.Conn) {
	b := links.Budgets{
		Capacity:     250,
		LinkBytes:    1 << 20,
		UnboundBytes: 256 << 10,
		OutgoingHigh: 1 << 20,
		OutgoingLow:  1 << 19,
	}
	log := r.logs.Logger(logging.Server)
	h := admission.NewConnection(r.shared, r.service(b), log, nil, nil)
	driver.New(c, nil, driver.Options{Trusted: true}, transport.Config{
		ContainerID:  r.cfg.Router.ID,
		MaxFrameSize: 16 << 10,
		ChannelMax:   7,
		HandleMax:    4095,
		SessionBytes: 1 << 20,
	}, h).Run()
}

// linking says what an edge router waits for before it is part of a network.
func (r *Router) linking() string {
	if r.agent == nil || r.agent.Status().Usable || time.Since(r.started) > joinPatience {
		return ""
	}
	for i := range r.cfg.Connectors {
		if r.cfg.Connectors[i].Role == config.RoleEdge {
			return "the edge router has no connection to an interior router"
		}
	}
	return ""
}
