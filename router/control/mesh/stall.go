package mesh

import (
	"slices"
	"time"
)

// Giving up the only path to a silent neighbour gains nothing, and loses the messages that wait
// for it. Such a link stays in the link state as stalled, at a cost that makes every router prefer
// other receivers. It ends with its connection, when another path appears, or after StallTimeout.

// stallCost is added to the cost of a stalled link.
const stallCost = 1_000_000

func (l *link) stalled() bool { return !l.recheck.IsZero() }

func (l *link) effectiveCost() int {
	if l.stalled() {
		return l.cost + stallCost
	}
	return l.cost
}

// expiry is when a confirmed link is next examined.
func (e *Engine) expiry(l *link) time.Time {
	if l.stalled() {
		return l.recheck
	}
	return l.confirmed.Add(e.grace(l))
}

// expire decides on a link whose neighbour has been silent for too long.
func (e *Engine) expire(l *link) {
	if l.usable() && e.now.Sub(l.heard) < e.cfg.StallTimeout && !e.hasAlternative(l) {
		if !l.stalled() {
			e.notice(NoticeStalled, l.peer, l.id, "router %q is silent and there is no other path to it, so its messages wait", l.peer)
		}
		l.recheck = e.now.Add(e.cfg.HelloInterval)
		e.seen[l.peer] = e.now.Add(e.grace(l))
	} else {
		l.confirmed, l.recheck = time.Time{}, time.Time{}
	}
	e.linksChanged()
}

// confirm records that the neighbour on l was alive at the given time, and ends a stall of the link.
func (e *Engine) confirm(l *link, at time.Time) {
	l.confirmed = at
	if l.stalled() {
		l.recheck = time.Time{}
		e.notice(NoticeResumed, l.peer, l.id, "router %q responds again", l.peer)
		e.linksChanged()
	}
}

// hasAlternative reports whether the neighbour has another live link to this router, or has a neighbour of its own that can
// be reached without passing through it. The test uses the neighbour's last link state, so all neighbours of a failed router
// decide alike, whichever notices first.
func (e *Engine) hasAlternative(l *link) bool {
	r := e.routers[l.peer]
	if r == nil || slices.ContainsFunc(e.order, func(o *link) bool {
		return o != l && o.peer == l.peer && o.usable() && e.now.Sub(o.confirmed) < e.cfg.silence()
	}) {
		return true
	}
	visited := map[string]bool{e.cfg.ID: true, l.peer: true}
	for queue := slices.Clone(e.self.peers); len(queue) > 0; queue = queue[1:] {
		via := e.routers[queue[0].ID]
		if via == nil || visited[via.id] {
			continue
		}
		if mentions(r.ls.peers, via.id) || mentions(via.ls.peers, r.id) {
			return true
		}
		visited[via.id] = true
		queue = append(queue, via.ls.peers...)
	}
	return false
}

func mentions(peers []Peer, id string) bool {
	return slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == id })
}
