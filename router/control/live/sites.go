package live

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/router/address"
	"sluice/router/control/measure"
)

// siteGrace is how long a site may take to appear after this router has started, or has learnt of it.
const siteGrace = 20 * time.Second

// A presence is what is known of a site that has joined the mesh.
type presence struct {
	since time.Time // when it was last reachable, or became known
	seen  bool      // it has been reachable
}

// overdue is for a site that is not reachable. One that this router has seen leave is either lost, which is another
// problem, or has shut down cleanly.
func (p presence) overdue(now time.Time) bool {
	if p.seen {
		return now.Sub(p.since) >= maintenanceTime
	}
	return now.Sub(p.since) >= siteGrace
}

// unreachableSites compares the sites of "sluice mesh" with the routes. It is called with looking held, after lost.
func (f *finding) unreachableSites(sites []string) {
	if f.Network == nil || len(sites) == 0 || f.revoked(f.Router.ID) {
		return
	}
	routed, lost := make(map[string]bool), make(map[string]bool)
	for _, r := range f.Network.Status().Routers {
		routed[r.ID] = true
	}
	for _, p := range f.found {
		lost[p.Name] = lost[p.Name] || p.Kind == measure.LostRouter
	}
	known, reachable := make(map[string]presence, len(sites)), 0
	var missing []string
	for _, id := range sites {
		p, was := f.sites[id]
		switch {
		case id == f.Router.ID:
			continue
		case routed[id] || f.reachesEdge(id):
			p, reachable = presence{f.now, true}, reachable+1
		case !was:
			p.since = f.now
		case p.overdue(f.now) && !lost[id]:
			missing = append(missing, id)
		}
		known[id] = p
	}
	f.sites = known
	if reachable == 0 && len(missing) > 1 {
		f.isolated(missing)
		return
	}
	for _, id := range missing[:min(len(missing), mostProblems)] {
		f.addForMesh(measure.Problem{
			Kind: measure.UnreachableSite, Critical: true, Type: "router.node", Entity: "router.node/" + id, Name: id, Since: known[id].since, Cause: routerCause(id),
			Text:    fmt.Sprintf("site %s has joined the mesh, but router %s has no route to it", id, f.Router.ID),
			Advice:  "Start its router, or retire it with sluice mesh revoke " + measure.Argument(id) + ". If it runs, see on its machine why it cannot connect",
			Command: "sluice stat connectors",
		})
	}
	if n := len(missing) - mostProblems; n > 0 {
		f.others(measure.UnreachableSite, n, f.began(measure.UnreachableSite, "", 0), "other sites cannot be reached from router "+f.Router.ID, "sluice stat network")
	}
}

func (st *State) reachesEdge(id string) bool {
	a, dormant := st.Shared.Table.Peek(address.Address{Class: address.Edge, Text: id})
	return dormant != nil || a != nil && a.View().Destinations > 0
}

func (f *finding) isolated(missing []string) {
	some := slices.Clone(missing[:min(len(missing), maxDriftPeers)])
	p := measure.Problem{
		Kind: measure.UnreachableSite, Critical: true, Type: "router", Entity: f.Router.ID, Name: f.Router.ID, Peers: some, Since: f.sites[missing[0]].since,
		Heading: "Site " + f.Router.ID + " is isolated",
		Text:    fmt.Sprintf("site %s reaches no other site; %d are missing, including %s", f.Router.ID, len(missing), strings.Join(some, ", ")),
		Advice:  "Check that they run, and that firewalls let them and this site connect. See its log", Command: "sluice stat log",
	}
	for _, id := range some {
		p.Explains = append(p.Explains, routerCause(id))
	}
	f.add(p)
}
