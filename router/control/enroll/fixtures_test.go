package enroll

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"math/big"
	"strings"
	"testing"
	"time"
)

// The table tests share these keys and CAs, which exist only in memory.
var (
	siteKey, otherKey        = newTestKey(), newTestKey()
	oldCA, currentCA, nextCA = newTestCA(), newTestCA(), newTestCA()
)

// The first serial numbers of two sites.
const (
	serialA = "a0000000000"
	serialB = "b0000000000"
)

// farFuture is later than the issue of any certificate in the tests.
const farFuture stamp = 1 << 50

func newTestKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

type testCA struct {
	cert *x509.Certificate
	key  crypto.Signer
}

func newTestCA() testCA {
	key := newTestKey()
	return testCA{must(x509.ParseCertificate(must(newCA("paris", key)))), key}
}

// issue returns a certificate with serialA that is valid for an hour from now, unless the edits change that.
func (ca testCA) issue(name, role string, key crypto.Signer, edits ...func(*x509.Certificate)) *x509.Certificate {
	serial, _ := parseSerial(serialA)
	template := siteTemplate(Site{Name: name, Role: role}, serial, time.Hour)
	for _, edit := range edits {
		edit(template)
	}
	return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, ca.cert, key.Public(), ca.key))))
}

// issuedIn moves the issue of a certificate into the future or, if d is negative, into the past. It keeps the lifetime.
func issuedIn(d time.Duration) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = c.NotBefore.Add(d), c.NotAfter.Add(d) }
}

func forServers(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }

// signCRL returns a CRL with one extension.
func (ca testCA) signCRL(number *big.Int, e pkix.Extension) []byte {
	return must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: number, ExtraExtensions: []pkix.Extension{e}}, ca.cert, ca.key))
}

// listOf returns a CRL from currentCA with the entries, after that of the holder "paris", which has no address.
func listOf(entries ...entry) *crl {
	r := roster{Holder: "paris", Entries: append([]entry{{Site: Site{Name: "paris", Role: Interior, State: joined}}}, entries...)}
	return must(parseCRL(currentCA.signCRL(big.NewInt(1), newExtension(oidRoster, must(json.Marshal(r)))), currentCA.cert))
}

// revoking adds serial numbers to the revocations of l.
func revoking(l *crl, serials ...string) *crl {
	for _, s := range serials {
		l.serials[s] = true
	}
	return l
}

// rotating makes l a CRL from the overlap of currentCA and nextCA.
func rotating(l *crl) *crl {
	l.next = nextCA.cert
	return l
}

// rotated makes l a CRL from after the retirement of oldCA.
func rotated(l *crl) *crl {
	l.retired = []*x509.Certificate{oldCA.cert}
	return l
}

func asLegacy(l *crl) *crl {
	l.legacy = true
	return l
}

// romeEntry returns the entry of the interior site "rome", which has siteKey if its serial number is known.
func romeEntry(state State, serial string, since stamp) entry {
	e := entry{Site: Site{Name: "rome", Role: Interior, State: state}, Serial: serial, Since: since}
	if serial != "" {
		e.Key = keyDigest(siteKey.Public())
	}
	return e
}

// romeRecord returns the record of the interior site "rome", which has a certificate for siteKey if it has a serial number.
func romeRecord(state State, serial string) *record {
	r := &record{Site: Site{Name: "rome", Role: Interior, State: state}}
	if serial != "" {
		r.Serials = []string{serial}
		r.Certificate = currentCA.issue("rome", Interior, siteKey, func(c *x509.Certificate) { c.SerialNumber, _ = parseSerial(serial) }).Raw
	}
	return r
}

// authorityOf returns an authority without a directory.
func authorityOf(l *crl, records ...*record) *authority {
	a := &authority{registry: registry{Sites: records}, trust: l.trust, holder: l.holder, key: currentCA.key}
	a.use(l)
	return a
}

// memberOf returns a Member that does not run.
func memberOf(l *crl, cert *x509.Certificate) *Member {
	m := &Member{crl: l}
	m.cert.Store(cert)
	return m
}

// edited returns v after an edit.
func edited[T any](v T, edit func(*T)) T {
	edit(&v)
	return v
}

func addr(text string) Address { return must(ParseAddress(text)) }

// wantError checks that the message of err contains want or, if want is empty, that err is nil.
func wantError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got error %v; want %q", name, err, want)
	}
}
