package migrate

import (
	"crypto/tls"
	"net/netip"
	"slices"
	"strings"

	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/policy"
)

// metricsChanges and accessChanges are the differences from both Qpid Dispatch and sluice 0.8 that no added line undoes.
var (
	metricsChanges = []difference{
		{guardedMetrics,
			"At a port for WebSocket clients, other hosts get /metrics only if the policy lets the user anonymous use $management.",
			"Scrape " + monitoringListener},
	}
	accessChanges = []difference{
		{when(func(c *config.Config) bool { return !c.Policy.Enabled && admitsRemoteUsers(c) }),
			"Users on other hosts can only read through management, and cannot tap.",
			"To let operators make changes, enable a vhost policy, and add $management to the targets of their group."},
		{both(when(admitsRemoteUsers), groups(managesByWildcard)),
			"A wildcard in targets lets users on other hosts read through management, but not make changes.",
			"If the group is for operators, add $management to its targets."},
		{both(when(admitsRemoteEdges), groups(managesByName)),
			"Edge routers on other hosts can only read through management, even if their targets name $management.",
			"If the group is for edge routers whose clients must change this router, set allowManagementChanges: yes."},
		{when(mayRefuseTokens),
			"Clients that share a connection to a broker cannot send tokens to its $cbs.",
			"If they need to, set connectionPerClient: yes in the broker's connector."},
	}
)

// groupChanges are the differences from sluice 0.8 in features of user groups that Qpid Dispatch does not have.
var groupChanges = []difference{
	{confinedSharers,
		"Edge routers, remote anonymous clients and users that the group does not list cannot join shared subscriptions.",
		"If they need to, set allowSharedSubscriptions: yes in the group."},
	{both(when(loginsNameGroups), groups(func(g *config.Group) bool { return !g.Claimable() && !strings.HasPrefix(g.Name, "$") })),
		"A group that lists its users no longer admits others whose token or authentication service names it.",
		"To admit both, move the listed users to a copy of the group with another name."},
}

// catchAll completes the advice to add a section for all addresses.
const catchAll = ". If the file sets defaultDistribution, give that section the same distribution."

// newSectionsAt08 accompanies the advice to add address sections, because the new file may be installed before the upgrade.
const newSectionsAt08 = "Add new address sections only when this router is upgraded, and in a mesh configuration only when all sites are. " +
	"In sluice 0.8, a section without a distribution turns JMS topics into queues, whose subscribers each miss messages."

// defaultChanges are the safer defaults that differ from sluice 0.8, and from Qpid Dispatch where it has the feature. The report gives the line that
// undoes each, but the new file does not get it.
var defaultChanges = []difference{
	{anyAddress((*config.Address).WholeBytesOmitted),
		"A message of up to 4 MiB, or 32 MiB at a work queue, is forwarded only when it is complete. A broken upload no longer " +
			"reaches receivers, but they cannot read a message while it is being sent.",
		"For the old default, set wholeBytes: 0 in each address section, and in one with the pattern #" + catchAll},
	{anyAddress(func(a *config.Address) bool { return a.HoldsMessages() && !a.SetsWorkQueue() }),
		"The messages of a receiver that leaves go to the next receiver, and wait for one while their sender is attached. They can arrive twice.",
		"To return them to their senders, set withoutReceiver: pause, which sluice 0.8 does not know, in each balanced or closest " +
			"section that is no work queue, and in one with the pattern #" + catchAll},
	{addresses(func(a *config.Address) bool { return a.SetsWorkQueue() && a.Retry == 0 }),
		"A work queue tries a failing job for 300 s instead of about 4 s, and without a limit if giving up would lose it. " +
			"A router that loses jobs when it stops exits with status 4.",
		"If producers need a quick rejection, set retrySeconds: 1 in the section."},
	{anyAddress(keepsSubscriptions),
		"A durable subscription to a topic outlives its last subscriber for 300 s, and misses no message. " +
			"Publishers wait for it in that time, and hear rejected if no subscriber returns.",
		"To end it with its last subscriber, set keepSubscriptionSeconds: 0, which sluice 0.8 does not know, in each section that " +
			"can match a topic, including a JMS topic, and in one with the pattern #" + catchAll},
	{listeners(func(l *config.Listener) bool { return carriesClients(l) && l.IdleTimeoutOmitted }),
		"A silent client is disconnected after 60 s, or 150 s with http, instead of 16 s. Busy workers stay connected, but a vanished client is noticed later.",
		"For the old default, set idleTimeoutSeconds: 16 in the listener."},
}

// keepsSubscriptions reports whether a section's addresses can be topics whose subscriptions are kept for the default time.
// JMS clients can use an address as a topic unless its section decides the distribution.
func keepsSubscriptions(a *config.Address) bool {
	canBeTopic := a.Distribution == config.Topic || !a.DecidesDistribution()
	return canBeTopic && a.KeepSubscription == config.DefaultAddress().KeepSubscription
}

