package router

import (
	"net"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/edge"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/forward"
	"sluice/router/peer/edges"
	"sluice/router/peer/uplink"
)

// joinEdge prepares an edge router for its uplinks, or an interior one for edge
// routers.
func (r *Router) joinEdge(p *live.Options) (uplinks *uplink.Shared) {
	log := p.Logs.Logger(logging.RouterCore)
	switch p.Router.Mode {
	case config.EdgeMode:
		uplinks = uplink.NewShared(p.Shared)
		p.Shared.Client = uplinks.Client
		p.Shared.Routes.Beyond, p.Shared.Routes.Announce = uplinks, uplinks.Route
		p.Agent = edge.NewAgent(uplinks, log)
		uplinks.Listed = func(complete bool) { r.startup.noteList(uplinks, complete) }
		uplinks.ClaimsListed = r.startup.noteClaims
		p.Agent.SetFailover(p.Router.HelloInterval, p.Router.HelloMaxAge)
		p.Agent.Ending = func() bool { return !r.Ready() }
		p.Agent.Throttle = p.Logs.Throttle(logging.RouterCore, "proxy refused")
		r.tasks.Go(p.Agent.Run)
		// Requests to an edge router's management stay there.
		notify, key := p.Shared.Table.Senders, address.Parse(address.Management, p.Shared.Identity).Key()
		p.Shared.Table.Senders = func(a *forward.Address, has bool) {
			if a.Key != key {
				notify(a, has)
			}
		}
	case config.Interior:
		r.tasks.Go(edge.NewServices(p.Shared.Identity, p.Shared.Table, p.Shared.Routes, func(c net.Conn) { r.server.ServeEdgeServices(c) }, log).Run)
		p.Edges = &edges.Edges{Router: p.Shared, Started: p.Started}
	}
	return uplinks
}
