package meshconfig

import (
	"cmp"
	"slices"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
	"sluice/router/control/policy"
)

// lockedOutEdges lists the edge sites that the running policy admits here and that next would refuse, leaving out the
// connected sites in closed. The listed sites are offline or use another uplink, so the change would go unnoticed until they
// need this router.
func lockedOutEdges(dir enroll.Dir, running, next *config.Config, closed []entities.Effect) (effects []entities.Effect) {
	before, err1 := policy.NewRules(running.Policy, running.Vhosts)
	after, err2 := policy.NewRules(next.Policy, next.Vhosts)
	if cmp.Or(err1, err2) != nil { // the rest of the preview reports errors
		return nil
	}
	sites, vhost := edgeSites(dir, running)
	for _, s := range sites {
		who := "edge router " + s.Name
		if s.State != "joined" || slices.ContainsFunc(closed, func(e entities.Effect) bool { return e.What == who }) {
			continue
		}
		caller := policy.Caller{Vhost: vhost, User: s.Name}
		if why := noGroup(after, caller); why != "" && noGroup(before, caller) == "" {
			effects = append(effects, entities.Effect{Sign: "-", What: who, Text: "it is not connected here now, and would be refused if it connected: " + why})
		}
	}
	return effects
}

// edgeSites returns the mesh's edge sites, and the vhost that the policy applies to them at this router. It returns nothing if
// this router accepts no edge routers.
func edgeSites(dir enroll.Dir, c *config.Config) (edges []enroll.Site, vhost string) {
	sites, err := dir.Sites()
	listener := slices.IndexFunc(c.Listeners, func(l config.Listener) bool { return l.AcceptEdges })
	self := slices.IndexFunc(sites, func(s enroll.Site) bool { return s.Name == c.Router.ID })
	if err != nil || listener < 0 || self < 0 {
		return nil, ""
	}
	vhost = cmp.Or(c.Listeners[listener].PolicyVhost, sites[self].Address.Host)
	return slices.DeleteFunc(sites, func(s enroll.Site) bool { return s.Role != enroll.Edge }), vhost
}

// noGroup returns the reason why the policy assigns a caller to no group, or "". It ignores remoteHosts, since the caller's
// address is not known.
func noGroup(rules *policy.Rules, c policy.Caller) string {
	if d := rules.Decide(c); rules.Enabled() && d.Group == "" {
		return d.Refused
	}
	return ""
}
