package mesh

// While the paths are settled, a delta travels along the tree of its origin, so that each router gets one copy, and one
// RA follows many deltas. All other messages are flooded, including RAs, so an RA reveals a delta that a tree has lost:
//
//   - A router that learns of a change of the topology sends its pending RA at once.
//   - Until the paths have settled again, it floods deltas, and sends an RA behind each of its own.
//
// Qpid Dispatch drops messages by their number of hops, and learns of changes late, so the paths of a mesh with it never count as
// settled.

// settled reports whether all routers can be taken to agree on the trees.
func (e *Engine) settled() bool {
	if e.now.Before(e.flux) || e.pathsDirty || e.routesDirty || e.building != nil || e.routes == nil {
		return false
	}
	for _, r := range e.sorted {
		if r.reachable && (!r.hasLS || r.lsr.want || r.instance <= coarseInstance) {
			return false
		}
	}
	return true
}

// treeCopies is how many of several links to a neighbour get a delta. It is more than one because the loss of one such link
// normally is not a change of the topology, and so does not bring forward the RA that would reveal a lost delta.
const treeCopies = 2

// sendAlongTree sends a delta to the neighbours that follow this router on the tree of its origin. It returns false, and does
// nothing, for other messages and while the paths are not settled.
func (e *Engine) sendAlongTree(m *Message) bool {
	delta, is := m.Body.(*MAU)
	if !is || delta.Absolute || !e.settled() {
		return false
	}
	origin := SelfNumber
	if delta.ID != e.cfg.ID {
		route := e.routes.Lookup(delta.ID)
		if route == nil {
			return false
		}
		origin = route.Number
	}
	compact := m.compacted(delta)
	for _, n := range e.self.neighbors {
		if to := e.routes.Lookup(n.id); to == nil || to.Hops > 1 || !to.ValidOrigins.Has(origin) || m.passed(n.id) {
			continue
		}
		form := m
		if e.routers[n.id].size == sizeLarge {
			form = compact
		}
		for _, l := range n.links[:min(len(n.links), treeCopies)] {
			e.send(l, form)
		}
	}
	return true
}

// advertiseDeltas schedules an RA to follow the deltas that have just been sent.
func (e *Engine) advertiseDeltas() {
	e.mobile.unadvertised = e.settled()
	if e.mobile.unadvertised {
		e.advertiseAt(e.now.Add(e.fluxInterval()))
	} else {
		e.advertiseSoon()
	}
}

// expect records that r has mentioned a mobile_seq whose addresses have not arrived, and schedules a request for them. While
// the paths are settled, the request waits a little: the delta may only have been overtaken on the tree, and the answer
// would be the whole list.
func (e *Engine) expect(r *router, seq int64) {
	a := &r.mobile
	if seq > a.told || !r.mar.want {
		at := e.patience(a.seq > 0)
		if later := e.now.Add(e.cfg.RequestTimeout); a.exposed && later.After(at) && e.settled() {
			at = later
		}
		e.askAt(&r.mar, at)
	}
	a.told = max(a.told, seq)
}
