package mesh

import "time"

// nextHops is the state for publishing provisional Routes, which have new next hops but old valid origins. Next hops need
// only one shortest-path tree, whereas valid origins need a tree for each router.
type nextHops struct {
	changed  bool // the paths have changed since Routes were last published
	ahead    bool // the published Routes are newer than the Routes being calculated
	pace     pace
	complete *Routes // the last Routes that were not provisional
}

// The interval between provisional Routes, per router in the mesh: at first, and while link states keep changing.
const (
	nextHopsLeast = 20 * time.Microsecond
	nextHopsMost  = time.Millisecond
)

// nextHopsDue returns when provisional Routes are to be handed out; zero for never. A small mesh needs none.
func (e *Engine) nextHopsDue() time.Time {
	if !e.nextHops.changed || e.pathsDirty || len(e.sorted) <= promptRouters {
		return time.Time{}
	}
	return e.nextHops.pace.from(e.now)
}

// completesAtOnce reports whether complete Routes may be calculated now, and take only one slice.
func (e *Engine) completesAtOnce() bool {
	routers := len(e.paths.tree.order)
	return e.building == nil && !e.now.Before(e.routesAt) && routers*(routers+e.edges+len(e.self.peers)) <= originsSlice
}

func (e *Engine) publishNextHops() {
	h, routes := &e.nextHops, e.newRoutes()
	routers := time.Duration(len(routes.Routers))
	h.pace.done(e.now, e.late, routers*nextHopsLeast, routers*nextHopsMost)
	h.changed = false
	h.ahead = e.routesDirty
	routes.Provisional = true
	for i := range routes.Routers {
		if h.complete == nil {
			break
		}
		route := &routes.Routers[i]
		if old := h.complete.Lookup(route.ID); old != nil {
			route.ValidOrigins = old.ValidOrigins
			if routes.hasNeighbor(old.Before) {
				route.Before = old.Before
			}
		}
	}
	e.publish(routes)
}

func (r *Routes) hasNeighbor(number int) bool {
	for i := range r.Neighbors {
		if r.Neighbors[i].Number == number {
			return true
		}
	}
	return false
}
