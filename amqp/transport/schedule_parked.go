package transport

import (
	"cmp"
	"math"
	"slices"
)

// An edge connection may have tens of thousands of ready links, while a write of a throttled connection serves a few dozen.
// Ranking all of them before each write would cost more than sending their messages. So a link that was ranked and has not
// had its turn is parked: it waits in a queue for its priority, and only the first links of each queue are ranked again.

const (
	// rankedLinks is how many parked links of each priority and session are ranked at a time. A session parks no links
	// unless it has more ready ones than that.
	rankedLinks = 32
	// noneParked is lower than any priority.
	noneParked = math.MinInt
	// notParkable is an Endpoint.priority that makes all entries of the link stale.
	notParkable = math.MaxUint8
)

// parkedLinks holds the parked links of a session, for each priority in the order of their tickets. An entry stays in its
// queue while its link is being ranked, and becomes stale when the link has had its turn or has another priority.
type parkedLinks [ControlPriority + 1][]parkedLink

type parkedLink struct {
	endpoint *Endpoint
	ticket   uint64
}

func (p parkedLink) isStale(priority int) bool {
	e := p.endpoint
	return e.ticket != p.ticket || int(e.priority) != priority || e.link == nil
}

func (s *Session) hasReadyLinks() bool { return len(s.readyLinks) > 0 || s.parked != nil }

// park parks a ready link if its session has many. The caller removes it from readyLinks.
func (s *Session) park(e *Endpoint, priority int) {
	if len(s.readyLinks) <= rankedLinks || priority < 0 || priority > ControlPriority {
		return
	}
	if s.parked == nil {
		s.parked = new(parkedLinks)
	}
	e.parked = true
	e.priority = uint8(priority)
	queue := &s.parked[priority]
	i, found := slices.BinarySearchFunc(*queue, e.ticket, func(p parkedLink, ticket uint64) int { return cmp.Compare(p.ticket, ticket) })
	if !found {
		*queue = slices.Insert(*queue, i, parkedLink{e, e.ticket})
	}
}

// unpark returns the first n links of each priority to readyLinks. Its result has the priority and the ticket of the
// first link that stays parked, or the priority noneParked.
func (s *Session) unpark(n int) (first candidate) {
	first.priority = noneParked
	if s.parked == nil || s.remoteIncomingWindow == 0 {
		return first
	}
	for priority, queue := range s.parked {
		for len(queue) > 0 && queue[0].isStale(priority) {
			queue[0], queue = parkedLink{}, queue[1:]
		}
		s.parked[priority] = queue
		for _, p := range queue[:min(n, len(queue))] {
			if e := p.endpoint; e.parked && !p.isStale(priority) {
				e.parked = false
				e.listedReady = true
				s.readyLinks = append(s.readyLinks, e)
			}
		}
		if len(queue) > n {
			first = earlier(first, candidate{priority: s.conn.inThisWrite(priority), turn: queue[n].ticket})
		}
	}
	if first.priority == noneParked {
		s.parked = nil
	}
	return first
}

// unparkAll is called before links are served without regard to priority.
func (s *Session) unparkAll() {
	if s.parked != nil {
		s.unpark(math.MaxInt)
		slices.SortFunc(s.readyLinks, func(a, b *Endpoint) int { return cmp.Compare(a.ticket, b.ticket) })
	}
}
