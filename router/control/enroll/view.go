package enroll

import "sluice/router/control/enroll/internal/overlay"

func (m *Member) isCA() bool { return m.lead().holder == m.name() && m.dir.Has(registryFile) }

// view returns the membership by the CRL in force.
func (m *Member) view() overlay.View {
	l, _ := m.current()
	v := overlay.View{CA: m.lead().holder}
	for _, s := range l.sites {
		switch s.State {
		case joined:
			v.Sites = append(v.Sites, overlay.Site{Name: s.Name, Edge: s.Role != Interior, Secrets: l.granted(s.Name).Users})
		case revoked:
			v.Revoked = append(v.Revoked, s.Name)
		}
	}
	return v
}

// acceptCRL takes another site's CRL, which may be older than the one in force.
func (m *Member) acceptCRL(_ overlay.Site, der []byte) error {
	known, _ := m.current()
	l, err := parseCRL(der, known.ca)
	if err != nil {
		return err
	}
	moved := l.term > known.term && l.holder != m.name()
	if m.isCA() && !moved && l.ca.Equal(known.ca) && !known.replaces(l) {
		err = m.recoverFrom(l)
	}
	m.adopt(l)
	if m.settled.Load() != m.lead() {
		m.storeReceived()
	}
	return err
}

// handleCA registers the requests that concern the CA.
func (m *Member) handleCA() {
	m.node.Handle(kindSurvey, overlay.Handler{From: overlay.FromInterior, Serve: m.serveSurvey})
	m.node.Handle(kindOffer, overlay.Handler{From: overlay.FromCA, Serve: m.serveOffer})
	m.node.Handle(kindStage, overlay.Handler{From: overlay.FromCA, Serve: m.serveStage})
	m.node.Handle(kindAbandon, overlay.Handler{From: overlay.FromInterior, Serve: m.serveAbandon})
	m.node.Handle(kindMerge, overlay.Handler{From: overlay.FromAny, Serve: m.serveMerge})
	m.node.Handle(kindUnlisted, overlay.Handler{From: overlay.FromAny, Serve: m.serveUnlisted})
}
