package migrate

import (
	"crypto/tls"
	"slices"
	"strings"

	"sluice/router/control/config"
)

// loginChanges are the differences from Qpid Dispatch and from sluice 0.9 that only a policy undoes. No line is added for them,
// because the operator has to choose the users who get the old rights.
var loginChanges = []difference{
	{both(when(func(c *config.Config) bool { return !c.Policy.Enabled }), listeners(checksUserIDs)),
		"A client that has logged in cannot send a message whose user-id names another user.",
		"For a gateway that needs to, enable a vhost policy, and set allowUserIdProxy: yes in its group."},
	{when(dialsReadOnlyPeer),
		"A broker or other peer that a connector leads to can only read through management, so it cannot create link routes.",
		"If it needs to, enable a vhost policy, set policyVhost in the connector, and add $management to the targets of the group $connector."},
}

// claimChanges are the differences from sluice 0.9 in features that Qpid Dispatch does not have.
var claimChanges = []difference{
	{both(when(loginsNameGroups), groups(func(g *config.Group) bool { return g.Claimable() && !strings.Contains(g.Name, "/") })),
		"A login that names a group as a top-level path, as Keycloak does with /readers, now gets the group readers.",
		"If the two are different groups, rename the router's."},
}

// checksUserIDs reports whether clients can log in at a listener, and so have their user-id checked without a policy.
func checksUserIDs(l *config.Listener) bool {
	hasUsers := l.UsersFile()+l.SASLPlugin+l.OAuthProvider != "" || l.ClientAuth() != tls.NoClientCert
	return l.Role == config.RoleNormal && l.TakesAMQP() && hasUsers && (!l.MeshClients || l.UsersFile() != "") // a mesh's clients were checked before
}

// dialsReadOnlyPeer reports whether a connector leads to a peer other than a router, and no group lets that peer make changes.
func dialsReadOnlyPeer(c *config.Config) bool {
	return slices.ContainsFunc(c.Connectors, func(to config.Connector) bool {
		decides := func(v config.Vhost) bool {
			i := slices.IndexFunc(v.Groups, func(g config.Group) bool { return g.Name == config.ConnectorGroup })
			return config.Hostname(v.Hostname) == config.Hostname(to.PolicyVhost) && i >= 0 && !managesByWildcard(&v.Groups[i])
		}
		return !to.Role.BetweenRouters() && (!c.Policy.Enabled || to.PolicyVhost == "" || !slices.ContainsFunc(c.Vhosts, decides))
	})
}
