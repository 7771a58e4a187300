package tlsprofile

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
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

// Authorities are the CAs and CRLs of a profile, as they apply to a peer that is connected already. The zero value refuses
// nobody.
type Authorities struct {
	trust    *trust
	verified bool // the peer's handshake has used these very CAs
}

// Authorities returns the CAs and CRLs in force, for a peer whose handshake began at this time with the profile old. It
// returns none for a profile with a meshDir, whose CAs and CRL package enroll applies.
func (p *Profile) Authorities(old *Profile, began time.Time) Authorities {
	if p == nil || p.Enrolled() {
		return Authorities{}
	}
	return Authorities{&p.current.Load().trust, !p.differs(old, began)}
}

// LoadAuthorities returns the Authorities that a profile would have. It does not need the profile's key.
func LoadAuthorities(spec Spec) (Authorities, error) {
	if spec.MeshDir != "" {
		return Authorities{}, nil
	}
	m, problems := load(Spec{CACertFile: spec.CACertFile, CRLFile: spec.CRLFile})
	if m == nil {
		return Authorities{}, joined(problems, "")
	}
	return Authorities{trust: &m.trust}, nil
}

// HasCAs reports whether the profile has a caCertFile.
func (a Authorities) HasCAs() bool { return a.trust != nil && len(a.trust.list) > 0 }

// CheckIssuer returns an error if a connected peer's certificate no longer leads to a trust anchor in caCertFile. It ignores
// validity periods, because expiry does not end a connection.
func (a Authorities) CheckIssuer(peer Chain, isServer bool) error {
	if a.trust == nil || a.verified || len(peer) == 0 {
		return nil
	}
	v := &a.trust.clients
	if isServer {
		v = &a.trust.servers
	}
	if v.leadsToAnchor(peer, a.trust.list) {
		return nil
	}
	return fmt.Errorf("the issuer of the certificate of %s is no longer trusted by caCertFile", peer[0].Subject)
}

// maxSignatureChecks limits the work that a peer's certificates can cause. crypto/x509 has the same limit.
const maxSignatureChecks = 100

// leadsToAnchor reports whether signatures lead from the peer's certificate to an anchor among cas, which are those of v.
func (v *verifier) leadsToAnchor(peer Chain, cas []*x509.Certificate) bool {
	candidates := slices.Concat(cas, peer[1:])
	reached, checks := Chain{peer[0]}, 0
	for i := 0; i < len(reached); i++ {
		c := reached[i]
		if v.levels[string(c.Raw)] == rejected {
			continue
		}
		if slices.ContainsFunc(cas, c.Equal) && !slices.ContainsFunc(v.intermediates, c.Equal) {
			return true
		}
		for _, ca := range candidates {
			if checks == maxSignatureChecks || !bytes.Equal(ca.RawSubject, c.RawIssuer) || slices.ContainsFunc(reached, ca.Equal) {
				continue
			}
			checks++
			if c.CheckSignatureFrom(ca) == nil {
				reached = append(reached, ca)
			}
		}
	}
	return false
}

// CheckRevoked returns an error if the certificate of a connected peer, or that of a CA above it, has been revoked. A CRL that is
// missing or has expired keeps new connections out, but is no reason to end an open one.
func (a Authorities) CheckRevoked(peer Chain, isServer bool) error {
	t := a.trust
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