// anyAddress returns a condition that holds if meets does for some address section, or for the addresses that match none.
func anyAddress(meets func(*config.Address) bool) condition {
	return when(func(c *config.Config) bool {
		others := config.DefaultAddress()
		others.Distribution = c.Router.DefaultDistribution
		matchesAll := func(a config.Address) bool { return a.Match.String() == address.AnyTokens }
		return addresses(meets)(c) != nil || (meets(&others) && !slices.ContainsFunc(c.Addresses, matchesAll))
	})
}

// guardedMetrics finds the listeners at which the policy refuses /metrics to a scraper on another machine that has no login.
func guardedMetrics(c *config.Config) []config.Position {
	rules, err := policy.NewRules(c.Policy, c.Vhosts)
	if err != nil || !rules.Enabled() {
		return nil
	}
	scraper := policy.Caller{User: policy.Anonymous, Host: netip.MustParseAddr("192.0.2.1")}
	return listeners(func(l *config.Listener) bool {
		if !l.HTTP || !l.Metrics || !l.WebSockets || !l.Reachable() || l.AuthenticatePeer || l.MultiTenant {
			return false
		}
		admitted, decision := rules.Admit(scraper.At(l))
		return decision.Refused != "" || admitted.Decide(access.Send, address.Management).Err != nil
	})(c)
}

// admitsRemoteUsers reports whether users on other machines can log in with credentials other than those of a mesh. A
// configuration without listeners is for the sites of a mesh, any of which may have such users.
func admitsRemoteUsers(c *config.Config) bool {
	return len(c.Listeners) == 0 || slices.ContainsFunc(c.Listeners, func(l config.Listener) bool {
		hasUsers := l.UsersFile()+l.SASLPlugin+l.OAuthProvider != "" || (l.ClientAuth() != tls.NoClientCert && !usesMesh(c, &l))
		return l.Reachable() && l.Role != config.RoleInterRouter && l.TakesAMQP() && hasUsers
	})
}

func usesMesh(c *config.Config, l *config.Listener) bool {
	return slices.ContainsFunc(c.SSLProfiles, func(p config.SSLProfile) bool { return p.Name == l.SSLProfile && p.MeshDir != "" })
}

// managesByWildcard reports whether only a wildcard gives a group access to management.
func managesByWildcard(g *config.Group) bool {
	targets, _ := access.NewNames(g.Targets, g.TargetPatterns) // the loader has reported errors
	return !g.ManagementForAll && !g.ReadOnlyManagement && targets.MaySend(address.Management, "") && !targets.NamesManagement()
}

// managesByName reports whether a group that does not set allowManagementChanges names management in its targets.
func managesByName(g *config.Group) bool {
	targets, _ := access.NewNames(g.Targets, g.TargetPatterns) // the loader has reported errors
	return !g.ManagementForAll && !g.ReadOnlyManagement && targets.NamesManagement()
}

func admitsRemoteEdges(c *config.Config) bool {
	return slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleEdge && l.Reachable() })
}

// mayRefuseTokens reports whether a link route might lead $cbs to a connector that refuses it.
func mayRefuseTokens(c *config.Config) bool {
	return slices.ContainsFunc(c.LinkRoutes, func(l config.LinkRoute) bool {
		var route address.Tree[bool]
		route.Insert(l.Match, true)
		_, matches := route.Match(address.CBS)
		return matches && l.Direction == "in" && slices.ContainsFunc(c.Connectors, func(to config.Connector) bool {
			return to.RefusesTokens() && (l.Connection == "" || l.Connection == to.Name)
		})
	})
}

// confinedSharers finds the groups that may have members who need allowSharedSubscriptions to be set. A configuration without
// listeners is for the sites of a mesh.
func confinedSharers(c *config.Config) []config.Position {
	hasEdges := len(c.Listeners) == 0 || slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleEdge || l.AcceptEdges })
	return groups(func(g *config.Group) bool {
		sources, _ := access.NewNames(g.Sources, g.SourcePatterns) // the loader has reported errors
		isOpen := g.Name == config.DefaultGroup || slices.Contains(g.Users, config.AnyUser) || slices.Contains(g.Users, policy.Anonymous)
		return g.SharingOmitted && len(g.Sources) > 0 && !sources.Unrestricted() && (isOpen || hasEdges)
	})(c)
}

// loginsNameGroups reports whether a login can name a user's groups. A configuration without listeners is for the sites of a mesh,
// any of which may have such logins.
func loginsNameGroups(c *config.Config) bool {
	return len(c.Listeners) == 0 || slices.ContainsFunc(c.Providers, func(p config.OAuthProvider) bool { return p.GroupsClaim != "" }) ||
		slices.ContainsFunc(c.AuthServices, func(s config.AuthService) bool { return s.UseGroups })
}
