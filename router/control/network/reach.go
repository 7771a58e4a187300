package network

import (
	"container/list"
	"slices"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/control/mesh"
	"sluice/router/forward"
)

// reach is a remote address: which routers have it, and what the address here has
// been told of them.
type reach struct {
	name    address.Address
	anycast bool // each message goes to one receiver
	routers []location
	address *forward.Address
	far     []forward.Far // what the address has been told

	awake *list.Element // in dormancy.awake; nil if the address cannot be dormant
	used  bool          // see dormancy.used
}

// location is a router that has an address, and how it treats it.
type location struct {
	router    string
	treatment int
}

// set notes that a router has the address.
func (r *reach) set(router string, treatment int) {
	r.unset(router)
	r.routers = append(r.routers, location{router, treatment})
}

// unset notes that it has not.
func (r *reach) unset(router string) {
	r.routers = slices.DeleteFunc(r.routers, func(l location) bool { return l.router == router })
}

// hinted are the distributions that other routers can announce.
var hinted = map[int]forward.Distribution{
	mesh.TreatmentMulticast: forward.Multicast, mesh.TreatmentClosest: forward.Closest, mesh.TreatmentBalanced: forward.Balanced,
}

// distributions are those that the routers announce, as 1 << Distribution each.
func distributions(routers []location) (set uint8) {
	for _, l := range routers {
		if d, ok := hinted[l.treatment]; ok {
			set |= 1 << d
		}
	}
	return set
}

// replaced has the destinations of replaced addresses moved to the new ones.
func (n *Network) replaced(old []*forward.Address) {
	for _, a := range old {
		n.tell(&n.inbox, news{kind: addressReplaced, key: a.Key})
	}
}

// router notes that a router can be reached, or cannot any more.
func (n *Network) router(id string, there bool) {
	name := address.Address{Class: address.Router, Text: id}
	key := name.Key()
	switch r := n.reach[key]; {
	case there && r == nil:
		n.reach[key] = &reach{name: name, routers: []location{{id, mesh.TreatmentUnknown}}}
	case there:
		r.set(id, mesh.TreatmentUnknown)
	case r != nil:
		r.unset(id)
	}
	n.dirty[key] = struct{}{}
}

// announceable reports whether another router may have an address: an ordinary one, or an edge router.
func announceable(name address.Address) bool {
	return !reserved.Name(name) || name.Class == address.Edge && !name.IsReply()
}

// apply brings an address up to date with where it can be reached: one
// destination for each next hop, at the cost of the nearest router behind it,
// for messages from where any of the routers behind it may be reached this way.
func (n *Network) apply(key string) {
	r := n.reach[key]
	if r == nil {
		return
	}
	if len(r.routers) > 0 {
		// Each destination counts as a link of the address, and so does this.
		a := n.cfg.Table.AcquireAs(r.name, n.treatment(r))
		defer a.Forsake()
		if a != r.address { // it is new, or has been replaced
			for _, had := range r.far {
				n.drop(r, had)
			}
			r.address, r.far = a, nil
		}
		r.anycast = r.name.Class == address.Mobile && r.address.Distribution != forward.Multicast
	}
	n.cfg.Table.Changes().SetAnnounced(r.name, distributions(r.routers))
	wanted := n.ways.Load().wanted(r)
	for _, had := range r.far {
		switch {
		case farBehind(wanted, had.Hop) != nil:
		case r.anycast && leadsToSameRouter(wanted, had):
			defer n.drop(r, had) // what waits must have a destination throughout
		default: // a multicast must not go both ways, and newer messages must wait for those that come back
			n.drop(r, had)
		}
	}
	for _, w := range wanted {
		had := farBehind(r.far, w.Hop)
		if had != nil && sameFar(*had, w) {
			continue
		}
		if had == nil {
			if a := n.cfg.Table.Acquire(r.name); a != r.address { // replaced just now, so apply will be called again
				a.Forsake()
				continue
			}
		}
		r.address.SetFar(w)
	}
	for _, w := range wanted {
		if maySummarize(r.address) {
			parts, complete := n.summaries.of(key, w.Routers)
			r.address.SetFarSummary(w.Hop, parts, complete)
		}
	}
	if !slices.EqualFunc(r.far, wanted, sameFar) { // otherwise r.far may be shared with other addresses
		r.far = wanted
	}
	if len(r.routers) == 0 {
		n.forget(key, r)
	}
}

func sameFar(a, b forward.Far) bool {
	samePath := a.Hop == b.Hop && a.Partner == b.Partner && a.Cost == b.Cost
	return samePath && slices.Equal(a.Origins, b.Origins) && slices.Equal(a.Routers, b.Routers)
}

// drop ends a destination of an address.
func (n *Network) drop(r *reach, w forward.Far) {
	if p := w.Partner; p != nil {
		r.address.DropPartner(p, n.partners[p.ID] == p)
	} else {
		r.address.DropFar(w.Hop)
	}
}

func farBehind(far []forward.Far, hop *links.Hop) *forward.Far {
	for i := range far {
		if far[i].Hop == hop {
			return &far[i]
		}
	}
	return nil
}

func union(a, b forward.Origins) forward.Origins {
	out := make(forward.Origins, max(len(a), len(b)))
	copy(out, a)
	for i := range b {
		out[i] |= b[i]
	}
	return out
}

// treatment is how an address is treated that this router has no configuration
// for and has not seen: as the routers say that have it.
func (n *Network) treatment(r *reach) func(address.Address) forward.Treatment {
	return func(name address.Address) forward.Treatment {
		t, explicit := n.cfg.Treatment(name)
		// After a replacement, the announcements may still follow a section that has been removed.
		replaced := len(r.far) > 0 && t.Distribution != forward.Unavailable
		return announcedTreatment(t, explicit || replaced || name.Class != address.Mobile, r.routers)
	}
}

// announcedTreatment gives t, unless it is fixed, the distribution that the router with the least id announces.
func announcedTreatment(t forward.Treatment, fixed bool, routers []location) forward.Treatment {
	least := ""
	for _, l := range routers {
		if d, ok := hinted[l.treatment]; ok && !fixed && (least == "" || l.router < least) {
			t.Distribution, least = d, l.router
		}
	}
	return t
}

// Leave gives back the addresses of other routers. It is for the time after Run,
// when there are no trunks any more.
func (n *Network) Leave() {
	n.cfg.Table.ClearDormant()
	n.adoptWoken()
	for _, r := range n.reach {
		for _, w := range r.far {
			n.drop(r, w)
		}
	}
	clear(n.reach)
}

// dropHops forgets hops that no address uses any more.
func (n *Network) dropHops() {
	for id := range n.hops {
		if n.routes.Neighbor(id) == nil { // there have been routes, or there were no hops
			delete(n.hops, id)
			delete(n.transits, id)
		}
	}
}

// leadsToSameRouter reports whether one of the ways leads to a router that had leads to.
func leadsToSameRouter(ways []forward.Far, had forward.Far) bool {
	return slices.ContainsFunc(ways, func(w forward.Far) bool {
		return slices.ContainsFunc(w.Routers, func(id string) bool { return slices.Contains(had.Routers, id) })
	})
}
