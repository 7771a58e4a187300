package mesh

import (
	"slices"
	"time"
)

// A Lost router has had a path, and has none any more, although nobody has stopped it in order. A sluice router that is
// stopped tells all others before that it leads nowhere (Leave). Qpid Dispatch says nothing: each of its routers that ends is
// lost.
type Lost struct {
	ID    string
	Since time.Time
}

// lose remembers a router whose path has gone: as stopped if it has said that it would end, and otherwise as lost.
func (e *Engine) lose(r *router) {
	e.find(r.id)
	list := &e.lost
	if r.isLeaving() {
		list = &e.stopped
	}
	if len(*list) >= e.cfg.MaxRouters {
		*list = (*list)[1:]
	}
	*list = append(slices.Clone(*list), Lost{ID: r.id, Since: e.now})
}

// find takes a router off the lists of lost and stopped routers.
func (e *Engine) find(id string) {
	matches := func(l Lost) bool { return l.ID == id }
	for _, list := range []*[]Lost{&e.lost, &e.stopped} {
		if slices.ContainsFunc(*list, matches) {
			*list = slices.DeleteFunc(slices.Clone(*list), matches)
		}
	}
}

// Lost returns the routers that are lost, in the order in which they went. The slice does not change.
func (e *Engine) Lost() []Lost { return e.lost }

// Stopped is like Lost, for the routers that have shut down cleanly.
func (e *Engine) Stopped() []Lost { return e.stopped }

func (r *router) isLeaving() bool { return r.hasLS && len(r.ls.peers) == 0 }

// BehindShutdown reports whether the addresses of a router are hidden because another one has left in good order.
func (e *Engine) BehindShutdown(id string) bool {
	r := e.routers[id]
	return r != nil && r.behindShutdown && !r.mobile.exposed
}
