package server

import (
	"context"
	"crypto/tls"
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/logging"
	"sluice/router/control/store"
	"sluice/router/control/tlsprofile"
	"sluice/router/listen"
	"sluice/router/wire/qd"
)

// prepareMember creates the enroll.Member for a profile with meshDir. The returned function runs its certificate renewal,
// revocation and discovery of sites.
func (s *Server) prepareMember(tx *store.Tx, e *store.Entity[config.SSLProfile], p *tlsprofile.Profile) (run func(context.Context), err error) {
	m, err := enroll.NewMember(enroll.Dir(e.Value.MeshDir), enroll.MemberOptions{
		Profile: p, OnCRL: s.closeRevoked, OnOldAccess: s.review, Router: s.Configurable, OnRefusal: s.recordEnrolment,
		Log: s.logs.Logger(logging.Server), Throttle: s.logs.Throttle(logging.Server, "certificate request refused"),
		Dialer:    func(site enroll.Site) listen.Dialer { return s.dialerTo(site, p) },
		Discovers: func(without string) bool { return s.planConnectors(p.Name(), s.member(p), without).template != nil },
	})
	if err != nil {
		return nil, err
	}
	s.members.Store(p, m)
	tx.OnAbort(func() { s.members.Delete(p) })
	return func(ctx context.Context) {
		defer s.members.Delete(p)
		s.Tasks.Go(func(context.Context) { p.Watch(ctx) })
		s.Tasks.Go(func(context.Context) { s.discover(ctx, p.Name(), m) })
		m.Run(ctx)
	}, nil
}

// member returns the enroll.Member of a profile. It returns nil unless the profile has a meshDir and is in use.
func (s *Server) member(p *tlsprofile.Profile) *enroll.Member {
	v, _ := s.members.Load(p)
	m, _ := v.(*enroll.Member)
	return m
}

// serveSites adds enrollment and CRL exchange to a listener for routers, and enrollment to one with meshClients.
func (s *Server) serveSites(l *listener) {
	m := s.member(l.profile)
	switch {
	case m == nil || l.cfg.HTTP:
		return
	case l.cfg.Role.BetweenRouters():
		l.TLS = func() *tls.Config { return m.ServerTLS(l.cfg.ClientAuth()) }
	case l.cfg.MeshClients:
		l.TLS = func() *tls.Config { return m.ClientListenerTLS(l.cfg.ClientAuth()) }
	default:
		return
	}
	l.Serve = func(ctx context.Context, peer listen.Peer) {
		if !m.Serve(ctx, peer) {
			l.serve(ctx, peer)
		}
	}
}

// followSite runs the CRL exchange and certificate requests along a connector to another site, until ctx is done.
func (s *Server) followSite(ctx context.Context, c *connector) {
	m := s.member(c.profile)
	if m == nil || !c.cfg.Role.BetweenRouters() {
		return
	}
	route := &enroll.Route{
		Connected: func() bool { return c.Status().State == "SUCCESS" || c.behind.Load() > 0 },
		Unneeded:  func() bool { return c.Status().State == "UNNEEDED" || c.Unneeded() != "" },
		Report:    func(failure string) { c.crlFailure.Store(failure) },
		Dialer: func() (listen.Dialer, string) {
			at := c.Status().Places[0]
			return c.Dialer(at), at.Address
		},
	}
	s.Tasks.Go(func(context.Context) { m.Follow(ctx, route) })
}

// roleFor returns the role of an accepted connection.
func (l *listener) roleFor(state *tls.ConnectionState) config.Role {
	if l.cfg.AcceptEdges && l.profile.Enrolled() && state != nil && len(state.PeerCertificates) > 0 {
		if _, role := enroll.Identity(state.PeerCertificates[0]); role == enroll.Edge {
			return config.RoleEdge
		}
	}
	return l.cfg.Role
}

// isSite reports whether the peer is a router whose certificate fixes its ID and role.
func (c *connection) isSite() bool { return c.Profile.Enrolled() && c.Role.BetweenRouters() }

