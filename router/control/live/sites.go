package live

import (
	"time"

	"sluice/router/address"
	"sluice/router/control/live/internal/problems"
)

// trackSites adds the sites of "sluice mesh" to the snapshot, noting which of them are reachable and since when the others
// are not. It is called with State.looking held.
func (v *survey) trackSites(ids []string) {
	if v.Network == nil || len(ids) == 0 || v.s.Revoked {
		return
	}
	routed := make(map[string]bool)
	for _, r := range v.Network.Status().Routers {
		routed[r.ID] = true
	}
	last := v.sites
	v.sites = make(map[string]problems.Site, len(ids))
	for _, id := range ids {
		if id == v.Router.ID {
			continue
		}
		site, known := last[id]
		site.ID = id
		site.Reachable = routed[id] || v.reachesEdge(id)
		site.Seen = site.Seen || site.Reachable
		if site.Reachable || !known {
			site.Since = v.s.Now
		}
		v.sites[id] = site
		v.s.Sites = append(v.s.Sites, site)
	}
}

func (st *State) reachesEdge(id string) bool {
	a, dormant := st.Shared.Table.Peek(address.Address{Class: address.Edge, Text: id})
	return dormant != nil || (a != nil && a.View().Destinations > 0)
}

// unseenSites returns the sites of the mesh that this router has never reached.
func (st *State) unseenSites() (ids []string) {
	if st.Sites == nil {
		return nil
	}
	v := &survey{State: st, s: problems.Snapshot{Now: time.Now(), Revoked: st.revoked(st.Router.ID)}}
	sites := st.Sites()
	st.looking.Lock()
	defer st.looking.Unlock()
	v.trackSites(sites)
	for _, site := range v.s.Sites {
		if !site.Seen {
			ids = append(ids, site.ID)
		}
	}
	return ids
}
