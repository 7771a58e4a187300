package routes

import (
	"slices"

	"sluice/router/broker/containers"
)

// announce notifies other routers when a pattern gains its first destination at this router, or loses its last. A container
// does not count if the policy bars it from the whole pattern, since it would draw links away from routers whose containers
// may serve the pattern. It is called under the table's lock.
func (t *Table) announce(d Direction, p *place) {
	served := slices.ContainsFunc(p.here, func(o destination) bool {
		return o.access == nil || o.access.MayServe(d == Out, p.pattern)
	})
	if served == p.announced {
		return
	}
	p.announced = served
	if t.Announce != nil {
		t.Announce(p.key, served)
	}
}

// Review brings the announcements up to date after the rights of a container have changed.
func (t *Table) Review(access containers.Authorizer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachPlace(func(d Direction, p *place) {
		if slices.ContainsFunc(p.here, func(o destination) bool { return o.access == access }) {
			t.announce(d, p)
			t.noteCoordinator(p)
		}
	})
}
