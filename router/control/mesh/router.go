package mesh

import (
	"slices"
	"time"
)

// A router is what is known of another router.
type router struct {
	id     string
	number int

	heard     time.Time // last message that it made
	forgotten bool      // that was too long ago, and nothing is left but that others mention it

	instance int64     // its life; 0 when not said
	since    time.Time // when that was learnt
	previous int64     // the life before; 0 when there was none
	other    int64     // a life told from afar while a neighbour says HELLO with instance; 0 when there is none
	otherAt  time.Time // when that was first told
	double   bool      // other has been noticed as a duplicate
	back     time.Time // when its numbers were first told to be lower than before, or zero

	hasLS bool
	ls    remoteLinkState
	lsr   request

	size   size
	mobile remoteAddresses
	mar    request

	overdue request // wanted while it has not answered a CFR in time

	answered   int64 // mobile_seq of the last absolute MAU for it
	answeredAt time.Time

	reachable bool
	cost      int64
	hops      int
	nextHop   string
	probeAt   time.Time // when to ask it whether what is known is current; zero: never

	advertised *Message // the RA that was believed last, if it was one to all
	floods     floodMemory

	behindShutdown bool // when its path was last lost; see Engine.BehindShutdown
}

// A request is a question that is repeated until it is answered.
type request struct {
	want  bool
	due   time.Time
	sent  time.Time
	tries int
}

// requestSpacing is the least time between two of the same kind to the same router.
const requestSpacing = 100 * time.Millisecond

// news makes the request due at a time, but not sooner than some time after the last one, whose answer may be on its way.
func (q *request) news(at time.Time, spacing time.Duration) {
	if free := q.sent.Add(spacing); !q.sent.IsZero() && free.After(at) {
		at = free
	}
	if !q.want || at.Before(q.due) {
		q.due = at
	}
	q.want, q.tries = true, 0
}

// ask makes a request due now.
func (e *Engine) ask(q *request) { e.askAt(q, e.now) }

// askAt makes a request due at a time.
func (e *Engine) askAt(q *request, at time.Time) {
	if len(e.sorted) <= promptRouters {
		q.news(at, requestSpacing)
	} else {
		q.news(at, e.answerTime())
	}
}

// answerTime is how long an answer may take before the question is repeated.
func (e *Engine) answerTime() time.Duration {
	return max(e.cfg.RequestTimeout, time.Duration(len(e.sorted))*requestPerRouter, min(4*e.late, e.cfg.RAIntervalFlux))
}

// asked notes that it was sent, and when to repeat it. After some repetitions, each waits twice as long as the one before.
func (q *request) asked(now time.Time, timeout time.Duration, some int) {
	q.sent = now
	q.due = now.Add(timeout << min(max(q.tries-some, 0), 5))
	q.tries++
}

// know returns the router with an id, which becomes known if it was not. It is nil for the own one and for ids beyond the
// limits.
func (e *Engine) know(id string, from uint64) *router {
	if r := e.routers[id]; r != nil {
		return r
	}
	switch {
	case id == e.cfg.ID || id == "" || id == "all":
		return nil
	case len(id) > e.cfg.MaxID:
		e.notice(NoticeLimit, clip(id), from, "a router was ignored: its id has %d bytes, and the limit is %d", len(id), e.cfg.MaxID)
		return nil
	case len(e.routers) >= e.cfg.MaxRouters:
		e.notice(NoticeLimit, id, from, "router %q was ignored: this router already knows %d others, which is the limit", id, e.cfg.MaxRouters)
		return nil
	}
	r := &router{id: id, number: e.takeNumber(id), heard: e.now}
	e.insertRouter(r)
	e.pathsDirty = true
	return r
}

