package enroll

import "sluice/router/internal/overlay"

func (m *Member) isCA() bool { return m.holdsCA }

// view returns the membership by the CRL in force.
func (m *Member) view() overlay.View {
	l, _ := m.current()
	v := overlay.View{CA: l.sites[0].Name}
	for _, s := range l.sites {
		switch s.State {
		case joined:
			v.Sites = append(v.Sites, overlay.Site{Name: s.Name, Edge: s.Role != Interior})
		case revoked:
			v.Revoked = append(v.Revoked, s.Name)
		}
	}
	return v
}

// acceptCRL takes another site's CRL, which may be older than the one in force.
func (m *Member) acceptCRL(_ overlay.Site, der []byte) error {
	l, err := parseCRL(der, m.ca)
	if err != nil {
		return err
	}
	m.recoverRevocations(l)
	if known, _ := m.current(); l.newerThan(known) {
		m.adopt(l)
		m.storeReceived()
	}
	return nil
}
