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
	"sluice/router/internal/server"
	"sluice/router/listen"
	"sluice/router/peer/trunk"
	"sluice/router/peer/uplink"
)

// This file decides how long messages to topics wait after the router's start, while it learns the subscriptions from its
// neighbours (links/topic_startup.go).
//
// All such messages wait while a neighbour is in sight. A router that sees no neighbour may be alone, and must then be usable
// at once, so only durable messages wait for the neighbours that may still connect. No wait lasts beyond joinPatience.
// Messages that do not wait are counted until the router has learnt the subscriptions (forward/topic_isolation.go).
//
// The jobs of ordered queues wait as long as durable messages do, because a neighbour may have their predecessors (package precedence).

// startup is the state of a router that learns the subscriptions.
type startup struct {
	links.Startup
	state  *live.State
	server *server.Server
	joins  bool // the router started with connectors to other routers
	meshed bool // it started with a way to other interior routers

	wake chan struct{} // one slot

	// At an edge router: an interior router has listed the subscriptions that it knows, and it expects to learn no more.
	listed, complete atomic.Bool
}

// begin is called once the configuration is loaded. A router that can have no neighbour has nothing to learn.
func (s *startup) begin(state *live.State, srv *server.Server) {
	s.state, s.server, s.meshed = state, srv, srv.MayHaveNeighbours()
	if s.meshed || state.Agent != nil {
		state.Shared.Startup = &s.Startup
		state.Shared.Table.Precedence.SetJoining(true)
		state.Shared.Table.Topics.BeginIsolation()
		srv.Tasks.Go(s.run)
	}
}

// changed has the state evaluated again. It may be called under any lock.
func (s *startup) changed() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// noteList implements uplink.Shared.Listed.
func (s *startup) noteList(uplinks *uplink.Shared, complete bool) {
	uplinks.Table.Topics.EndIsolation()
	if s.Over() {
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

// run holds messages until the start-up is over. At an interior router it also ends the isolation, which outlasts the start-up
// only while connectors are trying to reach other interior routers.
func (s *startup) run(ctx context.Context) {
	n, topics := s.state.Network, s.state.Shared.Table.Topics
	if n == nil {
		s.hold(ctx)
		return
	}
	defer topics.EndIsolation()
	defer n.Watch(func() {
		if n.Status().Joined {
			topics.EndIsolation()
		}
		s.changed()
	})()
	s.hold(ctx)
	leadsToMesh := func(c *config.Connector) bool { return c.Role == config.RoleInterRouter }
	for !n.Status().Joined && s.server.Store.Connectors.Where(leadsToMesh) != nil {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
	}
}

// hold keeps the state up to date until the start-up is over.
func (s *startup) hold(ctx context.Context) {
	claims := &s.state.Shared.Table.Precedence
	defer s.Set(links.StartupOver)
	defer claims.SetJoining(false)
	reconnected := time.After(time.Until(s.state.Started.Add(reconnectPatience)))
	deadline := time.After(time.Until(s.state.Started.Add(joinPatience)))
	for state := s.evaluate(); state != links.StartupOver; state = s.evaluate() {
		s.Set(state)
		claims.SetJoining(state != links.HoldNone)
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
	s.state.Shared.Table.Topics.AfterRefresh(func() { close(refreshed) })
	<-refreshed
}

// evaluate returns which messages to topics have to wait now.
func (s *startup) evaluate() links.StartupState {
	switch {
	case time.Since(s.state.Started) >= joinPatience:
		return links.StartupOver
	case s.state.Agent != nil:
		return s.evaluateAtEdge()
	case s.neighbourInSight():
		return links.HoldAll
	case s.joining():
		return links.HoldDurable
	}
	return links.StartupOver
}

// evaluateAtEdge is evaluate for an edge router, which has no neighbours but those that its connectors lead to.
func (s *startup) evaluateAtEdge() links.StartupState {
	switch {
	case s.complete.Load():
		return links.StartupOver
	case len(s.server.PromisingConnectors()) == 0:
		return links.HoldNone
	case s.listed.Load():
		return links.HoldDurable
	}
	return links.HoldAll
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

// joining reports whether an interior router has just started, and still expects to find a mesh. Unlike readiness, it also
// waits for routers that connect to this one. It takes no lock.
func (s *startup) joining() bool {
	age := time.Since(s.state.Started)
	waits := s.meshed && age <= joinPatience && s.state.Joining() != ""
	return waits && (age < reconnectPatience || s.joins || len(s.state.Network.Status().Neighbors) > 0)
}
