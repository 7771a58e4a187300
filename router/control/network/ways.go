package network

import (
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
)

// ways maps the ID of each reachable router to its next hop and cost. A published map never changes, so any goroutine can
// use it to give a dormant address its destinations.
type ways map[string]way

type way struct {
	hop, transit *links.Hop
	partner      *forward.Partner // nil unless the router gives credit
	cost         uint32
	origins      forward.Origins
	passing      forward.Origins // like origins, but for messages in transit to that router or to its edge routers
}

// publishWays replaces the ways if the paths or the partners have changed.
func (n *Network) publishWays() {
	if !n.rerouted {
		return
	}
	n.rerouted = false
	all := make(ways, len(n.routes.Routers))
	anyOrigin := anyOrigin(n.routes)
	for i := range n.routes.Routers {
		r := &n.routes.Routers[i]
		passing := forward.Origins(r.ValidOrigins)
		if n.routes.Provisional { // such a message has one destination, and its trace ends any loop
			passing = anyOrigin
		}
		all[r.ID] = way{
			hop: n.hops[r.NextHop], transit: n.transits[r.NextHop], partner: n.partners[r.ID],
			cost: uint32(min(r.Cost, 1<<30)), origins: forward.Origins(r.ValidOrigins), passing: passing,
		}
	}
	n.ways.Store(&all)
}

func anyOrigin(r *mesh.Routes) forward.Origins {
	all := forward.Origins(nil).With(mesh.SelfNumber)
	for i := range r.Routers {
		all = all.With(uint32(r.Routers[i].Number))
	}
	return all
}

// wanted returns the remote destinations that an address should have: one for each partner (peer sluice router) that has the
// address, and one for each next hop towards the other routers.
func (all *ways) wanted(r *reach) (far []forward.Far) {
	for _, l := range r.routers {
		way, reachable := (*all)[l.router]
		if !reachable {
			continue
		}
		to := forward.Far{Hop: way.hop, Cost: way.cost, Origins: way.origins, Routers: []string{l.router}}
		switch {
		case way.partner != nil && r.anycast && l.treatment != mesh.TreatmentMulticast:
			to.Partner = way.partner
			to.Hop = way.partner.Hop
		case r.name.Class == address.Router, r.name.Class == address.Edge:
			// Messages in transit wait for no outcome here. Otherwise one slow receiver would hold up all messages that
			// other senders send to that router.
			passing := to
			passing.Hop = way.transit
			passing.For = forward.PassingBy
			passing.Origins = way.passing
			to.For = forward.FromHere
			far = withFar(far, passing)
		}
		far = withFar(far, to)
	}
	return far
}

// withFar adds a destination to a list, or merges it with the destination that has the same next hop.
func withFar(far []forward.Far, to forward.Far) []forward.Far {
	w := farBehind(far, to.Hop)
	if w == nil {
		return append(far, to)
	}
	w.Cost, w.Origins, w.Routers = min(w.Cost, to.Cost), union(w.Origins, to.Origins), append(w.Routers, to.Routers...)
	return far
}