// takeNumber returns the lowest free number. A router that comes back before it was said to be gone keeps its own.
func (e *Engine) takeNumber(id string) int {
	if i := slices.IndexFunc(e.gone, func(g goneRouter) bool { return g.Router == id }); i >= 0 {
		n := e.gone[i].Number
		e.gone = slices.Delete(e.gone, i, i+1)
		return n
	}
	n := slices.Index(e.numbers, false)
	if n < 0 {
		n = len(e.numbers)
		e.numbers = append(e.numbers, false)
	}
	e.numbers[n] = true
	return n
}

// believes reports whether an RA says what is known of r to be the latest.
func (r *router) believes(m *RA) bool {
	return m.Instance == r.instance && m.LSSeq >= max(r.ls.seq, r.ls.told) && m.MobileSeq >= max(r.mobile.seq, r.mobile.told)
}

func (e *Engine) heard(r *router) { r.heard, r.forgotten = e.now, false }

// admit reports whether a message may be believed that came from the given life of r. A new life makes all that was known
// of the old one void. direct says that it was a HELLO.
func (e *Engine) admit(r *router, instance int64, direct bool) bool {
	if instance == 0 || instance == r.instance {
		return true
	}
	if r.instance == 0 {
		r.instance, r.since = instance, e.now
		return true
	}
	late := instance == r.previous && e.now.Before(r.since.Add(e.cfg.LateCopy))
	if !direct && late {
		return false
	}
	if !direct && e.alive(r) != nil {
		// Its own HELLOs are the better witness. If they cease, it has restarted elsewhere.
		if r.other != instance {
			r.other, r.otherAt, r.double = instance, e.now, false
		} else if due(r.otherAt.Add(e.cfg.LateCopy), e.now) {
			e.duplicate(r)
		}
		return false
	}
	if instance == r.previous {
		e.duplicate(r)
	}
	e.restart(r, instance)
	return true
}

func (e *Engine) duplicate(r *router) { e.notice(NoticeDuplicate, r.id, 0, sameID, r.id) }

// alive returns the link on which the known life of r was last heard, if that is not too long ago.
func (e *Engine) alive(r *router) (alive *link) {
	for _, l := range e.order {
		if l.peer == r.id && l.instance == r.instance && !l.refused && e.now.Before(l.heard.Add(e.cfg.silence())) &&
			(alive == nil || alive.heard.Before(l.heard)) {
			alive = l
		}
	}
	return alive
}

// restart forgets all that r has told, since another life of it has begun.
func (e *Engine) restart(r *router, instance int64) {
	e.forget(r)
	e.notice(NoticeRestart, r.id, 0, "router %q has restarted", r.id)
	if instance != r.instance {
		r.previous, r.instance, r.since = r.instance, instance, e.now
	}
	// A late delta of the old life would fit where the new one begins, too.
	r.mobile.deltasFrom = e.now.Add(e.cfg.LateCopy)
	e.ask(&r.lsr)
	if r.reachable {
		r.probeAt = e.now.Add(probeDelay)
	}
	if _, ok := findNeighbor(e.self.neighbors, r.id); ok {
		e.scheduleTell() // it knows nothing
	}
}

// forget makes r as if it had never said anything.
func (e *Engine) forget(r *router) {
	if r.hasLS {
		e.topologyChanged()
	}
	e.hide(r)
	e.edges -= len(r.ls.peers)
	for key := range r.mobile.keys {
		e.releaseKey(r, key)
	}
	e.forgetDigests(r)
	r.mobile.takeOmitted()()
	r.hasLS, r.ls, r.mobile = false, remoteLinkState{}, remoteAddresses{}
	r.lsr, r.mar, r.overdue = request{}, request{}, request{}
	r.other, r.back, r.answeredAt = 0, time.Time{}, time.Time{}
	r.advertised, r.floods, r.size = nil, floodMemory{}, sizeUnknown
	e.pathsDirty = true
}

