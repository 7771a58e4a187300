package tlsprofile

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func noError[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func wantEqual[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

func TestCipherGroups(t *testing.T) {
	for text, want := range map[string]string{
		"kRSA+AES256":          "AES256-GCM-SHA384 AES256-SHA",
		"SSLv3+AES":            "AES128-SHA AES256-SHA",
		"TLSv1+AES256":         "ECDHE-ECDSA-AES256-SHA ECDHE-RSA-AES256-SHA",
		"SUITEB192":            "ECDHE-ECDSA-AES256-GCM-SHA384",
		"HIGH+aRSA+SHA1":       "ECDHE-RSA-AES128-SHA ECDHE-RSA-AES256-SHA",
		"kRSA+AES128:!SHA256":  "AES128-GCM-SHA256 AES128-SHA",
		"kRSA+AES256:!SHA384":  "AES256-GCM-SHA384 AES256-SHA",
		"kRSA+AES256:-TLSv1.2": "AES256-SHA",
	} {
		var names []string
		suites := noError(parseCiphers(text))
		for _, n := range openSSLNames {
			if slices.Contains(suites, n.suite) {
				names = append(names, n.name)
			}
		}
		wantEqual(t, text, strings.Join(names, " "), want)
	}
	wantEqual(t, "unknown words", unknownCiphers("TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:!NONSENSE"), []string{"NONSENSE"})
}

func TestCRLScope(t *testing.T) {
	key := noError(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	sign := func(template *x509.Certificate) *x509.Certificate {
		template.BasicConstraintsValid = true
		return noError(x509.ParseCertificate(noError(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))))
	}
	ca := sign(&x509.Certificate{IsCA: true, KeyUsage: x509.KeyUsageCRLSign, Subject: pkix.Name{CommonName: "ca"}})
	certs := []*x509.Certificate{ca, sign(&x509.Certificate{CRLDistributionPoints: []string{"a"}}), sign(&x509.Certificate{CRLDistributionPoints: []string{"b"}})}
	scope := func(fields string) pkix.Extension {
		return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 28}, Critical: true, Value: append([]byte{0x30, byte(len(fields))}, fields...)}
	}
	const all, unsupported = "covers [true true true]", "it is indirect or has an unsupported scope"
	for name, c := range map[string]struct {
		extension pkix.Extension
		want      string
	}{
		"only leaves":        {scope("\x81\x01\xff"), "covers [false true true]"},
		"only CAs":           {scope("\x82\x01\xff"), "covers [true false false]"},
		"point a":            {scope("\xa0\x05\xa0\x03\x86\x01a"), "covers [false true false]"},
		"some reasons":       {scope("\x83\x02\x06\x40"), unsupported},
		"indirect":           {scope("\x84\x01\xff"), unsupported},
		"only attributes":    {scope("\x85\x01\xff"), unsupported},
		"delta":              {pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 27}, Critical: true, Value: []byte{2, 1, 1}}, "delta"},
		"unknown":            {pkix.Extension{Id: asn1.ObjectIdentifier{1, 2, 3}, Value: asn1.NullBytes}, all},
		"unknown + critical": {pkix.Extension{Id: asn1.ObjectIdentifier{1, 2, 3}, Critical: true, Value: asn1.NullBytes}, "it has the unsupported critical extension 1.2.3"},
	} {
		entries := []x509.RevocationListEntry{
			{SerialNumber: big.NewInt(10), RevocationTime: time.Now()}, {SerialNumber: big.NewInt(11), RevocationTime: time.Now(), ReasonCode: 8}, // removeFromCRL
		}
		template := &x509.RevocationList{Number: big.NewInt(2), RevokedCertificateEntries: entries, ExtraExtensions: []pkix.Extension{c.extension}}
		l := noError(parseCRL(noError(x509.CreateRevocationList(rand.Reader, template, ca, key))))
		got := fmt.Sprint("covers ", []bool{l.covers(certs[0]), l.covers(certs[1]), l.covers(certs[2])})
		if l.unsupported != nil {
			got = l.unsupported.Error()
		} else if l.delta {
			got = "delta"
		}
		wantEqual(t, name, got, c.want)
		wantEqual(t, name, l.revoked, map[string]bool{"a": true})
		wantEqual(t, name, []bool{l.otherKey(ca.SubjectKeyId), l.otherKey(nil), l.otherKey([]byte{1})}, []bool{false, false, true})
	}
}

