package routes

import (
	"slices"

	"sluice/router/wire"
)

// The router coordinates transactions itself only where no broker is meant to. Routers announce a route only while it leads
// to a broker, so a router whose route for $coordinator leads nowhere announces the route wire.KeyIdleCoordinator instead.
// Qpid Dispatch passes that on like any other.

// Coordinated reports whether transactions belong to a broker, even if none is available now. A route of another router is
// remembered until this router restarts, since a router that is down cannot be distinguished from a route that was deleted.
// T may be nil.
func (t *Table) Coordinated() bool {
	return t != nil && (t.coordinator.here.Load() || t.coordinator.elsewhere.Load())
}

// noteCoordinator brings Coordinated up to date after a change of p. It is called under the table's lock.
func (t *Table) noteCoordinator(p *place) {
	c := &t.coordinator
	here := false
	idle := false
	if p.key == wire.KeyIdleCoordinator {
		c.elsewhere.Store(true)
	}
	if match, ok := t.trees[In].Match(coordinator); ok {
		here = slices.ContainsFunc(match.routes, func(r *Route) bool { return !r.Edge })
		idle = here && !match.announced && len(match.there) == 0
		if len(match.there) > 0 || slices.ContainsFunc(match.routes, func(r *Route) bool { return r.Edge }) {
			c.elsewhere.Store(true)
		}
	}
	c.here.Store(here)
	if idle != c.announced && t.Announce != nil {
		c.announced = idle
		t.Announce(wire.KeyIdleCoordinator, idle)
	}
}