// expireRouters forgets what was not heard for too long, and takes the lives that were told from afar for those that have
// fallen silent.
func (e *Engine) expireRouters() {
	for _, r := range e.sorted {
		if r.other != 0 && e.alive(r) == nil {
			for _, l := range e.order {
				if l.peer == r.id && l.instance == r.instance {
					l.confirmed = time.Time{}
				}
			}
			e.restart(r, r.other)
			e.linksChanged()
		}
		e.noticeDouble(r)
		if !r.forgotten && due(r.heard.Add(e.cfg.RemoteLSMaxAge), e.now) {
			e.forget(r)
			r.forgotten, r.instance, r.previous = true, 0, 0
			if r.reachable {
				e.ask(&r.lsr)
			}
		}
	}
}

// noticeDouble tells of a later life that was told from afar, while the earlier one goes on saying HELLO.
func (e *Engine) noticeDouble(r *router) {
	if r.other <= r.instance || r.double {
		return
	}
	if l := e.alive(r); l != nil && l.heard.After(r.otherAt.Add(e.cfg.LateCopy)) {
		r.double = true
		e.duplicate(r)
	}
}

func (e *Engine) routerDeadline(r *router) (t time.Time) {
	if !r.forgotten {
		t = r.heard.Add(e.cfg.RemoteLSMaxAge)
	}
	if r.other != 0 {
		if l := e.alive(r); l != nil {
			earliest(&t, l.heard.Add(e.cfg.silence()))
		} else {
			earliest(&t, e.now)
		}
	}
	if r.reachable {
		earliest(&t, r.probeAt)
		earliest(&t, e.refetchDue(r))
		if r.lsr.want {
			earliest(&t, r.lsr.due)
		}
		if r.mar.want {
			earliest(&t, r.mar.due)
		}
		if r.overdue.want {
			earliest(&t, r.overdue.due)
		}
	}
	return t
}

// A goneRouter is to be told of when no Routes is in use that has its number.
type goneRouter struct {
	RouterGone
	left bool // the Routes in the making is without it
}

// remove drops a router that nothing is known of any more.
func (e *Engine) remove(r *router) {
	delete(e.routers, r.id)
	e.sorted = slices.DeleteFunc(e.sorted, func(o *router) bool { return o == r })
	e.gone = append(e.gone, goneRouter{RouterGone: RouterGone{Router: r.id, Number: r.number}})
}

// patience is when to ask a router for news of which it has told the number. A router that has told something before tells
// its news unasked, but they may be late where many routers have some.
func (e *Engine) patience(told bool) time.Time {
	if !told || len(e.sorted) <= promptRouters {
		return e.now
	}
	return e.now.Add(time.Duration(len(e.sorted)) * requestPerRouter / 2)
}

// sendRequests asks those who can be reached for what is missing.
func (e *Engine) sendRequests() {
	e.findPaths()
	wait := e.answerTime()
	some := 7
	if len(e.sorted) > promptRouters {
		some = 0 // it is more likely that the answer waits than that it is lost
	}
	for _, r := range e.sorted {
		if r.reachable && due(r.probeAt, e.now) {
			r.probeAt = time.Time{}
			if !r.mobile.exposed {
				e.ask(&r.mar)
			}
		}
		if r.reachable && r.lsr.want && due(r.lsr.due, e.now) {
			r.lsr.asked(e.now, wait, some)
			e.sendTo(r.id, routingEndpoint, &LSR{ID: e.cfg.ID}, nil)
			if r.mar.want && r.instance > coarseInstance && r.mobile.seq == 0 {
				r.mar.due = e.now.Add(wait) // the answer has the addresses, unless there are many
			}
		}
		if r.reachable && r.mar.want && due(r.mar.due, e.now) {
			timeout := wait
			if r.mar.tries > 0 {
				timeout *= 2 // the answer may be large, and on its way
			}
			r.mar.asked(e.now, timeout, some)
			e.sendTo(r.id, mobileEndpoint, &MAR{ID: e.cfg.ID, HaveSeq: r.mobile.seq}, nil)
		}
		if r.reachable && r.overdue.want && due(r.overdue.due, e.now) {
			r.overdue.asked(e.now, wait, some)
			e.sendCFR(r, 0, question{})
		}
	}
}
