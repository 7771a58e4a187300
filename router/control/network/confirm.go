package network

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/wire"
)

// A client's messages wait until its new subscriptions are in force at every router that the messages reach
// (links/topic_fence.go). The engine asks the interior routers concerned, and each of them asks its own edge routers that
// are concerned.

// A router declares that it answers confirmation requests by announcing the key confirmsPrefix + "ROUTER", in the same way
// as it declares that it gives credit (the constant announcement in partners.go).
const confirmsPrefix = wire.KeyConfirmer

// inquiries holds the callbacks that wait for confirmation by other interior routers, by the address that their clients send
// to.
type inquiries map[string][]func()

// confirmations are owned by Run.
type confirmations struct {
	routers map[string]struct{}            // the routers that answer confirmation requests
	open    map[int64][]func()             // by mesh.Confirm.Number
	surveys map[int64]func(mesh.Confirmed) // the open ones, by mesh.Confirm.Number
	number  int64
}

// Confirm calls done once this router's subscriptions are in force at every router that messages to the given address can
// reach, or at all routers if to is empty. It leaves out asker, the connection of the edge router that asks, which may be
// nil. It returns false, and never calls done, if the messages go to no other router. The caller must not hold the lock of
// an address.
func (n *Network) Confirm(to string, asker *links.Side, done func()) (waits bool) {
	places := n.places(to)
	if places.Spreads {
		to, places = "", n.places("")
	}
	sides := slices.DeleteFunc(places.Sides, func(s *links.Side) bool { return s == asker || s.Confirm == nil })
	if to != "" && len(places.Routers) == 0 {
		if len(sides) > 0 {
			n.confirmEdges(sides, done)
		}
		return len(sides) > 0
	}
	done = afterCalls(2, done)
	n.confirmEdges(sides, done)
	n.mu.Lock()
	if n.inquiries == nil {
		n.inquiries = inquiries{}
	}
	n.inquiries[to] = append(n.inquiries[to], done)
	n.mu.Unlock()
	n.poke()
	return true
}

// places returns the routers that messages to an address may reach. For the empty address it returns all edge connections,
// and no interior routers.
func (n *Network) places(to string) forward.Places {
	if to != "" {
		return n.cfg.Table.Places(address.Parse(to, address.Identity{ID: n.cfg.Engine.ID}))
	}
	if n.cfg.Edges == nil {
		return forward.Places{}
	}
	return forward.Places{Sides: n.cfg.Edges()}
}

// confirmEdges calls done once the edge routers on the given edge connections (sides) have applied the addresses that this
// router knows now.
func (n *Network) confirmEdges(sides []*links.Side, done func()) {
	if len(sides) == 0 {
		done()
		return
	}
	n.cfg.Table.Topics.AfterRefresh(func() {
		each := afterCalls(len(sides), done)
		for _, s := range sides {
			if s.Confirm == nil { // Qpid Dispatch
				each()
			} else {
				s.Confirm(each)
			}
		}
	})
}

// afterCalls returns a function that calls f when it has been called n times.
func afterCalls(n int, f func()) func() {
	var calls atomic.Int64
	return func() {
		if calls.Add(1) == int64(n) {
			f()
		}
	}
}

// inquire hands an inquiry to the engine. By then, the engine has been given all address changes that preceded the inquiry.
func (n *Network) inquire(now time.Time, to string, waiting []func()) {
	c := &n.confirmations
	var routers []string
	if to == "" {
		routers = slices.Sorted(maps.Keys(c.routers))
	} else {
		routers = slices.DeleteFunc(n.places(to).Routers, func(id string) bool { _, answers := c.routers[id]; return !answers })
	}
	c.number++
	c.open[c.number] = waiting
	n.engine.Take(now, mesh.Confirm{Number: c.number, To: to, Routers: routers})
}

// confirmed ends an inquiry.
func (n *Network) confirmed(o mesh.Confirmed) {
	n.post() // so that routers that do not answer at least get the addresses ahead of the messages
	if done := n.confirmations.surveys[o.Number]; done != nil {
		delete(n.confirmations.surveys, o.Number)
		done(o)
		return
	}
	waiting := n.confirmations.open[o.Number]
	delete(n.confirmations.open, o.Number)
	release := func() {
		for _, done := range waiting {
			done()
		}
	}
	if o.Onward {
		n.Confirm("", nil, release)
	} else {
		release()
	}
}

// asked answers the confirmation request of another router, whose addresses are in force here, once the edge routers
// concerned have applied them too.
func (n *Network) asked(o mesh.Asked) {
	var places forward.Places
	if o.Survey == "" {
		places = n.places(o.To)
	} else if a := n.surveyed(o); a != nil {
		places.Sides = a.Control().SendingEdges()
	}
	n.confirmEdges(places.Sides, func() {
		n.tell(&n.first, news{kind: edgesConfirmed, answer: &mesh.Answer{Asked: o, Onward: places.Spreads}})
	})
}

// abandonInquiries ends all waits, when Run has ended.
func (n *Network) abandonInquiries() {
	n.mu.Lock()
	unasked := n.inquiries
	n.inquiries = nil
	n.mu.Unlock()
	all := slices.AppendSeq(slices.Collect(maps.Values(unasked)), maps.Values(n.backlog.inquiries))
	for _, done := range slices.Concat(slices.AppendSeq(all, maps.Values(n.confirmations.open))...) {
		done()
	}
}
