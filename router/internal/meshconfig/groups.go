package meshconfig

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
	"sluice/router/control/policy"
)

// groupEffects lists the groups that are added, changed or removed, if e is the change of a vhost. It returns nil for any
// other effect.
func groupEffects(e entities.Effect, running, next *config.Config) (effects []enroll.Effect) {
	if e.Sign != "~" || !strings.HasPrefix(e.What, "vhost ") {
		return nil
	}
	is := func(v config.Vhost) bool { return e.What == "vhost "+v.Hostname }
	old := slices.IndexFunc(running.Vhosts, is)
	now := slices.IndexFunc(next.Vhosts, is)
	if old < 0 || now < 0 {
		return nil
	}
	for _, c := range config.GroupChanges(&running.Vhosts[old], &next.Vhosts[now]) {
		line := enroll.Effect{Sign: "-", What: "group " + c.Name + " of " + e.What}
		if c.Added {
			line.Sign = "+"
		} else if c.Attributes != nil {
			line.Sign, line.Text = "~", "changes "+strings.Join(c.Attributes, ", ")
		}
		effects = append(effects, line)
	}
	return effects
}

// userWarnings warns of users and clients of the mesh that are in no group of the policy. If the router has no logins of its
// own, it also warns of names in a group that the mesh does not know. It returns nil unless the policy is enabled and a
// listener has meshClients.
func userWarnings(dir enroll.Dir, c *config.Config) (warnings []string) {
	members, _, err := dir.List()
	if err != nil || !c.Policy.Enabled || !slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.MeshClients }) {
		return nil
	}
	kinds := map[string]string{policy.Anonymous: "", config.AnyUser: ""} // names of kind "" need no group
	for _, m := range members {
		kinds[m.Name] = ""
		if m.Role == enroll.Client && m.State == "joined" {
			kinds[m.Name] = "client"
		}
	}
	for _, name := range c.Mesh.UserNames() {
		kinds[name] = "user"
	}
	listed, onlyMesh := map[string]bool{}, !hasOwnLogins(c)
	for _, v := range c.Vhosts {
		for i := range v.Groups {
			g := &v.Groups[i]
			if v.AllowUnknownUser && g.Name == config.DefaultGroup {
				listed[config.AnyUser] = true
			}
			for _, name := range g.Users {
				listed[name] = true
				if _, exists := kinds[name]; !exists && onlyMesh {
					warnings = append(warnings, fmt.Sprintf("group %q of vhost %q lists %q, but the mesh has no such user, client or site; check the spelling", g.Name, v.Hostname, name))
				}
			}
		}
	}
	for name, kind := range kinds {
		if kind != "" && !listed[name] && !listed[config.AnyUser] {
			warnings = append(warnings, fmt.Sprintf("%s %q is in no group, and so cannot connect; add it to the users of one", kind, name))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// hasOwnLogins reports whether the router may know users that the mesh does not.
func hasOwnLogins(c *config.Config) bool {
	return len(c.AuthServices)+len(c.Providers) > 0 || slices.ContainsFunc(c.Listeners, func(l config.Listener) bool {
		return l.UsersFile() != "" || slices.ContainsFunc(c.SSLProfiles, func(p config.SSLProfile) bool { return p.Name == l.SSLProfile && p.MeshDir == "" })
	})
}
