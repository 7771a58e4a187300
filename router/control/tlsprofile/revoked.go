package tlsprofile

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"slices"
	"time"
)

// A Chain is the certificates that a peer has presented, its own first. In JSON it is a list of their DER encodings.
type Chain []*x509.Certificate

// MarshalJSON implements json.Marshaler.
func (c Chain) MarshalJSON() ([]byte, error) {
	encoded := make([][]byte, len(c))
	for i, cert := range c {
		encoded[i] = cert.Raw
	}
	return json.Marshal(encoded)
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *Chain) UnmarshalJSON(data []byte) error {
	var encoded [][]byte
	err := json.Unmarshal(data, &encoded)
	if err == nil {
		*c, err = x509.ParseCertificates(slices.Concat(encoded...))
	}
	return err
}

// Revocations are the CRLs of a profile's crlFile, with the CAs that may have signed them. The zero value revokes nothing.
type Revocations struct{ trust *trust }

// Revocations returns the CRLs in force. It returns none for a profile with a meshDir, whose CRL package enroll applies.
func (p *Profile) Revocations() Revocations {
	if p == nil || p.Enrolled() {
		return Revocations{}
	}
	return Revocations{&p.current.Load().trust}
}

// LoadRevocations returns the Revocations that a profile would have. It does not need the profile's key.
func LoadRevocations(spec Spec) (Revocations, error) {
	if spec.CRLFile == "" || spec.MeshDir != "" {
		return Revocations{}, nil
	}
	m, problems := load(Spec{CACertFile: spec.CACertFile, CRLFile: spec.CRLFile})
	if m == nil {
		return Revocations{}, joined(problems, "")
	}
	return Revocations{&m.trust}, nil
}

// Check returns an error if the certificate of a connected peer, or that of a CA above it, has been revoked. A CRL that is
// missing or has expired keeps new connections out, but is no reason to end an open one.
func (r Revocations) Check(peer Chain, isServer bool) error {
	t := r.trust
	if t == nil || t.revocation == nil || len(peer) == 0 {
		return nil
	}
	// Building chains verifies signatures, which is too slow to do for every connection.
	hasSerial := func(c *x509.Certificate) bool { return checkListed(t.revocation.lists, c) != nil }
	if !slices.ContainsFunc(peer, hasSerial) && !slices.ContainsFunc(t.list, hasSerial) {
		return nil
	}
	v := t.clients
	v.usage = x509.ExtKeyUsageClientAuth
	if isServer {
		v = t.servers
		v.usage = x509.ExtKeyUsageServerAuth
	}
	chains, err := v.chains(peer[0], peer[1:])
	if err != nil { // the certificate has expired since the handshake, or its CA has been removed
		return t.revocation.checkUnverified(peer)
	}
	for _, chain := range chains {
		if err = t.revocation.check(chain, time.Now()); !errors.Is(err, errRevoked) {
			return nil
		}
	}
	return err
}

// checkUnverified looks certificates up in the latest CRLs that name their issuers, without verifying a signature.
func (r *revocation) checkUnverified(certificates Chain) error {
	for _, c := range certificates {
		named := slices.DeleteFunc(r.namedFor(c.Issuer), func(l *crl) bool { return l.otherKey(c.AuthorityKeyId) })
		if err := checkListed(latest(named, time.Now()), c); err != nil {
			return err
		}
	}
	return nil
}
