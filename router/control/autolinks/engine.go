package autolinks

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/broker/containers"
)

// A state is how far a link has come. This is what follows; a test walks through it:
//
//	                   waiting    attaching  attached  leaving
//	its time has come  attaching  –          –         asked again
//	answered           –          attached   –         ignored
//	ended              –          waiting    waiting   gone
//	detached, probed   –          waiting    waiting   gone
//	busy               –          –          –         waits
//	removed            gone       leaving    leaving   –
//	connection down    gone       gone       gone      gone
type state uint8

const (
	waiting   state = iota // for the time at which it is attached
	attaching              // the container has not answered
	attached
	leaving // the auto-link has been removed, and messages may need the link
)

const (
	// A link that was refused, or lost repeatedly, is attached again after firstPause, then after
	// twice that, and so on. Each pause is shortened by a random part.
	firstPause = time.Second
	lastPause  = 30 * time.Second
	// steady is how long a link has to hold for the pauses to begin anew. If a connection
	// ends sooner after a link has been attached, that link may be the cause: some brokers
	// know no smaller answer.
	steady = 5 * time.Second

	// A link that is leaving is looked at every leavePause, and ends after leaveMost.
	leavePause = 50 * time.Millisecond
	leaveMost  = 5 * time.Second

	// batch is how many links are attached in one go, so that no connection is locked for
	// long.
	batch = 256
)

// An Engine decides when links are attached. It is deterministic, but for the random part
// of pauses, and is not safe for concurrent use.
type Engine struct {
	random func(most time.Duration) time.Duration // a part of a pause, from 0 to below most

	wanted     map[uint64]containers.Selector
	containers map[uint64]*containers.Container
	links      map[Pair]*link
	suspects   map[suspect]*link // of connections that have ended
	due        map[Pair]struct{} // those whose time counts
	sorted     []Pair            // left over for the next batches
}

// link is what is known of a link.
type link struct {
	state    state
	at       time.Time // when it is looked at again, in the states waiting and leaving
	since    time.Time // when it got into its state
	failures int       // in a row
	kind     nodeKind  // as a probe has found for the present attempt
}

// A suspect is a link that may have been the end of a connection. The container is known by
// its names when it comes back.
type suspect struct {
	autoLink uint64
	id, name string
}

// NewEngine returns an engine without auto-links and containers.
func NewEngine(random func(most time.Duration) time.Duration) *Engine {
	return &Engine{
		random: random, wanted: make(map[uint64]containers.Selector), containers: make(map[uint64]*containers.Container),
		links: make(map[Pair]*link), suspects: make(map[suspect]*link), due: make(map[Pair]struct{}),
	}
}

// Step takes news.
func (e *Engine) Step(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Added:
		e.wanted[ev.AutoLink] = ev.For
		for _, c := range e.containers {
			e.begin(now, ev.AutoLink, c)
		}
	case Removed:
		delete(e.wanted, ev.AutoLink)
		for id := range e.containers {
			e.leave(now, Pair{ev.AutoLink, id})
		}
	case Up:
		e.containers[ev.Container.Connection] = ev.Container
		for a := range e.wanted {
			e.begin(now, a, ev.Container)
		}
	case Down:
		e.down(now, ev.Connection)
	case Answered:
		if l := e.links[ev.Pair]; l != nil && l.state == attaching {
			l.enter(now, attached)
		}
	case Ended:
		e.ended(now, ev.Pair, true)
	case detached:
		e.ended(now, ev.pair, false)
	case probed:
		if l := e.links[ev.pair]; l != nil {
			e.ended(now, ev.pair, false)
			l.kind = ev.kind
		}
	case Busy:
		if l := e.links[ev.Pair]; l != nil && l.state == leaving {
			l.at = now.Add(leavePause)
			e.due[ev.Pair] = struct{}{}
		}
	}
}

func (l *link) enter(now time.Time, s state) { l.state, l.since = s, now }

