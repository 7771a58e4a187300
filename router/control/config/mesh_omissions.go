package config

import (
	"errors"
	"fmt"
	"slices"
)

// CheckOmissions returns an error if replacing current by m would widen access because m leaves out a policy setting, a
// vhost, a vhost's attribute tenant, or an unavailable address. It does not judge the settings that m states explicitly,
// such as the groups of a vhost.
//
// These omissions are refused, even with --yes or --dry-run:
//
//   - Leaving out enableVhostPolicy while it is on would turn authorization off. To do that on purpose, set it to false.
//   - Leaving out a vhost, one of its aliases, defaultVhost or enableVhostNamePatterns would give clients another vhost's
//     rights, if a default vhost or name patterns remain. To do that on purpose, state the attribute. A vhost can be removed
//     with --force, or kept without groups so that it refuses its clients.
//   - Leaving out tenant would let the vhost's clients reach other tenants. To do that on purpose, set it to false.
//   - Leaving out an address with the distribution unavailable would open the address. To do that on purpose, give it
//     another distribution.
//
// Only the two shared versions are compared, so a policy or a default vhost in a site's own file is not covered.
func (m *Mesh) CheckOmissions(current *Mesh) error {
	before, problems := new(Config).WithMesh(current)
	if before == nil {
		return fmt.Errorf("the current version cannot be compared with the new one (%w). Compare them yourself", problems.Err())
	}
	after, problems := new(Config).WithMesh(m)
	if after == nil {
		return problems.Err()
	}
	if before.Policy.Enabled {
		if err := checkPolicyOmissions(before, after); err != nil {
			return err
		}
	}
	if err := m.checkTenantOmissions(before); err != nil {
		return err
	}
	for _, old := range before.Addresses {
		if old.Distribution != Unavailable {
			continue
		}
		stated := func(a Address) bool { return a.Match.String() == old.Match.String() && m.statesDistribution(a) }
		if !slices.ContainsFunc(after.Addresses, stated) {
			return fmt.Errorf("the new version omits the unavailable address %q, which would open it to clients. Keep its section, with a distribution", old.Match)
		}
	}
	return nil
}

func (m *Mesh) checkTenantOmissions(before *Config) error {
	tenants := map[string]bool{}
	for i := range before.Vhosts {
		tenants[Hostname(before.Vhosts[i].Hostname)] = before.Vhosts[i].Tenant
	}
	for _, s := range m.content.Sections {
		if name := s.get("hostname"); s.Name == "vhost" && tenants[Hostname(name)] && s.Values["tenant"] == nil {
			return fmt.Errorf("the new version omits tenant in vhost %s, which would let its clients reach other tenants. "+
				"Keep it, or apply tenant: false", quoted(name))
		}
	}
	return nil
}

func (m *Mesh) statesDistribution(a Address) bool {
	return slices.ContainsFunc(m.content.Sections, func(s meshSection) bool {
		same := s.get("prefix") == a.Prefix && s.get("pattern") == a.Pattern
		return s.Name == "address" && same && s.Values["distribution"] != nil
	})
}

func checkPolicyOmissions(before, after *Config) error {
	omits := func(attribute string) bool {
		return !slices.ContainsFunc(after.Mesh.content.Sections, func(s meshSection) bool {
			return s.Name == "policy" && s.Values[attribute] != nil
		})
	}
	if omits("enableVhostPolicy") {
		return errors.New("the new version omits enableVhostPolicy, which would turn authorization off at every site. " +
			`It replaces the whole configuration, so start from "sluice mesh show". To turn authorization off, apply enableVhostPolicy: false`)
	}
	names := map[string]bool{}
	for _, v := range after.Vhosts {
		for _, name := range v.names() {
			names[name] = true
		}
	}
	hasFallback := after.Policy.HostPatterns || names[Hostname(after.Policy.DefaultVhost)]
	if !after.Policy.Enabled || !hasFallback {
		return nil
	}
	const moved = "the new version omits %s, which would give clients the rights of another vhost. %s"
	if before.Policy.HostPatterns && omits("enableVhostNamePatterns") {
		return fmt.Errorf(moved, "enableVhostNamePatterns", "Set it")
	}
	if before.Policy.DefaultVhost != after.Policy.DefaultVhost && omits("defaultVhost") {
		return fmt.Errorf(moved, "defaultVhost", "Set it")
	}
	for _, v := range before.Vhosts {
		if !names[Hostname(v.Hostname)] {
			return fmt.Errorf(moved, "vhost "+quoted(v.Hostname), "Keep the vhost; to refuse its clients, give it no groups")
		}
		for _, name := range v.names() {
			if !names[name] {
				return fmt.Errorf(moved, "the alias "+quoted(name), "Keep it")
			}
		}
	}
	return nil
}
