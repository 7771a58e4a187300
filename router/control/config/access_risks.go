package config

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"sluice/amqp/sasl"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/control/files"
)

// An accessRisk is a way in which users can get around the policy. It is a warning if a setting asks for it, and otherwise an
// error.
type accessRisk struct {
	Problem
	sections []Position // the sections that an error concerns
}

// UnsafeAccess returns the errors about sections that together let users get around the policy. It reads the same parts of c as
// UnconfinedTenants.
func (c *Config) UnsafeAccess() (list Problems) {
	if !c.Policy.Enabled {
		return nil
	}
	risks := c.sharedRouterLogins()
	if len(c.Providers)+len(c.AuthServices) > 0 {
		risks = append(risks, c.tenantLeaks()...)
	} else { // no login names groups, so the costly comparison of groups would find no error
		risks = append(risks, c.ambiguousTenants()...)
	}
	for _, r := range risks {
		if !r.Warning {
			list = append(list, r.Problem)
		}
	}
	return list
}

func (b *builder) checkAccessRisks() {
	seen := map[string]bool{} // several realms can lead to one group
	for _, r := range slices.Concat(b.config.sharedRouterLogins(), b.config.tenantLeaks()) {
		if !seen[r.Text] {
			seen[r.Text] = true
			b.refuseUnsafe(r.Problem, r.sections...)
		}
	}
	if b.migrating.openByDefault() {
		b.keepEdgeIDs()
	}
}

// anyPeerID is the line with which a listener lets every login use every ID.
const anyPeerID = "peerIds: *"

// sharedRouterLogins finds the listeners for interior routers, to which no policy applies, that accept the credentials of clients.
func (c *Config) sharedRouterLogins() (list []accessRisk) {
	if !slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.Role == RoleInterRouter }) {
		return nil
	}
	clients := map[credentials]*Listener{} // the first listener under the policy that accepts them
	for i := range slices.Backward(c.Listeners) {
		if l := &c.Listeners[i]; l.appliesPolicy() {
			for _, accepted := range c.credentialsAt(l) {
				// One CA normally serves all routers of a mesh that was connected by hand, and cannot tell their roles apart.
				if l.Role != RoleEdge || accepted.setting != "caCertFile" {
					clients[accepted] = l
				}
			}
		}
	}
	admitsAnyUser := func(entry string) bool { return !strings.Contains(entry, "=") }
	for i := range c.Listeners {
		l := &c.Listeners[i]
		needsLogin := l.AuthenticatePeer || l.DemandsCertificate()
		namesUsers := len(l.PeerIDs) > 0 && !slices.ContainsFunc(l.PeerIDs, admitsAnyUser)
		if l.Role != RoleInterRouter || !needsLogin || namesUsers {
			continue
		}
		accepted := c.credentialsAt(l)
		at := slices.IndexFunc(accepted, func(own credentials) bool { return clients[own] != nil })
		if at < 0 {
			continue
		}
		other := clients[accepted[at]]
		p := Problem{Pos: l.Pos, Warning: len(l.PeerIDs) > 0, Text: fmt.Sprintf(
			"clients of the listener %s can join the mesh as routers at %s, where no policy applies, because both listeners have the same %s; "+
				"give the routers their own %[3]s, or name them in this listener, as in peerIds: ID=USER",
			other.Address(), l.Address(), accepted[at].setting)}
		if !p.Warning {
			p.Repair = &Repair{Pos: l.Pos, Add: anyPeerID, Why: fmt.Sprintf("listener %s admits clients as routers", l.Address())}
		}
		list = append(list, accessRisk{p, []Position{c.Policy.Pos}})
	}
	return list
}

// credentials are those that one users file, authentication service or CA accepts.
type credentials struct{ setting, value string }

// credentialsAt returns the credentials that suffice to log in at l. It omits the certificates of a mesh, which state their role.
func (c *Config) credentialsAt(l *Listener) (list []credentials) {
	if l.ClientAuth() == tls.RequireAndVerifyClientCert || slices.Contains(l.SASLMechanisms, sasl.MechanismExternal) {
		for _, p := range c.SSLProfiles {
			if p.Name == l.SSLProfile && p.MeshDir == "" && p.CACertFile != "" {
				list = append(list, credentials{"caCertFile", files.Whole(p.CACertFile)})
			}
		}
	}
	if l.DemandsCertificate() {
		return list
	}
	if l.UsersFile() != "" && (l.Allows(sasl.MechanismPlain) || slices.ContainsFunc(sasl.ScramMechanisms, l.Allows)) {
		list = append(list, credentials{"saslUsersFile", files.Whole(l.UsersFile())})
	}
	if l.SASLPlugin != "" {
		list = append(list, credentials{"saslPlugin", l.SASLPlugin})
	}
	return list
}

