package mesh

import (
	"fmt"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

// What a router needs a processor for, about as measured.
const (
	roundCost   = 200 * time.Microsecond // to wake, and to look what is due
	messageCost = 30 * time.Microsecond  // to read or to send one
	treeCost    = 20 * time.Microsecond  // to find the ways from one router
)

// work is what waits for a router to get a processor. HELLOs are taken first, as package network does it.
type work struct {
	first, inbox []Event
	queued       bool // for a processor, or has one
}

// slowly handles an event, or none, when the router has got a processor.
func (s *sim) slowly(n *simNode, ev Event) {
	w := &n.work
	if m, ok := ev.(Received); ok && m.Message.Body.Opcode() == OpcodeHello {
		w.first = append(w.first, ev)
	} else if ev != nil {
		w.inbox = append(w.inbox, ev)
	}
	if !w.queued {
		w.queued = true
		s.ready = append(s.ready, n)
		s.work()
	}
}

// work gives free processors to routers, in the order in which they have asked.
func (s *sim) work() {
	for s.idle > 0 && len(s.ready) > 0 {
		n := s.ready[0]
		s.ready = s.ready[1:]
		s.idle--
		s.at(s.now.Add(s.round(n)), func() {
			s.idle++
			n.work.queued = false
			if next := n.engine.Next(); len(n.work.first)+len(n.work.inbox) > 0 || due(next, s.now) {
				s.slowly(n, nil)
			} else {
				s.schedule(n)
			}
			s.work()
		})
	}
}

// round lets a router do what there is for it, and returns how long that takes.
func (s *sim) round(n *simNode) time.Duration {
	inbox := append(n.work.first, n.work.inbox...)
	rest := inbox[min(len(inbox), 512):]
	inbox = inbox[:len(inbox)-len(rest)]
	n.work.first, n.work.inbox = nil, rest
	for _, ev := range inbox {
		n.engine.Take(s.now, ev)
	}
	n.engine.Tick(s.now)
	cost := roundCost + messageCost*time.Duration(len(inbox))
	for _, o := range n.engine.out {
		switch o := o.(type) {
		case Send:
			cost += messageCost
		case *Routes:
			cost += treeCost * time.Duration(len(o.Routers))
		}
	}
	s.apply(n)
	return cost
}

// random connects each of n routers with three of those before it.
func random(s *sim, n int) {
	for i := range n {
		s.add(fmt.Sprintf("R%03d", i))
		for _, j := range s.rng.Perm(i)[:min(i, 3)] {
			s.connect(fmt.Sprintf("R%03d", j), fmt.Sprintf("R%03d", i), 1)
		}
	}
}

// complete reports whether all routers have a way to all, and their addresses.
func (s *sim) complete() bool {
	for _, n := range s.nodes {
		if n.routes == nil || len(n.routes.Routers) != len(s.nodes)-1 {
			return false
		}
		for id, o := range s.nodes {
			if o != n && len(n.remote[id]) != len(o.local) {
				return false
			}
		}
	}
	return true
}

// Many routers that start together on a small machine have much more to do than time. They get to know each other
// nevertheless, with a bounded number of messages, and none takes another for lost or restarted because it is late.
func TestManyRoutersWithLittleTime(t *testing.T) {
	slow.Test(t)
	const n = 100
	s := newSim(t, 1)
	s.processors, s.idle = 2, 2
	s.lives = 1_800_000_000_000 // in milliseconds, as sluice has it
	random(s, n)
	for id := range s.nodes {
		s.localAdd(id, "M0of."+id)
	}
	for !s.complete() && s.now.Sub(s.began) < time.Minute {
		s.run(100 * time.Millisecond)
	}
	t.Logf("%v, messages %v, notices %v", s.now.Sub(s.began), s.sent, s.notices)
	if !s.complete() {
		t.Error("not all know all")
	}
	if s.notices[NoticeNeighborDown] > 0 || s.notices[NoticeRestart] > 0 {
		t.Errorf("notices %v", s.notices)
	}
	if most := 60 * n * n; s.total() > most {
		t.Errorf("%d messages, at most %d expected", s.total(), most)
	}
}
