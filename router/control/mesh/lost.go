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

// lose remembers a router whose path has gone, unless it has said that it would end.
func (e *Engine) lose(r *router) {
	if r.isLeaving() {
		return
	}
	e.find(r.id)
	if len(e.lost) >= e.cfg.MaxRouters {
		e.lost = e.lost[1:]
	}
	e.lost = append(slices.Clone(e.lost), Lost{ID: r.id, Since: e.now})
}

// find takes a router off the list of those that are lost.
func (e *Engine) find(id string) {
	if slices.ContainsFunc(e.lost, func(l Lost) bool { return l.ID == id }) {
		e.lost = slices.DeleteFunc(slices.Clone(e.lost), func(l Lost) bool { return l.ID == id })
	}
}

// Lost returns the routers that are lost, in the order in which they went. The slice does not change.
func (e *Engine) Lost() []Lost { return e.lost }

func (r *router) isLeaving() bool { return r.hasLS && len(r.ls.peers) == 0 }

// BehindShutdown reports whether the addresses of a router are hidden because another one has left in good order.
func (e *Engine) BehindShutdown(id string) bool {
	r := e.routers[id]
	return r != nil && r.behindShutdown && !r.mobile.exposed
}
