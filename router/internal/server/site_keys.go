package server

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"

	"sluice/amqp/sasl"
	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/store"
	"sluice/router/control/tlsprofile"
)

// siteProfile returns a profile with a meshDir, or nil.
func (s *Server) siteProfile() *tlsprofile.Profile {
	for p := range s.members.Range {
		return p.(*tlsprofile.Profile)
	}
	return nil
}

// IsSite reports whether the router belongs to a "sluice mesh".
func (s *Server) IsSite() bool { return s.siteProfile() != nil }

// SignAsSite signs a statement with the site's key.
func (s *Server) SignAsSite(statement []byte) (certificate, signature []byte, err error) {
	if p := s.siteProfile(); p != nil {
		for _, own := range p.Client("", false).Certificates {
			if key, ok := own.PrivateKey.(crypto.Signer); ok {
				signature, err = crypto.SignMessage(key, rand.Reader, statement, crypto.SHA256)
				return own.Certificate[0], signature, err
			}
		}
	}
	return nil, nil, errors.New("the router has no site key")
}

// VerifySite checks that a site of this router's mesh has signed a statement, and is not revoked.
func (s *Server) VerifySite(statement, certificate, signature []byte) error {
	cert, err := x509.ParseCertificate(certificate)
	if err != nil || !enroll.IsSite(cert) || !s.issuedByMesh(cert) || cert.CheckSignature(x509.ECDSAWithSHA256, statement, signature) != nil {
		return errors.New("the client's router is not a site of this mesh")
	}
	if refusal := s.checkRevoked(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}); refusal != nil {
		return errors.New(refusal.Description)
	}
	return nil
}

// issuedByMesh reports whether the CA of a meshDir has signed a certificate. Like renewal, it ignores expiry.
func (s *Server) issuedByMesh(cert *x509.Certificate) bool {
	for p := range s.members.Range {
		if slices.ContainsFunc(p.(*tlsprofile.Profile).Inventory(), func(ca tlsprofile.Loaded) bool {
			return ca.Usage == "ca" && cert.CheckSignatureFrom(ca.Certificate) == nil
		}) {
			return true
		}
	}
	return false
}

// meshRole returns the role in the peer's certificate, if that is from the mesh's CA and the peer has no other credentials.
// The role and the profile of the connection do not matter.
func (s *Server) meshRole(c *connection) string {
	if c.TLS == nil || len(c.TLS.PeerCertificates) == 0 {
		return ""
	}
	byCertificate := slices.Contains([]string{"", sasl.MechanismAnonymous, sasl.MechanismExternal}, c.Handler.Mechanism)
	if c.In && !c.Role.BetweenRouters() && !byCertificate {
		return ""
	}
	cert := c.TLS.PeerCertificates[0]
	if _, role := enroll.Identity(cert); (enroll.IsSite(cert) || role == enroll.Client) && (c.Profile.Enrolled() || s.issuedByMesh(cert)) {
		return role
	}
	return ""
}

func (s *Server) isEdgeSite(c *connection) bool { return s.meshRole(c) == enroll.Edge }

// screenRequests makes the management requests of a client pass through ScreenRequest. A login counts only at a listener
// from the configuration files, because an anonymous administrator could create a listener that accepts any name.
func (s *Server) screenRequests(c *connection) {
	c.Handler.OnRequest = func(message []byte, complete, own bool) string {
		loggedIn := c.acceptedBy != nil && c.acceptedBy.fromFile && c.Handler.User != access.Anonymous
		refusal := s.ScreenRequest(message, complete, own, loggedIn)
		if refusal == "" && complete {
			s.RecordOrigin(message, own, c.Handler.User, c.Host)
		}
		return refusal
	}
}

// inFiles reports whether the transaction loads configuration files, and these describe the listener exactly as it is.
func inFiles(tx *store.Tx, l *config.Listener) bool {
	if tx.File == nil {
		return false
	}
	only := func(l config.Listener) *config.Config { return &config.Config{Listeners: []config.Listener{l}} }
	return tx.Startup || slices.ContainsFunc(tx.File.Listeners, func(written config.Listener) bool {
		return written.Key() == l.Key() && len(config.Changes(only(written), only(*l))) == 0
	})
}
