package configcmd

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/policy"
)

// explainedCallers returns the user of --explain-access as the router would see it. Without --listener there may be
// two, as policy.Rules.Entries describes.
func explainedCallers(c *cli.Context, cfg *config.Config, rules *policy.Rules) ([]policy.Caller, error) {
	from, err := netip.ParseAddr(c.String("from"))
	if err != nil {
		return nil, command.Usagef("--from %q is not valid; use an IP address, such as 10.0.0.1", c.String("from"))
	}
	caller := policy.Caller{Vhost: c.String("vhost"), User: c.String("explain-access"), Host: from, Local: policy.IsLocalhost(from)}
	caller.Groups = strings.FieldsFunc(c.String("groups"), func(r rune) bool { return r == ',' || r == ' ' })
	if caller.Vhost == "" && !rules.Enabled() {
		caller.Vhost = "HOSTNAME" // a placeholder: the host name that the client requests becomes its tenant
	}
	if !c.IsSet("listener") {
		return rules.Entries(withMeshRole(caller, cfg, cfg.Listeners), cfg.Listeners), nil
	}
	name := c.String("listener")
	i := slices.IndexFunc(cfg.Listeners, func(l config.Listener) bool { return l.Key() == name || l.Port == name })
	if i < 0 {
		return nil, command.Usagef("no listener has the name or port %q; sluice check without --explain-access lists them", name)
	}
	l := &cfg.Listeners[i]
	if l.Role == config.RoleInterRouter && !l.AcceptEdges {
		return nil, command.Usagef("the listener %q is for interior routers, to which no policy applies", name)
	}
	caller.Local = caller.Local && !l.BehindProxy
	if usesMeshCA(cfg, l) {
		caller = withMeshRole(caller, cfg, cfg.Listeners[i:i+1])
	}
	return []policy.Caller{caller.At(l)}, nil
}

// withMeshRole sets Enrolled and MeshClient for a caller whose credentials belong to the mesh. Only the CA's site has a list
// of the clients with certificates. An unknown name is therefore assumed to be such a client, unless one of the listeners
// has another way to authenticate users.
func withMeshRole(caller policy.Caller, cfg *config.Config, listeners []config.Listener) policy.Caller {
	caller.MeshClient = slices.Contains(cfg.Mesh.UserNames(), caller.User)
	caller.Enrolled = caller.MeshClient
	if caller.MeshClient || caller.User == policy.Anonymous || cfg.MeshDir() == "" {
		return caller
	}
	members, _, _ := enroll.Dir(cfg.MeshDir()).List() // if the list is unreadable, the listeners' settings decide below
	if i := slices.IndexFunc(members, func(m enroll.Listing) bool { return m.Name == caller.User }); i >= 0 {
		caller.Enrolled = true
		caller.MeshClient = members[i].Role != enroll.Edge
		return caller
	}
	caller.MeshClient = !slices.ContainsFunc(listeners, func(l config.Listener) bool {
		return l.UsersFile()+l.SASLPlugin+l.OAuthProvider != "" || (l.SSLProfile != "" && !usesMeshCA(cfg, &l))
	})
	caller.Enrolled = caller.MeshClient
	return caller
}

func usesMeshCA(cfg *config.Config, l *config.Listener) bool {
	return slices.ContainsFunc(cfg.SSLProfiles, func(p config.SSLProfile) bool { return p.Name == l.SSLProfile && p.MeshDir != "" })
}
