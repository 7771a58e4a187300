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
// a chain could end there, and escape its issuer's CRL, expiry and constraints. Only its own trust
// settings can make it an anchor.
type trust struct {
	list             []*x509.Certificate // caCertFile
	all              *x509.CertPool      // the same, as roots for servers
	servers, clients verifier
	revocation       *revocation // nil without crlFile
	used             usedKeys
}

func newTrust(certs []*x509.Certificate, levels trustLevels) trust {
	bySubject := make(map[string][]*x509.Certificate)
	for _, c := range certs {
		bySubject[string(c.RawSubject)] = append(bySubject[string(c.RawSubject)], c)
	}
	issued := make(map[*x509.Certificate]bool)
	for _, c := range certs {
		issued[c] = !selfIssued(c) && slices.ContainsFunc(bySubject[string(c.RawIssuer)], func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
	}
	used := newUsedKeys(certs)
	t := trust{
		list:    certs,
		used:    used,
		servers: newVerifier(x509.ExtKeyUsageServerAuth, certs, issued, levels[x509.ExtKeyUsageServerAuth], used),
		clients: newVerifier(x509.ExtKeyUsageClientAuth, certs, issued, levels[x509.ExtKeyUsageClientAuth], used),
	}
	t.all = t.servers.roots(certs)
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
	leaf := state.PeerCertificates[0]
	chains := state.VerifiedChains
	v := t.servers
	if usage == x509.ExtKeyUsageClientAuth {
		v = t.clients
	}
	v.usage = usage
	if len(chains) == 0 || len(v.intermediates) > 0 {
		if chains, err = v.chains(leaf, state.PeerCertificates[1:]); err != nil {
			if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
				t.used.mark([]*x509.Certificate{invalid.Cert})
			}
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
		if err = v.permits(chain); err != nil {
			continue
		}
		t.used.mark(chain)
		if err = t.revocation.check(chain, time.Now()); err == nil {
			break
		}
	}
	return err
}
