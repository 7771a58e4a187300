package forward

import (
	"slices"

	"sluice/links"
	"sluice/router/internal/base/indexed"
)

// edgeLanes has the ordinary lanes of edge connections and the requests of sources, ranked as in before. There may
// be thousands, so an event looks only at those that have changed and at those whose turn it is.
//
// Its methods may be called for nil, but for add and request.
type edgeLanes struct {
	bySide   map[*links.Side][]*lane // those that are empty stay until the next sweep
	byTurn   indexed.Heap[*lane]     // of sources
	byAge    indexed.Heap[*lane]     // of other links, which share one turn
	changed  []*lane                 // since they were ranked
	unparked []*lane                 // see waiting.park
	backlog  indexed.Backlog         // as ranked
	requests int
	visits   int // what it all costs

	// Of the present round of matching.
	passed    []*lane     // those that are stuck
	refused   *links.Side // no destination has taken a message from there
	exhausted bool        // nor from a second side, so none will from a third
	exception *links.Side // but perhaps from this one
}

// A rank is where a lane is in edgeLanes.
type rank struct {
	heapAt   int32
	count    int32 // in the backlog, with this priority
	urgency  uint8
	changed  bool // it is in that list
	unparked bool // likewise
}

// isOrdinary reports whether the lane may go wherever the plain one may, but for its side.
func (l *lane) isOrdinary() bool {
	return l.Provenance == links.Provenance{Side: l.Side} && l.round == links.RoundNone
}

func (w *waiting) edgeLanes() *edgeLanes {
	if w.edges == nil {
		w.edges = &edgeLanes{bySide: make(map[*links.Side][]*lane)}
	}
	return w.edges
}

func (e *edgeLanes) add(l *lane) {
	l.rank = new(rank)
	e.bySide[l.Side] = append(e.bySide[l.Side], l)
}

// request makes or withdraws a request.
func (e *edgeLanes) request(l *lane, on bool) {
	if l.rank == nil {
		l.rank = new(rank)
	}
	if on {
		e.requests++
	} else {
		e.requests--
	}
	e.touch(l)
}

// pending is the number of requests that wait for their turn.
func (e *edgeLanes) pending() int {
	if e == nil {
		return 0
	}
	return e.requests
}

// of returns the lanes of a side, without its request.
func (e *edgeLanes) of(side *links.Side) []*lane {
	if e == nil {
		return nil
	}
	return e.bySide[side]
}

// touch has a lane ranked again, if it is one of these.
func (e *edgeLanes) touch(l *lane) {
	if e != nil && l.rank != nil && !l.rank.changed {
		l.rank.changed = true
		e.changed = append(e.changed, l)
	}
}

// competes reports whether something waits in the lane, or at the source whose request it is.
func (l *lane) competes() bool { return l.count > 0 || l.isRequest() && l.source.requesting }

// update ranks the lanes that have changed.
func (e *edgeLanes) update() {
	if e == nil {
		return
	}
	e.visits += len(e.changed)
	for _, l := range e.changed {
		r, heap := l.rank, e.heapOf(l)
		e.backlog.Count(int(r.count), r.urgency, -1)
		r.count, r.urgency, r.changed = l.count, l.urgency(), false
		e.backlog.Count(int(r.count), r.urgency, 1)
		if heap.Remove(&r.heapAt); l.competes() && !l.stuck() {
			heap.Put(l, &r.heapAt, l.key())
		}
	}
	e.changed = emptied(e.changed)
}

func (e *edgeLanes) heapOf(l *lane) *indexed.Heap[*lane] {
	if l.source != nil {
		return &e.byTurn
	}
	return &e.byAge
}

func (l *lane) key() indexed.Key {
	if l.source != nil {
		return indexed.Key{-int64(l.urgency()), l.source.served}
	}
	return indexed.Key{-int64(l.urgency()), l.head().Arrived}
}

// emptied returns a list without its elements, for the next ones.
func emptied[T any](list []T) []T {
	clear(list)
	return list[:0]
}

// leaders yields the lanes of which one goes first.
func (e *edgeLanes) leaders(c *remoteCredit, yield func(*lane)) {
	if e == nil {
		return
	}
	if e.update(); e.exhausted {
		for _, l := range e.of(e.exception) {
			yield(l)
		}
		if s := c.sourceOf(links.Provenance{Side: e.exception, Metered: true}); s != nil {
			yield(&s.request)
		}
		return
	}
	if l, _, ok := e.byAge.First(); ok {
		yield(l)
	}
	if l, _, ok := e.byTurn.First(); ok {
		yield(l)
	}
}

// pass takes a lane that is stuck out of the round.
func (e *edgeLanes) pass(l *lane) {
	if e != nil && l.rank != nil {
		e.passed = append(e.passed, l)
		e.touch(l)
	}
}

// refuse notes that no destination takes the next message of l. When that has happened to two sides, no
// destination has capacity, wherever it is. With Closest, the side that has all receivers here may still send
// to other routers.
func (e *edgeLanes) refuse(dests *destinations, l *lane) {
	switch {
	case e == nil || l.rank == nil || e.exhausted:
	case e.refused == nil:
		e.refused = l.Side
	case e.refused != l.Side:
		if e.exhausted = true; dests.distribution == Closest {
			e.exception = dests.soleLocalSide()
		}
	}
}

// unstick begins a round.
func (e *edgeLanes) unstick() {
	if e == nil {
		return
	}
	for _, l := range e.passed {
		l.flags &^= laneStuck
		e.touch(l)
	}
	e.passed, e.refused, e.exhausted, e.exception = emptied(e.passed), nil, false, nil
}

// sweepEdges forgets the lanes of edge connections in which nothing waits.
func (w *waiting) sweepEdges() {
	e := w.edges
	if e == nil {
		return
	}
	w.park()
	e.unstick()
	e.update()
	for side, lanes := range e.bySide {
		if lanes = slices.DeleteFunc(lanes, func(l *lane) bool { return l.count == 0 }); len(lanes) > 0 {
			e.bySide[side] = lanes
		} else {
			delete(e.bySide, side)
		}
	}
	if len(e.bySide) == 0 && e.requests == 0 {
		w.edges = nil
	}
}
