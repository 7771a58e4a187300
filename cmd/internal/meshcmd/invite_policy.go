package meshcmd

import (
	"fmt"
	"slices"

	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/policy"
)

// policyObjection returns a warning if the policy at the CA's site would refuse the invited edge site or client, would
// confine the site to a tenant, or has invalid rules. Otherwise it returns "". It ignores remoteHosts, because the IP
// address of the new member is not known. No policy applies to interior sites.
func policyObjection(dir enroll.Dir, i enroll.Invitation, via string) string {
	if i.Role == enroll.Interior {
		return ""
	}
	cfg, _ := config.Load([]string{dir.Path(enroll.ConfigFile)}, config.Options{})
	if cfg == nil { // the file may be elsewhere, or need the router's environment
		site := config.Config{SSLProfiles: make([]config.SSLProfile, 1)}
		site.SSLProfiles[0].MeshDir = string(dir)
		cfg, _ = site.WithStoredMesh()
	}
	if cfg == nil || !cfg.Policy.Enabled {
		return ""
	}
	rules, err := policy.NewRules(cfg.Policy, cfg.Vhosts)
	if err != nil {
		return "the policy cannot be checked: " + err.Error()
	}
	if i.Role == enroll.Edge {
		return edgeObjection(rules, cfg.Listeners, policy.Caller{Vhost: via, User: i.Name, Enrolled: true})
	}
	hasGroup := func(v config.Vhost) bool {
		return rules.Decide(policy.Caller{Vhost: v.Hostname, User: i.Name}).Group != ""
	}
	if slices.ContainsFunc(cfg.Vhosts, hasGroup) {
		return ""
	}
	return fmt.Sprintf("the policy would refuse the client %s, because it is in no group; add it to the users of one", i.Name)
}

func edgeObjection(rules *policy.Rules, listeners []config.Listener, site policy.Caller) string {
	if i := slices.IndexFunc(listeners, func(l config.Listener) bool { return l.AcceptEdges }); i >= 0 {
		site = site.At(&listeners[i])
	}
	d := rules.Decide(site)
	if d.Group != "" && rules.IsTenant(site.Vhost) {
		return fmt.Sprintf("the policy would confine the site %s and all its clients to the tenant %q; give it a group in a vhost that is no tenant", site.User, d.Vhost)
	}
	why := d.Refused
	if d.Group != "" {
		v := access.Principal{User: site.User, Rights: d.Rights(&site)}.Decide(access.ClaimEdge, site.User)
		if v.Err == nil {
			return ""
		}
		why = v.Rule + " is not meant for edge routers"
	}
	return fmt.Sprintf(`the policy would refuse the site %s, because %s; add it to the group for edge routers, which "sluice guide access" shows`, site.User, why)
}
