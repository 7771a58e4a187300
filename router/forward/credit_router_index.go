package forward

import (
	"sluice/links"
	"sluice/router/forward/internal/indexed"
)

// A routerIndex avoids a scan of all remote destinations of an address for each message. Of the many destinations at peer
// sluice routers, few can take a message: those that have granted credit, and the nearest, which may get a message without
// credit. The index finds the nearest destinations. The address's credit.Demand, which asks the routers for credit, knows
// which destinations have granted it.
//
// It is guarded by the lock of the address. The methods put and drop may be called on nil.
type routerIndex struct {
	partners indexed.Heap[*Destination] // destinations at peer routers, by path cost and then least recently chosen
	others   indexed.Set[*Destination]  // the other remote destinations; at most one for each next hop
	found    []*Destination             // the last result, whose memory is reused
}

// fewRouters is the number of remote destinations up to which no index is used.
const fewRouters = 2

// index returns the routerIndex. It is nil unless the address has had more than fewRouters remote destinations while it
// asked for credit. It may be called on nil.
func (c *remoteCredit) index() *routerIndex {
	if c == nil {
		return nil
	}
	return c.routers
}

// indexRouters creates the index if the address has more than fewRouters remote destinations.
func (c *remoteCredit) indexRouters() {
	if c.routers == nil && len(c.dests.routers) > fewRouters {
		c.routers = new(routerIndex)
		for _, dest := range c.dests.routers {
			c.routers.put(dest)
		}
	}
}

// put adds dest, or updates its position after its cost or turn has changed. It ignores local receivers.
func (r *routerIndex) put(dest *Destination) {
	switch {
	case r == nil:
	case dest.partner != nil:
		r.partners.Put(dest, &dest.indexAt, indexed.Key{int64(dest.cost), int64(dest.turn)})
	case dest.elsewhere():
		r.others.Put(dest, &dest.indexAt, true)
	}
}

// drop removes dest from the index.
func (r *routerIndex) drop(dest *Destination) {
	if r == nil {
		return
	}
	clear(r.found[:cap(r.found)])
	if dest.partner != nil {
		r.partners.Remove(&dest.indexAt)
	} else {
		r.others.Put(dest, &dest.indexAt, false)
	}
}

// begin starts a new result in r.found, with the destinations that are not at peer routers.
func (r *routerIndex) begin() {
	r.found = r.found[:0]
	for dest := range r.others.All {
		r.found = append(r.found, dest)
	}
}

// candidates returns a subset of the remote destinations that includes the best one that can take d, which belongs to q. If
// d is nil, the subset includes all that have credit and that q may use. The caller still has to check each candidate. The
// result is valid until the next call of candidates or nearestCandidates.
func (p *destinations) candidates(q *queue, d *links.Delivery, c *remoteCredit) []*Destination {
	r := c.index()
	if r == nil || c.demand == nil || len(p.routers) <= fewRouters {
		return p.routers
	}
	r.begin()
	if !q.mayGoRemote() {
		return r.found
	}
	if dest, _, ok := r.partners.First(); ok && c.sendsWithoutCredit(dest, q, d) {
		if !p.may(q, dest) || q.avoids(dest) || dest.AwaitRoom() {
			return p.routers
		}
		if dest.credit() <= 0 {
			r.found = append(r.found, dest)
		}
	}
	for load := range c.demand.Credited {
		r.found = append(r.found, load.(*Destination))
	}
	return r.found
}

// nearestCandidates returns a subset of the remote destinations that includes the nearest one that the messages of q may go
// to, whether or not it has capacity. The result is valid until the next call of candidates or nearestCandidates.
func (p *destinations) nearestCandidates(q *queue, c *remoteCredit) []*Destination {
	r := c.index()
	if r == nil || len(p.routers) <= fewRouters {
		return p.routers
	}
	r.begin()
	if dest, _, ok := r.partners.First(); ok && q.mayGoRemote() {
		if !p.may(q, dest) {
			return p.routers
		}
		r.found = append(r.found, dest)
	}
	return r.found
}
