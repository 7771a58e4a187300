package tlsprofile

import (
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A purpose is what a peer's certificate is verified for.
type purpose struct {
	oid  asn1.ObjectIdentifier
	name string // as in "openssl x509 -addtrust"
}

var (
	purposes = map[x509.ExtKeyUsage]purpose{
		x509.ExtKeyUsageServerAuth: {asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1}, "serverAuth"},
		x509.ExtKeyUsageClientAuth: {asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 2}, "clientAuth"},
	}
	anyPurpose = asn1.ObjectIdentifier{2, 5, 29, 37, 0}
)

// A trustLevel is the trust that a certificate's settings give it for one purpose. If the file has two copies of a
// certificate, the higher level counts.
type trustLevel uint8

const (
	neutral  trustLevel = iota
	trusted             // an anchor, whatever its issuer and its extended key usage
	rejected            // no chain may contain it
)

// trustSettings follow the certificate in OpenSSL's TRUSTED CERTIFICATE.
type trustSettings struct {
	Trust  []asn1.ObjectIdentifier `asn1:"optional"`
	Reject []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	Alias  string                  `asn1:"optional,utf8"`
	KeyID  []byte                  `asn1:"optional"`
	Other  []asn1.RawValue         `asn1:"optional,tag:1"`

	Unknown asn1.RawValue `asn1:"optional"` // catches a further element, which package asn1 would skip
}

// level follows OpenSSL: a rejection comes first, and a list of trusted purposes rejects all others.
func (s *trustSettings) level(p purpose) trustLevel {
	covers := func(oid asn1.ObjectIdentifier) bool { return oid.Equal(p.oid) || oid.Equal(anyPurpose) }
	switch {
	case slices.ContainsFunc(s.Reject, covers):
		return rejected
	case slices.ContainsFunc(s.Trust, covers):
		return trusted
	case s.Trust != nil:
		return rejected
	}
	return neutral
}

// trustLevels has the levels by purpose and by DER certificate.
type trustLevels map[x509.ExtKeyUsage]map[string]trustLevel

var errTrustSettings = errors.New("its trust settings are damaged; write them again with \"openssl x509 -trustout\"")

// add records the encoded settings of c, if there are any. Damaged settings reject it for every purpose.
func (l *trustLevels) add(c *x509.Certificate, der []byte) (err error) {
	if len(der) == 0 {
		return nil
	}
	var s trustSettings
	if rest, bad := asn1.Unmarshal(der, &s); bad != nil || len(rest) > 0 || s.Unknown.FullBytes != nil {
		s = trustSettings{Reject: []asn1.ObjectIdentifier{anyPurpose}}
		err = errTrustSettings
	}
	if *l == nil {
		*l = trustLevels{x509.ExtKeyUsageServerAuth: {}, x509.ExtKeyUsageClientAuth: {}}
	}
	for usage, levels := range *l {
		levels[string(c.Raw)] = max(levels[string(c.Raw)], s.level(purposes[usage]))
	}
	return err
}

// A verifier has the certificates of caCertFile as they count for one purpose.
type verifier struct {
	usage         x509.ExtKeyUsage
	levels        map[string]trustLevel
	all, anchors  *x509.CertPool
	intermediates []*x509.Certificate
}

// newVerifier divides certs into anchors and intermediates. The map issued marks the certificates whose issuer is also in
// certs.
func newVerifier(usage x509.ExtKeyUsage, certs []*x509.Certificate, issued map[*x509.Certificate]bool, levels map[string]trustLevel, used usedKeys) verifier {
	v := verifier{usage: usage, levels: levels, all: x509.NewCertPool(), anchors: x509.NewCertPool()}
	for _, c := range certs {
		anchor := !issued[c]
		if levels[string(c.Raw)] == trusted {
			c = new(*c)
			anchor = true
			c.ExtKeyUsage = nil
			c.UnknownExtKeyUsage = nil
		}
		if usage == x509.ExtKeyUsageClientAuth && time.Now().After(noticeTime(c.NotBefore, c.NotAfter)) {
			used.addProbe(v.all, c) // not for every CA, since it costs a second signature check
		}
		v.all.AddCert(c)
		if anchor {
			v.anchors.AddCert(c)
		} else {
			v.intermediates = append(v.intermediates, c)
		}
	}
	return v
}

// chains returns the chains that lead from c to an anchor. The argument sent has the other certificates that the peer has
// sent.
func (v *verifier) chains(c *x509.Certificate, sent []*x509.Certificate) ([][]*x509.Certificate, error) {
	opts := x509.VerifyOptions{Roots: v.anchors, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{v.usage}}
	for _, c := range slices.Concat(v.intermediates, sent) {
		opts.Intermediates.AddCert(c)
	}
	return c.Verify(opts)
}

// permits returns an error if a certificate of the chain is rejected.
func (v *verifier) permits(chain []*x509.Certificate) error {
	for _, c := range chain {
		if v.levels[string(c.Raw)] == rejected {
			return fmt.Errorf("the trust settings of %s in the CA file do not allow %s; if they should, change them with \"openssl x509 -clrreject -addtrust %[2]s -trustout\"",
				c.Subject, purposes[v.usage].name)
		}
	}
	return nil
}

// roots returns a pool of certs that enforces the trust settings by itself, for callers that verify without a Profile.
func (v *verifier) roots(certs []*x509.Certificate) *x509.CertPool {
	if v.levels == nil {
		return v.all
	}
	pool := x509.NewCertPool()
	for _, c := range certs {
		chains := [][]*x509.Certificate{{c}}
		if slices.Contains(v.intermediates, c) {
			chains, _ = v.chains(c, nil)
		}
		if slices.ContainsFunc(chains, func(chain []*x509.Certificate) bool { return v.permits(chain) == nil }) {
			pool.AddCertWithConstraint(c, v.permits)
		}
	}
	return pool
}
