package enroll

import "slices"

// Revoked reports whether the CRL in force excludes a site, which may be the member's own.
func (m *Member) Revoked(site string) bool {
	l, _ := m.current()
	cert := m.cert.Load()
	if own, _ := Identity(cert); site == own {
		return l.revokes(cert)
	}
	return slices.ContainsFunc(l.sites, func(s Site) bool { return s.Name == site && s.State == revoked })
}

// Joined returns the names of the sites that belong to the mesh, by the CRL in force.
func (m *Member) Joined() (names []string) {
	l, _ := m.current()
	for _, s := range l.sites {
		if s.State == joined {
			names = append(names, s.Name)
		}
	}
	return names
}

// HasEdges reports whether an edge router belongs to the mesh, by the CRL in force.
func (m *Member) HasEdges() bool {
	l, _ := m.current()
	return slices.ContainsFunc(l.sites, func(s Site) bool { return s.State == joined && s.Role == Edge })
}

// IsOnlyInterior reports whether no other interior router belongs to the mesh, by the CRL in force.
func (m *Member) IsOnlyInterior() bool {
	l, _ := m.current()
	return !slices.ContainsFunc(l.sites, func(s Site) bool { return s.State == joined && s.Role == Interior && s.Name != m.name() })
}
