package mesh

import (
	"errors"
	"hash/fnv"
	"slices"
	"time"
)

// received takes a message that came in on a link: handles what is for this router, and passes on what is for others.
func (e *Engine) received(l *link, m *Message) {
	scope, id, _ := destination(m.To)
	if scope != scopeLink && l.waiting {
		// Whoever uses the id of a router that is there has nothing to say to the mesh. If it is another life of that
		// one, it will say it again.
		return
	}
	if scope != scopeLink && m.passed(e.cfg.ID) {
		// A copy that went in a circle, or one from another router with the own id.
		if m.Body != nil && m.Body.Origin() == e.cfg.ID {
			e.fromOwnID(l, m.Body)
		}
		return
	}
	if limit := e.paths.radius + 1 + traceMargin; len(m.Trace) > limit {
		e.notice(NoticeTrace, "", l.id, "a routing message to %q was dropped: it has passed %d routers, and the limit is %d", clip(m.To), len(m.Trace), limit)
		return
	}
	switch scope {
	case scopeNone:
		e.notice(NoticeAddress, l.peer, l.id, "a routing message was ignored: it was sent to %q, which is not an address for routing messages", clip(m.To))
	case scopeLink:
		e.handle(l, m)
	case scopeRouter:
		switch {
		case e.postpone(l, m, id):
		case id == e.cfg.ID:
			e.handle(l, m)
		default:
			e.passTo(l, m, id)
		}
	case scopeAll:
		news := e.hasNews(m)
		e.handle(l, m)
		switch {
		case !news && m.Body != nil && m.Body.Opcode() == OpcodeMAU && len(e.sorted) > promptRouters && !e.settled():
			// It comes late. Routers that missed it learn from an RA.
		case !e.firstCopy(m):
		case m.Body != nil && m.Body.Opcode() == OpcodeMAU:
			e.flood(m.Passed(e.cfg.ID), l)
		case !news && len(e.sorted) > promptRouters && e.paths.radius <= mostRides:
			e.riders = append(e.riders, rider{m.Passed(e.cfg.ID), l})
		default:
			e.flood(m.Passed(e.cfg.ID), l)
		}
	}
}

// A rider is an RA without news, which is passed on together with the next HELLOs. Each router of a large mesh would wake
// all others otherwise, again and again, for nothing.
type rider struct {
	message *Message
	from    *link
}

// mostRides is the radius of a mesh up to which RAs may wait for a HELLO at each router and are in time nevertheless.
const mostRides = 8 // hops

// hasNews reports whether a message to all may say something that is not known here. If it is known here, others know it or
// will be told of it.
func (e *Engine) hasNews(m *Message) bool {
	if mau, ok := m.Body.(*MAU); ok {
		r := e.routers[mau.ID]
		return r == nil || mau.MobileSeq > r.mobile.seq
	}
	ra, ok := m.Body.(*RA)
	if !ok {
		return true
	}
	r := e.routers[ra.ID]
	return r == nil || !r.hasLS || !r.mobile.exposed || ra.Instance != r.instance || ra.LSSeq != r.ls.seq || ra.MobileSeq != r.mobile.seq
}

// passRiders passes on what has waited for the HELLOs.
func (e *Engine) passRiders() {
	for _, r := range e.riders {
		e.flood(r.message, r.from)
	}
	e.riders = nil
}

// handle acts upon a message for this router.
func (e *Engine) handle(l *link, m *Message) {
	if m.Body == nil {
		e.problem(l, m.Problem)
		return
	}
	if h, ok := m.Body.(*Hello); ok {
		if scope, _, _ := destination(m.To); scope != scopeLink {
			e.notice(NoticeMalformed, clip(h.ID), l.id, "a routing message was ignored: a HELLO message is only for neighbours, but this one was sent to %q", clip(m.To))
			return
		}
		e.hello(l, h)
		return
	}
	if m.Body.Origin() == e.cfg.ID {
		e.fromOwnID(l, m.Body)
		return
	}
	r := e.know(m.Body.Origin(), l.id)
	if r == nil {
		return
	}
	switch b := m.Body.(type) {
	case *RA:
		if e.ra(r, b); r.believes(b) {
			r.advertised = m
		}
	case *LSU:
		e.lsu(r, b, l.id)
	case *LSR:
		e.lsr(r, l)
	case *MAU:
		e.mau(r, b, l.id)
	case *MAR:
		e.mar(r, b, l)
	case *cfr:
		e.cfr(b)
	case *cfm:
		e.cfm(r, b)
	}
}

// problem tells of a message that was not understood.
func (e *Engine) problem(l *link, err error) {
	const ignored = "a routing message was ignored: %v"
	var version *VersionError
	var opcode *OpcodeError
	switch {
	case errors.As(err, &version):
		e.notice(NoticeVersion, version.ID, l.id, ignored, err)
	case errors.As(err, &opcode):
		e.notice(NoticeOpcode, l.peer, l.id, ignored, err)
	default:
		e.notice(NoticeMalformed, l.peer, l.id, ignored, err)
	}
}

