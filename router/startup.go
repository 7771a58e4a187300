package router

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/network"
	"sluice/router/internal/recollection"
	"sluice/router/internal/server"
	"sluice/router/listen"
	"sluice/router/peer/trunk"
	"sluice/router/peer/uplink"
)

// This file follows a router after its start, while it learns the subscriptions from other routers.
//
// Messages to topics wait while a neighbour is in sight (links/topic_startup.go), but not beyond joinPatience. A router that sees no
// neighbour may be alone, and must then be usable at once. It publishes the messages, and keeps them for the subscriptions that it may
// yet learn of (forward/topic_isolation.go).
//
// The jobs of ordered queues wait for as long as a neighbour may connect, because that may have their predecessors (package precedence).

// startup is the state of a router that learns the subscriptions.
type startup struct {
	links.Startup
	state  *live.State
	server *server.Server
	joins  bool // the router started with connectors to other routers
	meshed bool // it started with a way to other interior routers
	isHub  bool // it started with a way for edge routers to connect

	wake chan struct{} // one slot

	// At an edge router: an interior router has listed the subscriptions that it knows, and it expects to learn no more.
	listed, complete atomic.Bool
	knowsClaims      atomic.Bool // at an edge router: an interior router has listed all claims of precedence
}

// begin is called once the configuration is loaded. A router that can meet no other has nothing to learn.
func (s *startup) begin(state *live.State, srv *server.Server, file *recollection.File) {
	s.state, s.server, s.meshed = state, srv, srv.MayHaveNeighbours()
	s.isHub = state.Network != nil && srv.MayHaveEdges()
	if !s.mayHavePredecessors() && !s.isHub {
		return
	}
	topics := state.Shared.Table.Topics
	state.Shared.Startup = &s.Startup
	state.Shared.Table.Precedence.SetJoining(s.mayHavePredecessors())
	topics.BeginIsolation(file.Read(), s.meshed && state.Network != nil)
	srv.Tasks.Go(s.run)
	srv.Tasks.Go(func(ctx context.Context) { file.Maintain(ctx, topics) })
}

// mayHavePredecessors reports whether another router may have taken over the jobs that this one had before its start.
func (s *startup) mayHavePredecessors() bool { return s.meshed || s.state.Agent != nil }

// changed has the state evaluated again. It may be called under any lock.
func (s *startup) changed() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// noteList implements uplink.Shared.Listed.
func (s *startup) noteList(uplinks *uplink.Shared, complete bool) {
	if s.Over() && !uplinks.Table.Topics.IsIsolated() {
		return
	}
	uplinks.AfterTracking(func() {
		s.listed.Store(true)
		if complete {
			s.complete.Store(true)
		}
		s.changed()
	})
}

// noteClaims implements uplink.Shared.ClaimsListed.
func (s *startup) noteClaims() {
	s.knowsClaims.Store(true)
	s.changed()
}

// run holds messages until the start-up is over, and then ends the isolation. That outlasts the start-up only while connectors are
// trying to reach an interior router. A router that stops first leaves the isolation to its shutdown, so that no publisher hears accepted.
func (s *startup) run(ctx context.Context) {
	if n := s.state.Network; n != nil {
		defer n.Watch(s.changed)()
	}
	s.hold(ctx)
	for s.isCutOff() && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s.wake:
		}
	}
	if ctx.Err() == nil {
		s.state.Shared.Table.Topics.EndIsolation()
	}
}

// isCutOff reports whether the router has yet to learn the subscriptions from an interior router that it needs or dials.
func (s *startup) isCutOff() bool {
	if s.state.Network == nil {
		return !s.complete.Load()
	}
	leadsToMesh := func(c *config.Connector) bool { return c.Role == config.RoleInterRouter }
	return !s.state.Network.Status().Joined && s.server.Store.Connectors.Where(leadsToMesh) != nil
}

// hold keeps the state up to date until the start-up is over.
func (s *startup) hold(ctx context.Context) {
	claims, topics := &s.state.Shared.Table.Precedence, s.state.Shared.Table.Topics
	defer s.Set(links.StartupOver)
	defer claims.SetJoining(false)
	reconnected := time.After(time.Until(s.state.Started.Add(reconnectPatience)))
	deadline := time.After(time.Until(s.state.Started.Add(joinPatience)))
	for state := s.evaluate(); state != links.StartupOver; state = s.evaluate() {
		s.Set(state)
		claims.SetJoining(state != links.Offline && s.mayHavePredecessors() && !s.knowsClaims.Load())
		topics.SetExpecting(state != links.Offline)
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-reconnected:
		case <-deadline:
		}
	}
	// An implicit topic publishes to a new subscription only after a refresh.
	refreshed := make(chan struct{})
	topics.AfterRefresh(func() { close(refreshed) })
	<-refreshed
	topics.SetExpecting(false)
}

// evaluate returns the present state.
func (s *startup) evaluate() links.StartupState {
	switch {
	case time.Since(s.state.Started) >= joinPatience:
		return links.StartupOver
	case s.state.Agent != nil:
		return s.evaluateAtEdge()
	case s.neighbourInSight():
		return links.Learning
	case s.joining(), s.awaitsEdges():
		return links.Expecting
	}
	return links.StartupOver
}

// evaluateAtEdge is evaluate for an edge router, which has no neighbours but those that its connectors lead to.
func (s *startup) evaluateAtEdge() links.StartupState {
	switch {
	case s.complete.Load():
		return links.StartupOver
	case len(s.server.PromisingConnectors()) == 0:
		return links.Offline
	case s.listed.Load():
		return links.Expecting
	}
	return links.Learning
}

// neighbourInSight reports whether an interior router is about to learn addresses from another one.
func (s *startup) neighbourInSight() bool {
	status := s.state.Network.Status()
	leadsToNeighbour := func(c *listen.Connector) bool {
		return slices.ContainsFunc(status.Neighbors, func(n network.NeighborStatus) bool {
			return slices.ContainsFunc(n.Trunks, func(t *trunk.Trunk) bool {
				conn := s.state.Find(t.ID)
				return conn != nil && conn.Connector == c
			})
		})
	}
	return status.Learning || slices.ContainsFunc(s.server.PromisingConnectors(), func(c *listen.Connector) bool { return !leadsToNeighbour(c) })
}

// awaitsEdges reports whether an interior router has just started, and only its edge routers could tell it of their subscriptions.
func (s *startup) awaitsEdges() bool {
	return s.isHub && !s.meshed && time.Since(s.state.Started) < reconnectPatience
}

// joining reports whether an interior router has just started, and still expects to find a mesh. Unlike readiness, it also
// waits for routers that connect to this one. It takes no lock.
func (s *startup) joining() bool {
	age := time.Since(s.state.Started)
	waits := s.meshed && age <= joinPatience && s.state.Joining() != ""
	return waits && (age < reconnectPatience || s.joins || len(s.state.Network.Status().Neighbors) > 0)
}