// begin has an auto-link attached to a container, if it means that. If an earlier link is still leaving, ended does so.
func (e *Engine) begin(now time.Time, autoLink uint64, c *containers.Container) {
	p := Pair{autoLink, c.Connection}
	if l := e.links[p]; !e.wanted[autoLink].Selects(c) || (l != nil && l.state == leaving) {
		return
	}
	s := suspect{autoLink, c.ID, c.Name}
	l := e.suspects[s]
	delete(e.suspects, s)
	if l == nil {
		l = &link{at: now}
	}
	l.enter(now, waiting)
	l.kind = nodeUnknown
	e.links[p], e.due[p] = l, struct{}{}
}

// leave has a link end that is not wanted any more.
func (e *Engine) leave(now time.Time, p Pair) {
	switch l := e.links[p]; {
	case l == nil || l.state == leaving:
	case l.state == waiting:
		e.forget(p)
	default:
		l.enter(now, leaving)
		l.at = now
		e.due[p] = struct{}{}
	}
}

func (e *Engine) forget(p Pair) {
	delete(e.links, p)
	delete(e.due, p)
}

// ended notes that a link has ended.
func (e *Engine) ended(now time.Time, p Pair, failure bool) {
	l := e.links[p]
	if l == nil {
		return
	}
	if l.state == leaving {
		e.forget(p)
		e.begin(now, p.AutoLink, e.containers[p.Connection]) // it may have been added again
		return
	}
	if l.kind = nodeUnknown; !failure {
		l.at = now
	} else if e.failed(now, l); l.state == attached && l.failures == 1 {
		l.at = now // it was working
	}
	l.enter(now, waiting)
	e.due[p] = struct{}{}
}

// failed notes that a link was refused or lost, and when it is attached again.
func (e *Engine) failed(now time.Time, l *link) {
	if l.state == attached && now.Sub(l.since) >= steady {
		l.failures = 0
	}
	l.failures++
	pause := lastPause
	if n := l.failures - 1; n < 10 {
		pause = min(firstPause<<n, lastPause)
	}
	l.at = now.Add(pause - e.random(pause/2))
}

// down forgets a connection.
func (e *Engine) down(now time.Time, id uint64) {
	c := e.containers[id]
	if c == nil {
		return
	}
	delete(e.containers, id)
	for p, l := range e.links {
		if p.Connection != id {
			continue
		}
		if l.state == attaching || l.state == attached && now.Sub(l.since) < steady {
			e.failed(now, l)
			e.suspects[suspect{p.AutoLink, c.ID, c.Name}] = l
		}
		e.forget(p)
	}
}

// Ready returns what is to be done now, in order. It is to be called until it returns
// nothing, and what has come of it stepped in between.
func (e *Engine) Ready(now time.Time) []Action {
	for s, l := range e.suspects {
		if now.Sub(l.at) > lastPause {
			delete(e.suspects, s)
		}
	}
	var out []Action
	for len(out) < batch {
		if len(e.sorted) == 0 {
			if e.sorted = e.dueAt(now); len(e.sorted) == 0 {
				break
			}
		}
		p := e.sorted[0]
		e.sorted = e.sorted[1:]
		if _, due := e.due[p]; !due || now.Before(e.links[p].at) {
			continue
		}
		delete(e.due, p)
		if l := e.links[p]; l.state == leaving {
			out = append(out, Leave{p, now.Sub(l.since) >= leaveMost})
		} else {
			l.enter(now, attaching)
			out = append(out, Attach{p})
		}
	}
	return out
}

// Next is when there will be something to do; zero for never.
func (e *Engine) Next() (next time.Time) {
	for p := range e.due {
		if at := e.links[p].at; next.IsZero() || at.Before(next) {
			next = at
		}
	}
	return next
}

// dueAt returns the links whose time has come.
func (e *Engine) dueAt(now time.Time) []Pair {
	var due []Pair
	for p := range e.due {
		if !now.Before(e.links[p].at) {
			due = append(due, p)
		}
	}
	// So that the same news has the same effect, and connections come one after the other.
	slices.SortFunc(due, func(a, b Pair) int {
		return cmp.Or(cmp.Compare(a.Connection, b.Connection), cmp.Compare(a.AutoLink, b.AutoLink))
	})
	return due
}
