package enroll

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/router/control/internal/meshdir"
)

// The roles of sites are the modes of their routers.
const (
	Interior = "interior"
	Edge     = "edge"
)

// Client is the role of an application with a certificate of the mesh. A client is not a site.
const Client = "client"

func validRole(role string) bool { return role == Interior || role == Edge }

// validInvitee reports whether an invitation can have a role.
func validInvitee(role string) bool { return validRole(role) || role == Client }

// IsSite reports whether a certificate of the mesh is that of a router, rather than a client's or a client listener's.
func IsSite(c *x509.Certificate) bool {
	_, role := Identity(c)
	return validRole(role)
}

// oidClient identifies an empty, critical extension of a client's certificate. A verifier that does not know the extension
// must refuse the certificate (RFC 5280 §4.2). So all listeners but those for clients refuse it, even in versions of the
// router that predate client certificates.
var oidClient = slices.Concat(oidSites, asn1.ObjectIdentifier{100})

// asClient returns a copy of c in which oidClient counts as handled, so that a client's certificate can be verified.
func asClient(c *x509.Certificate) *x509.Certificate {
	accepted := *c
	accepted.UnhandledCriticalExtensions = slices.DeleteFunc(slices.Clone(c.UnhandledCriticalExtensions), oidClient.Equal)
	return &accepted
}

const (
	year        = 365 * 24 * time.Hour
	caLifetime  = 30 * year
	minLifetime = 10 * time.Second
	maxLifetime = 10 * year
	clockSkew   = meshdir.ClockSkew
)

// Identity returns the router ID and role that a certificate fixes: its CN and OU.
func Identity(c *x509.Certificate) (name, role string) {
	return c.Subject.CommonName, strings.Join(c.Subject.OrganizationalUnit, ",")
}

// premature reports whether c is not valid yet, as after a clock that was ahead has been corrected.
func premature(c *x509.Certificate) bool { return time.Now().Before(c.NotBefore) }

// The upper part of a serial number is random, and stays the same for a site. The lower renewalBits are zero in the first
// certificate, and hold the time of renewal in later ones. Connections outlive their certificates, and this way one CRL
// entry identifies every certificate that a site has ever had.
const renewalBits = 40

func firstSerial(serial *big.Int) *big.Int {
	n := new(big.Int).Rsh(serial, renewalBits)
	return n.Lsh(n, renewalBits)
}

func nextSerial(previous *x509.Certificate) *big.Int {
	if previous != nil {
		return new(big.Int).Add(firstSerial(previous.SerialNumber), big.NewInt(time.Now().Unix()))
	}
	var b [19]byte
	_, _ = rand.Read(b[:])
	return firstSerial(new(big.Int).SetBytes(b[:]))
}

const caNamePrefix = "sluice mesh CA "

// latestCAStart is the latest NotBefore of a CA certificate, so that a CA that was created while the clock was ahead is
// still valid.
var latestCAStart = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

func newCA(name string, key crypto.Signer) ([]byte, error) {
	c := &x509.Certificate{
		Subject:   pkix.Name{CommonName: caNamePrefix + rand.Text()[:8], Organization: []string{name}},
		NotBefore: slices.MinFunc([]time.Time{time.Now().Add(-clockSkew), latestCAStart}, time.Time.Compare), NotAfter: time.Now().Add(caLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	return x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
}

func siteTemplate(s Site, serial *big.Int, lifetime time.Duration) *x509.Certificate {
	c := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: s.Name, OrganizationalUnit: []string{s.Role}},
		NotBefore: time.Now().Add(-clockSkew), NotAfter: time.Now().Add(lifetime),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	switch s.Role {
	case Interior:
		c.ExtKeyUsage = append(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	case Client:
		c.ExtraExtensions = []pkix.Extension{{Id: oidClient, Critical: true, Value: asn1.NullBytes}}
	}
	return c
}

func verify(c, ca *x509.Certificate, usage x509.ExtKeyUsage) error {
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	_, err := c.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}})
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		if invalid.Cert.IsCA {
			return fmt.Errorf("the mesh's CA is not valid now (%s); check the clocks, or use \"sluice mesh rotate\" if the clock was wrong when it was made", invalid.Detail)
		}
		return fmt.Errorf("the certificate of %q is not valid now (%s); check the clocks, and that the router with the CA runs", invalid.Cert.Subject.CommonName, invalid.Detail)
	}
	return err
}

func certifies(c *x509.Certificate, key crypto.PublicKey) bool {
	own, ok := c.PublicKey.(*ecdsa.PublicKey)
	return ok && own.Equal(key)
}

// parseIssued checks that a certificate is the one that was requested.
func parseIssued(der []byte, ca *x509.Certificate, key crypto.Signer, name, role string) (*x509.Certificate, error) {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	if n, r := Identity(c); n != name || r != role || !certifies(c, key.Public()) {
		return nil, errors.New("the server sent a certificate for another site")
	}
	return c, verify(asClient(c), ca, x509.ExtKeyUsageClientAuth)
}

// newCSR returns a certificate request. It includes the site's address as a URI, and the client hosts that the site expects,
// so that a relay cannot change them.
func newCSR(key crypto.Signer, name string, at Address, clientHosts ...string) ([]byte, error) {
	csr := &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}, DNSNames: hostNames(clientHosts)}
	if at.Host != "" {
		csr.URIs = []*url.URL{{Scheme: "sluice", Opaque: at.String()}}
	}
	return x509.CreateCertificateRequest(rand.Reader, csr, key)
}

func parseCSR(der []byte) (csr *x509.CertificateRequest, at Address, err error) {
	if csr, err = x509.ParseCertificateRequest(der); err != nil {
		return nil, at, errMalformed
	}
	if key, ok := csr.PublicKey.(*ecdsa.PublicKey); !ok || key.Curve != elliptic.P256() || checkName(csr.Subject.CommonName) != nil || csr.CheckSignature() != nil {
		return nil, at, errMalformed
	}
	if len(csr.URIs) > 0 {
		if at, err = ParseAddress(csr.URIs[0].Opaque); err != nil {
			return nil, at, errMalformed
		}
	}
	return csr, at, nil
}
