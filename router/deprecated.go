package router

import (
	"sluice/router/control/edge"
	"sluice/router/control/network"
	"sluice/router/edges"
)

// Edge returns the status of an edge router, or nil in other modes.
//
// Deprecated: Query the management agent.
func (r *Router) Edge() *edge.Status {
	if r.state.Agent == nil {
		return nil
	}
	return r.state.Agent.Status()
}

// Edges returns the edge routers of an interior router, or nil in other modes.
//
// Deprecated: Query the management agent.
func (r *Router) Edges() *edges.Edges { return r.state.Edges }

// Network returns the mesh status of an interior router, or nil in other modes.
//
// Deprecated: Query the management agent.
func (r *Router) Network() *network.Status {
	if r.state.Network == nil {
		return nil
	}
	return r.state.Network.Status()
}