// verifiesID reports whether the peer cannot choose its container-id freely.
func (c *connection) verifiesID() bool { return len(c.peerIDs) > 0 || c.isSite() }

// checkSite refuses revoked sites in any role, and compares a router's open with its certificate.
func (s *Server) checkSite(c *connection, open *frames.Open) *amqp.Error {
	if refusal := s.checkRevoked(c.TLS); refusal != nil || !c.isSite() {
		return refusal
	}
	m := s.member(c.Profile)
	if m == nil { // the profile was replaced during the handshake
		return errOutdated
	}
	claimed := enroll.Interior
	granted := enroll.Interior
	if qd.Instance(open) != 0 {
		claimed = enroll.Edge
	}
	if c.In && c.Role == config.RoleEdge {
		granted = enroll.Edge
	}
	const denied = amqp.CondUnauthorizedAccess
	switch name, role, err := m.Peer(c.TLS); {
	case err != nil:
		return amqp.Errorf(denied, "%v", err)
	case open.ContainerID != name:
		return amqp.Errorf(denied, "the certificate is for router %q, but the router's id is %.128q; set id: %[1]s", name, open.ContainerID)
	case role != claimed:
		return amqp.Errorf(denied, "the certificate of %q is for an %s router, but is used by an %s router; set mode: %[2]s, or invite the site again", name, role, claimed)
	case role != granted:
		return amqp.Errorf(denied, "%q is an %s router, but the listener has role: %s; use a listener with role: inter-router and acceptEdges: yes", name, role, c.Role)
	}
	return nil
}

// checkRevoked checks the peer's certificate against the CRLs of all meshes that the router belongs to, whichever profile
// the connection was made with. A new CRL takes effect here before the TLS handshake knows of it.
func (s *Server) checkRevoked(state *tls.ConnectionState) *amqp.Error {
	if state == nil || len(state.PeerCertificates) == 0 {
		return nil
	}
	for _, m := range s.members.Range {
		if _, _, err := m.(*enroll.Member).Peer(state); err != nil {
			return amqp.Errorf(amqp.CondUnauthorizedAccess, "%v", err)
		}
	}
	return nil
}

// closeRevoked ends the connections of revoked sites.
func (s *Server) closeRevoked() {
	for _, c := range s.state.All() {
		if refusal := s.checkRevoked(c.TLS); refusal != nil {
			s.state.Expel(c, refusal)
		}
	}
}

// revoked reports whether a mesh that this router belongs to has revoked a site.
func (s *Server) revoked(site string) bool {
	return slices.ContainsFunc(s.allMembers(), func(m *enroll.Member) bool { return m.Revoked(site) })
}

func (s *Server) allMembers() (list []*enroll.Member) {
	for _, m := range s.members.Range {
		list = append(list, m.(*enroll.Member))
	}
	return list
}

// sites returns the names of the sites that have joined a mesh that this router belongs to.
func (s *Server) sites() (names []string) {
	for _, m := range s.allMembers() {
		names = append(names, m.Joined()...)
	}
	return names
}

// MayHaveNeighbours reports whether a listener or connector could lead to another interior router.
func (s *Server) MayHaveNeighbours() bool {
	leadsToOne := func(role config.Role, p *tlsprofile.Profile) bool {
		m := s.member(p)
		return role == config.RoleInterRouter && (m == nil || !m.IsOnlyInterior())
	}
	for _, e := range s.Store.Listeners.All() {
		if l := e.Live.(*listener); leadsToOne(l.cfg.Role, l.profile) {
			return true
		}
	}
	for _, e := range s.Store.Connectors.All() {
		if c := e.Live.(*connector); leadsToOne(c.cfg.Role, c.profile) {
			return true
		}
	}
	return false
}

// MayHaveEdges reports whether an edge router could connect to this router.
func (s *Server) MayHaveEdges() bool {
	return slices.ContainsFunc(s.Store.Listeners.All(), func(e *store.Entity[config.Listener]) bool {
		l := e.Live.(*listener)
		m := s.member(l.profile)
		return l.cfg.Role == config.RoleEdge && (m == nil || m.HasEdges())
	})
}
