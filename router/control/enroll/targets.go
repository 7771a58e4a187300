package enroll

import (
	"fmt"
	"slices"
	"strings"
)

// Limits on the sites that one router connects to.
var maxTargets = map[string]int{Interior: 8, Edge: 3}

// Targets returns the sites to connect to, which are the oldest sites that have an address. Of two sites that both have an
// address, the newer connects to the older.
func (m *Member) Targets() []Site { return m.targets("") }

func (m *Member) targets(without string) (sites []Site) {
	l, _ := m.current()
	cert := m.cert.Load()
	name, role := Identity(cert)
	for _, s := range l.sites {
		if s.State != joined || s.Address.Host == "" || s.Name == without {
			continue
		}
		if s.Name == name || len(sites) == maxTargets[role] || l.revokes(cert) {
			break
		}
		sites = append(sites, s)
	}
	return sites
}

// Obsolete says why a connector to a site at a host and port is of no more use, or returns "". It also returns the site
// as it is listed now. An address that the site has never announced, such as a reverse proxy's, stays in use.
func (m *Member) Obsolete(site, host, port string) (reason string, now Site) {
	l, _ := m.current()
	dialled := func(a Address) bool { return strings.EqualFold(a.Host, host) && a.Port == port }
	switch e := l.byName[site]; {
	case e == nil:
		return "", now
	case e.State == revoked:
		return fmt.Sprintf("site %q has been revoked", site), e.Site
	case e.Address.Host != "" && !dialled(e.Address) && slices.ContainsFunc(e.Former, dialled):
		return fmt.Sprintf("site %q has moved to %s", site, e.Address), e.Site
	default:
		return "", e.Site
	}
}