// keepEdgeIDs proposes peerIds for each listener at which an edge router might be refused because its ID is not its login name.
func (b *builder) keepEdgeIDs() {
	c := b.config
	confinesEdges := func(g Group) bool {
		sources, _ := access.NewNames(g.Sources, g.SourcePatterns) // checkRules reports errors
		return (g.AllowDynamicSource || slices.Contains(g.Targets, reserved.Lookup)) && !sources.MayReceive("_edge/any", "")
	}
	for i := range c.Listeners {
		l := &c.Listeners[i]
		if l.Role != RoleEdge || len(l.PeerIDs) > 0 || len(c.credentialsAt(l)) == 0 {
			continue
		}
		pinned := c.vhostFor(l.PolicyVhost)
		for k := range c.Vhosts {
			if v := &c.Vhosts[k]; (pinned == nil || pinned == v) && !v.Tenant && slices.ContainsFunc(v.Groups, confinesEdges) {
				why := fmt.Sprintf("an edge router at listener %s can use another's ID, and get its replies", l.Address())
				b.reporter.add(Problem{
					Pos: l.Pos, Repair: &Repair{Pos: l.Pos, Add: anyPeerID, Why: why},
					Text: "a confined edge router now needs its login name as its ID; set peerIds in the listener to allow other IDs",
				})
				break
			}
		}
	}
}

// ambiguousTenants finds the tenants whose names do not keep them apart.
func (c *Config) ambiguousTenants() (list []accessRisk) {
	tenants := map[string]*Vhost{}
	for i := range c.Vhosts {
		if v := &c.Vhosts[i]; v.Tenant {
			tenants[v.Hostname] = v
		}
	}
	for i := range c.Vhosts {
		v := &c.Vhosts[i]
		if !v.Tenant {
			continue
		}
		words := strings.FieldsFunc(v.Hostname, isSeparator)
		if c.Policy.HostPatterns && slices.ContainsFunc(words, isWildcard) && !slices.Contains(v.Aliases, v.Hostname) {
			list = append(list, v.patternTenant())
		}
		for n := 1; n < len(words); n++ {
			outer := tenants[strings.Join(words[:n], ".")]
			if outer == nil {
				continue
			}
			if at := slices.IndexFunc(c.LinkRoutes, func(l LinkRoute) bool { return l.serves(words, n) }); at >= 0 {
				route := &c.LinkRoutes[at]
				text := fmt.Sprintf("the linkRoute %s matches addresses of both the tenants %s and %s, because a dot counts as a slash; rename one of them, as in %s",
					quoted(route.Prefix+route.Pattern), quoted(outer.Hostname), quoted(v.Hostname), quoted(strings.Join(words, "-")))
				list = append(list, accessRisk{Problem{Pos: v.Pos, Text: text}, []Position{v.Pos, outer.Pos, route.Pos}})
			}
		}
	}
	return list
}

func isWildcard(word string) bool { return word == address.AnyToken || word == address.AnyTokens }

// patternTenant returns the error for a tenant whose hostname is a pattern. Aliases are the place to say that several hosts lead
// to one tenant, so the repair repeats the pattern there, which keeps the full names of the tenant's addresses.
func (v *Vhost) patternTenant() accessRisk {
	p := Problem{Pos: v.Pos, Text: fmt.Sprintf("a vhost is one tenant, so the clients of all hosts that match %s would share their addresses; "+
		"write a vhost with a plain hostname for each tenant, and add the pattern to aliases only if those hosts belong to one tenant", quoted(v.Hostname))}
	if len(v.Aliases) == 0 {
		p.Repair = &Repair{Pos: v.Pos, Add: "aliases: " + Quote(v.Hostname), Why: "the clients of all matching hosts are one tenant"}
	}
	return accessRisk{p, []Position{v.Pos}}
}

// serves reports whether the route can match an address of the tenant whose name has the given words, and names at least the first
// named of them. A route that names fewer begins with a wildcard, and is meant for several tenants.
func (l *LinkRoute) serves(tenant []string, named int) bool {
	route := strings.FieldsFunc(l.Text(), isSeparator)
	for i, word := range tenant {
		switch {
		case i == len(route):
			return false
		case i >= named && route[i] == address.AnyTokens:
			return true
		case route[i] != word && (i < named || route[i] != address.AnyToken):
			return false
		}
	}
	return len(route) > len(tenant)
}