func TestCRLEditions(t *testing.T) {
	now := time.Date(2030, time.January, 2, 0, 0, 0, 0, time.UTC)
	edition := func(age time.Duration) *crl {
		return &crl{issuer: "ca", RevocationList: &x509.RevocationList{Issuer: pkix.Name{CommonName: "ca"}, ThisUpdate: now.Add(-age)}}
	}
	old, newer, future, delta, foreign, partial := edition(2*time.Hour), edition(time.Hour), edition(-time.Hour), edition(0), edition(0), edition(0)
	delta.delta, foreign.issuer, partial.scope.Raw = true, "other", []byte{1}
	for name, l := range map[string]*crl{"same": old, "newer": newer, "future": future, "delta": delta, "foreign": foreign, "partial": partial} {
		wantEqual(t, name, l.supersedes(old, now), l == newer)
	}
	wantEqual(t, "latest", slices.Equal(latest([]*crl{old, newer}, now), []*crl{newer}), true)
	wantEqual(t, "no end", fmt.Sprint(old.checkTime(now)), "<nil>")
	wantEqual(t, "future", fmt.Sprint(future.checkTime(now)), "the CRL of CN=ca is not valid before 2030-01-02T01:00:00Z")

	name := func(cn string) string {
		return canonicalName(pkix.Name{Names: []pkix.AttributeTypeAndValue{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: cn}}})
	}
	wantEqual(t, "names", []bool{name(" My  CA") == name("my ca"), name("my ca") == name("myca")}, []bool{true, false})
}

func TestBinaryFormats(t *testing.T) {
	key := noError(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	const pkcs = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01"
	for data, want := range map[string]string{
		"\xce\xce\xce\xce":                                "a Java keystore",
		"\x30\x80" + pkcs + "\x07\x02":                    "a PKCS#7 bundle",
		"\x30\x80\x02\x01\x03\x30\x80" + pkcs + "\x07":    "a PKCS#12 file",
		"\x30\x80\x30\x80" + pkcs + "\x05\x0d":            "a DER private key",
		string(noError(x509.MarshalPKCS8PrivateKey(key))): "a DER private key",
		string(noError(x509.MarshalECPrivateKey(key))):    "a DER private key",
		"\x30\x80\x02\x01\x03\x30":                        "",
	} {
		got, _ := binaryFormat([]byte(data))
		wantEqual(t, fmt.Sprintf("%q", data), got, want)
	}
	wantEqual(t, "escapes", escapeBytes("a b~\tä"), `a b~\09\C3\A4`)
}

func TestSelfIssued(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	wantEqual(t, "without key IDs, same key, earlier key, other issuer", []bool{
		selfIssued(&x509.Certificate{RawSubject: a, RawIssuer: a}),
		selfIssued(&x509.Certificate{RawSubject: a, RawIssuer: a, SubjectKeyId: a, AuthorityKeyId: a}),
		selfIssued(&x509.Certificate{RawSubject: a, RawIssuer: a, SubjectKeyId: a, AuthorityKeyId: b}),
		selfIssued(&x509.Certificate{RawSubject: a, RawIssuer: b}),
	}, []bool{true, true, false, false})
}

func TestTrustLevelOfSettings(t *testing.T) {
	server := purposes[x509.ExtKeyUsageServerAuth]
	own, other := []asn1.ObjectIdentifier{server.oid}, []asn1.ObjectIdentifier{purposes[x509.ExtKeyUsageClientAuth].oid}
	var got []trustLevel
	for _, s := range []trustSettings{{}, {Trust: own}, {Trust: other}, {Reject: other}, {Trust: own, Reject: []asn1.ObjectIdentifier{anyPurpose}}} {
		got = append(got, s.level(server))
	}
	wantEqual(t, "levels", got, []trustLevel{neutral, trusted, rejected, neutral, rejected})
	var levels trustLevels
	wantEqual(t, "trailing data", fmt.Sprint(levels.add(new(x509.Certificate), []byte{0x30, 0, 0})), errTrustSettings.Error())
}

func TestProfileDescribesItsFiles(t *testing.T) {
	a := newAuthority(t, "ca")
	cert, spec := a.issue(t, "server", pkix.Name{CommonName: "server"}), a.spec("server")
	spec.Name = "outer"
	p := mustNew(t, spec)
	end, ok := p.NotAfter()
	wantEqual(t, "profile", []any{p.Name(), p.NotBefore(), end, ok, p.LegacyIdentity(tls.ConnectionState{})}, []any{"outer", cert.NotBefore, cert.NotAfter, true, ""})
	wantEqual(t, "password in a file", (&Spec{CertFile: "c", Password: "file: p"}).files(), []string{"c", "p"})
	wantEqual(t, "literal password", (&Spec{CertFile: "c", Password: "p"}).files(), []string{"c"})
}
