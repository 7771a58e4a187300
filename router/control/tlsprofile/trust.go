package tlsprofile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// trust decides on peer certificates. The zero value trusts the system's CAs.
//
// A certificate whose issuer is also in caCertFile is an intermediate, not a trust anchor. Otherwise
// a chain could end there, and escape its issuer's CRL, expiry and constraints.
type trust struct {
	all           *x509.CertPool      // caCertFile
	list          []*x509.Certificate // the same, in order
	anchors       *x509.CertPool
	intermediates []*x509.Certificate
	revocation    *revocation // nil without crlFile
}

func newTrust(certs []*x509.Certificate) trust {
	t := trust{list: certs, all: x509.NewCertPool(), anchors: x509.NewCertPool()}
	bySubject := make(map[string][]*x509.Certificate)
	for _, c := range certs {
		bySubject[string(c.RawSubject)] = append(bySubject[string(c.RawSubject)], c)
	}
	for _, c := range certs {
		t.all.AddCert(c)
		if !selfIssued(c) && slices.ContainsFunc(bySubject[string(c.RawIssuer)], func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil }) {
			t.intermediates = append(t.intermediates, c)
		} else {
			t.anchors.AddCert(c)
		}
	}
	return t
}

// selfIssued reports whether c names itself as its issuer, and not an earlier key of the same CA.
func selfIssued(c *x509.Certificate) bool {
	return bytes.Equal(c.RawSubject, c.RawIssuer) && (len(c.AuthorityKeyId) == 0 || bytes.Equal(c.AuthorityKeyId, c.SubjectKeyId))
}

var errNoCertificate = errors.New("the server sent no certificate")

// verify checks the peer's certificate for client or server authentication. It also runs for resumed sessions.
func (t *trust) verify(state tls.ConnectionState, usage x509.ExtKeyUsage) (err error) {
	if len(state.PeerCertificates) == 0 {
		return errNoCertificate
	}
	leaf, chains := state.PeerCertificates[0], state.VerifiedChains
	if len(chains) == 0 || len(t.intermediates) > 0 {
		opts := x509.VerifyOptions{Roots: t.anchors, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
		for _, c := range slices.Concat(t.intermediates, state.PeerCertificates[1:]) {
			opts.Intermediates.AddCert(c)
		}
		if chains, err = leaf.Verify(opts); err != nil {
			return err
		}
	}
	allowed := x509.KeyUsageDigitalSignature | x509.KeyUsageKeyAgreement
	if usage == x509.ExtKeyUsageServerAuth {
		allowed |= x509.KeyUsageKeyEncipherment
	}
	if pinned := len(chains[0]) == 1; !pinned && leaf.KeyUsage != 0 && leaf.KeyUsage&allowed == 0 {
		return fmt.Errorf("the certificate of %s is not for TLS; reissue it with the key usage digitalSignature", leaf.Subject)
	}
	for _, chain := range chains {
		if err = t.revocation.check(chain, time.Now()); err == nil {
			break
		}
	}
	return err
}
