package overlay

import "slices"

// A route describes a site's path to the CA.
type route struct {
	CA   string `json:"ca"` // sites disagree about it while it moves
	Hops uint   `json:"hops,omitempty"`
}

func (r *route) betterThan(other *route) bool { return other == nil || r.Hops < other.Hops }

func (r *route) equal(other *route) bool {
	return r == other || (r != nil && other != nil && *r == *other)
}

// bestRouteLocked returns the best route to the CA that does not begin with one of the sites in avoid, and its first link.
// The link is nil if the route ends at this site. The caller holds n.mu.
func (n *Node) bestRouteLocked(avoid []string) (best *route, via *link) {
	ca := n.members.CA
	if ca == n.opts.Self.Name {
		return &route{CA: ca}, nil
	}
	for l := range n.links {
		if l.Edge || slices.Contains(avoid, l.Name) {
			continue
		}
		r := l.remote.Route
		if r == nil || r.CA != ca || r.Hops >= uint(min(n.members.interior, maxHops)) { // longer than any path, so a loop
			continue
		}
		r = &route{CA: ca, Hops: r.Hops + 1}
		if r.betterThan(best) || (r.equal(best) && via != nil && l.began.After(via.began)) {
			best = r
			via = l
		}
	}
	return best, via
}

func (n *Node) updateRouteLocked() {
	if n.opts.Self.Edge {
		return
	}
	r, _ := n.bestRouteLocked(nil)
	if r.equal(n.route) {
		return
	}
	n.route = r
	for l := range n.links {
		wake(l.announceDue)
	}
}

// routeFor returns the route to announce to a neighbour. Edge sites learn only whether the CA is here, so that they are
// spared the announcements of interior sites that count up their distance to a CA that has stopped.
func (n *Node) routeFor(s Site) *route {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.route == nil || !s.Edge {
		return n.route
	}
	r := *n.route
	r.Hops = min(r.Hops, 1)
	return &r
}

func (n *Node) towardsCA(avoid []string) (*route, *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bestRouteLocked(avoid)
}
