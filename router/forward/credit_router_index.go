package forward

import (
	"sluice/links"
	"sluice/router/internal/base/indexed"
)

// A routerIndex finds the few of many destinations at other routers that a message may go to: a partner needs
// credit, or is the nearest and gets the message on trust. Its methods may be called for nil.
type routerIndex struct {
	partners indexed.Heap[*Destination] // by cost, and then by turn
	others   indexed.Set[*Destination]  // behind next hops: no more than there are neighbours
	found    []*Destination             // the last result
}

// fewRouters are looked at one by one.
const fewRouters = 2

// index is nil unless the address asks more than fewRouters for credit, or has done so.
func (c *remoteCredit) index() *routerIndex {
	if c == nil {
		return nil
	}
	return c.routers
}

// indexRouters makes the index when it is needed.
func (c *remoteCredit) indexRouters() {
	if c.routers == nil && len(c.dests.routers) > fewRouters {
		c.routers = new(routerIndex)
		for _, s := range c.dests.routers {
			c.routers.put(s)
		}
	}
}

// put adds a destination, or notes its new cost or turn.
func (r *routerIndex) put(s *Destination) {
	switch {
	case r == nil:
	case s.partner != nil:
		r.partners.Put(s, &s.indexAt, indexed.Key{int64(s.cost), int64(s.turn)})
	case s.elsewhere():
		r.others.Put(s, &s.indexAt, true)
	}
}

func (r *routerIndex) drop(s *Destination) {
	if r == nil {
		return
	}
	clear(r.found[:cap(r.found)])
	if s.partner != nil {
		r.partners.Remove(&s.indexAt)
	} else {
		r.others.Put(s, &s.indexAt, false)
	}
}

// begin starts a result with the destinations that are not at partners.
func (r *routerIndex) begin() {
	r.found = r.found[:0]
	for s := range r.others.All {
		r.found = append(r.found, s)
	}
}

// candidates returns destinations at other routers, among them the best that can take d, which is in q. Without d they
// include all that have credit. The result is valid until the next call.
func (p *destinations) candidates(q *queue, d *links.Delivery, c *remoteCredit) []*Destination {
	r := c.index()
	if r == nil || c.demand == nil || len(p.routers) <= fewRouters {
		return p.routers
	}
	r.begin()
	if !q.mayGoRemote() {
		return r.found
	}
	if s, _, ok := r.partners.First(); ok && c.sendsWithoutCredit(s, q, d) {
		if !p.may(q, s) || q.avoids(s) || s.AwaitRoom() {
			return p.routers
		}
		if s.credit() <= 0 {
			r.found = append(r.found, s)
		}
	}
	for load := range c.demand.Credited {
		r.found = append(r.found, load.(*Destination))
	}
	return r.found
}

// nearestCandidates is the same for the nearest that what is in q may go to, with or without capacity.
func (p *destinations) nearestCandidates(q *queue, c *remoteCredit) []*Destination {
	if len(p.routers) <= fewRouters {
		return p.routers
	}
	r := c.index()
	if r == nil {
		return p.routers
	}
	r.begin()
	if s, _, ok := r.partners.First(); ok && q.mayGoRemote() {
		if !p.may(q, s) {
			return p.routers
		}
		r.found = append(r.found, s)
	}
	return r.found
}
