package routes

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/broker/relay"
)

// A coordinator link says nothing about the broker that its session needs, and Qpid JMS attaches it first. So the first link
// of the session that needs a broker moves the coordinator link to that broker (relay.Relay.Move), if a route for
// $coordinator leads there.

// moveCoordinator tries to move the coordinator of a's session to a destination for which fits is true. Whether or not that
// succeeds, it then calls retry with a copy of a that causes no further move. It returns false, and does not call retry, if
// it cannot even try.
func (t *Table) moveCoordinator(c *Client, a Attach, fits func(destination) bool, retry func(Attach)) bool {
	from := a.Endpoint.Session()
	s := c.transacted(from)
	if a.moved || !s.movable() {
		return false
	}
	candidates := t.coordinators(from.Conn())
	i := slices.IndexFunc(candidates, fits)
	if i < 0 {
		return false
	}
	next := sharing{from: from, to: new(relay.Shared), at: candidates[i], pool: t.Pools.Of(candidates[i].hop())}
	s.coordinators[0].Move(func(q *relay.Request) {
		q.To = next.at.hop()
		q.Pool = next.pool
		q.Shared = next.to
		q.Forward.Name = c.linkName(q.Attach, In, next.at)
	}, func() bool {
		return c.transacted(from).movable()
	}, func(r *relay.Relay) {
		if r != nil {
			next.coordinators = []*relay.Relay{r}
			*c.session(from) = next
		}
		a.moved = true
		retry(a)
	})
	return true
}

// movable reports whether the session has nothing at its broker but an unused coordinator. It is false for nil.
func (s *sharing) movable() bool {
	return s != nil && !s.pinned && len(s.coordinators) == 1 && s.coordinators[0].Movable()
}

// coordinators returns the possible destinations of a coordinator link that has come on the connection from.
func (t *Table) coordinators(from *transport.Conn) (list []destination) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[In].Match(coordinator)
	if !ok {
		return nil
	}
	for _, o := range slices.Concat(p.here, p.there) {
		o.via = t.way(o, from)
		if o.via != nil && o.authorize(In, coordinator) == nil {
			list = append(list, o)
		}
	}
	return list
}

// hasAutoLink returns a test for destinations whose broker has the queue of a waypoint.
func (t *Table) hasAutoLink(name address.Address, d Direction) func(destination) bool {
	return func(o destination) bool {
		if o.container == nil || t.AutoLink == nil {
			return false
		}
		autoLink, _ := t.AutoLink(o.container, name, d == Out)
		return autoLink != nil
	}
}