// fromOwnID takes a message that a router with the own id has made, but not this one, or not in this life. Some from the
// life before may still be under way after a start.
func (e *Engine) fromOwnID(l *link, b Body) {
	var instance int64
	switch b := b.(type) {
	case *RA:
		instance = b.Instance
	case *LSU:
		instance = b.Instance
	}
	if instance == 0 || instance == e.cfg.Instance || e.now.Before(e.start.Add(e.cfg.LateCopy)) {
		return
	}
	e.notice(NoticeDuplicate, e.cfg.ID, l.id, sameID, e.cfg.ID)
}

// passTo sends a message on its way to another router. What that one would answer, this one may know.
func (e *Engine) passTo(l *link, m *Message, id string) {
	next := e.linkTo(id)
	if ask, ok := m.Body.(*LSR); ok && next != nil {
		if known := e.lsuOf(e.routers[id]); known != nil {
			e.sendTo(ask.ID, routingEndpoint, known, l)
			return
		}
	}
	switch {
	case next == nil:
		e.notice(NoticeNoPath, clip(id), l.id, "a routing message to %q was dropped: there is no path to that router", clip(id))
	case next.peer == l.peer || m.passed(next.peer):
		// Routers disagree for a moment. Its sender repeats what is not answered.
		e.notice(NoticeNoPath, clip(id), l.id, "a routing message to %q was dropped, because it would go back to router %q", clip(id), next.peer)
	default:
		e.send(next, m.Passed(e.cfg.ID))
	}
}

// flood sends a message to each neighbour that it has not passed. It goes along all links, so that it reaches everybody
// even while routers disagree about the trees, unless it is a delta and they agree.
func (e *Engine) flood(m *Message, from *link) {
	if e.sendAlongTree(m) {
		return
	}
	for _, n := range e.self.neighbors {
		if from != nil && n.id == from.peer || m.passed(n.id) {
			continue
		}
		e.send(n.links[0], m)
	}
}

// floodMemory knows the messages to all that were passed on of late, so that each is passed on once, whatever the graph.
type floodMemory struct{ entries []floodEntry }

type floodEntry struct {
	key  floodKey
	at   time.Time
	hops int // length of the trace of the copy that was passed on last
}

// floodKey is what makes two messages of one router copies of the same.
type floodKey struct {
	opcode   Opcode
	instance int64
	a, b     int64
}

// maxFloods is how many messages of one router are remembered, at 64 bytes each. It is more than the deltas of
// the most addresses that there can be; if it is too few, copies are passed on more than once, until they are in their
// own trace.
const maxFloods = 256

// firstCopy reports whether a message to all is to be passed on, and remembers it for a third of the time until a router
// that has no news sends the like again. Copies come late where there is more to do than time, and passing them on again
// would make more of it.
func (e *Engine) firstCopy(m *Message) bool {
	memory, key := &e.floods, floodKey{}
	switch b := m.Body.(type) {
	case *RA:
		key = floodKey{OpcodeRA, b.Instance, b.LSSeq, b.MobileSeq}
	case *MAU:
		key = floodKey{opcode: OpcodeMAU, a: b.MobileSeq}
		if b.Absolute {
			key.b = 1
		}
	case nil:
		var version *VersionError
		var opcode *OpcodeError
		if !errors.As(m.Problem, &version) && !errors.As(m.Problem, &opcode) {
			return false // nobody can use it
		}
		h := fnv.New64a()
		h.Write(m.tail)
		key = floodKey{a: int64(h.Sum64())}
	default:
		return false // not for all, whatever its address says
	}
	if m.Body != nil {
		r := e.routers[m.Body.Origin()]
		if r == nil {
			return false
		}
		if ra, ok := m.Body.(*RA); ok && r.instance > coarseInstance && !r.believes(ra) {
			return false // there is a newer one
		}
		memory = &r.floods
	}
	return memory.first(key, len(m.Trace), e)
}

// mixed reports whether there are routers of Qpid Dispatch in the mesh.
func (e *Engine) mixed() bool {
	return slices.ContainsFunc(e.sorted, func(r *router) bool { return r.instance <= coarseInstance && r.instance != 0 })
}

// detour is how many routers fewer a later copy must have passed to be passed on, too. Qpid Dispatch drops what has passed
// more routers than its radius plus one. So if the first copy came by a long but fast way, those behind here would never
// get one that they accept. On links of like speed this does not happen. Sluice routers accept all, and among themselves
// need no second copy.
//
// The radius of a router that has just started is too small for most. What it has dropped so it has to get when that is
// repeated, which is soon after a change only. So in a mixed mesh a message is passed on again when it comes later than a
// copy (Config.LateCopy).
const detour = 2 // routers

func (f *floodMemory) first(key floodKey, hops int, e *Engine) bool {
	old := 0
	for old < len(f.entries) && due(f.entries[old].at.Add(e.cfg.RAInterval/3), e.now) {
		old++
	}
	if len(f.entries)-old >= maxFloods {
		old++
	}
	f.entries = slices.Delete(f.entries, 0, old)
	if i := slices.IndexFunc(f.entries, func(o floodEntry) bool { return o.key == key }); i >= 0 {
		last := f.entries[i]
		repeated := due(last.at.Add(e.cfg.LateCopy), e.now)
		if !repeated && hops > last.hops-detour || !e.mixed() {
			return false
		}
		f.entries = slices.Delete(f.entries, i, i+1)
	}
	f.entries = append(f.entries, floodEntry{key, e.now, hops})
	return true
}
