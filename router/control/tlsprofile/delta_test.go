package tlsprofile

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"testing"
	"time"
)

// A crlSpec describes a CRL that has at most one entry, for the certificate under test.
type crlSpec struct {
	number, base int64         // base is 0 for a complete CRL
	reason       int           // 0 for no entry
	age          time.Duration // it expires at the age of a day
	forged       bool
}

func (e crlSpec) sign(t *testing.T, by *authority, c *x509.Certificate) *crl {
	t.Helper()
	since := time.Now().Add(-e.age - time.Hour + time.Duration(e.number)*time.Minute)
	list := &x509.RevocationList{Number: big.NewInt(e.number), ThisUpdate: since, NextUpdate: since.Add(24 * time.Hour)}
	if e.reason != 0 {
		list.RevokedCertificateEntries = []x509.RevocationListEntry{{SerialNumber: c.SerialNumber, RevocationTime: since, ReasonCode: e.reason}}
	}
	if e.base != 0 {
		list.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 27}, Critical: true, Value: []byte{2, 1, byte(e.base)}}}
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, by.cert, by.key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := parseCRL(der)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestDeltaLiftsAHold(t *testing.T) {
	const compromise, hold, remove = 1, 6, 8
	ca, impostor := newAuthority(t, "ca"), newAuthority(t, "ca")
	leaf := ca.issue(t, "client", pkix.Name{CommonName: "client"})
	held, lifted := crlSpec{number: 2, reason: hold}, crlSpec{number: 3, base: 2, reason: remove}
	for name, c := range map[string]struct {
		lists   []crlSpec
		revoked bool
	}{
		"on hold":                    {[]crlSpec{held}, true},
		"lifted":                     {[]crlSpec{held, lifted}, false},
		"lifted, in the other order": {[]crlSpec{lifted, held}, false},
		"an older base":              {[]crlSpec{held, {number: 3, base: 1, reason: remove}}, false},
		"held by an earlier delta":   {[]crlSpec{{number: 1}, {number: 2, base: 1, reason: hold}, {number: 3, base: 1, reason: remove}}, false},
		"a newer base":               {[]crlSpec{held, {number: 4, base: 3, reason: remove}}, true},
		"held again by a delta":      {[]crlSpec{held, lifted, {number: 4, base: 2, reason: hold}}, true},
		"not in the newest delta":    {[]crlSpec{held, lifted, {number: 4, base: 2}}, true},
		"held again by a full list":  {[]crlSpec{held, lifted, {number: 4, reason: hold}}, true},
		"revoked for good":           {[]crlSpec{{number: 2, reason: compromise}, lifted}, true},
		"an expired delta":           {[]crlSpec{{number: 2, reason: hold, age: 72 * time.Hour}, {number: 3, base: 2, reason: remove, age: 48 * time.Hour}}, true},
		"a future delta":             {[]crlSpec{held, {number: 3, base: 2, reason: remove, age: -48 * time.Hour}}, true},
		"a forged delta":             {[]crlSpec{held, {number: 3, base: 2, reason: remove, forged: true}}, true},
	} {
		r := new(revocation)
		for _, e := range c.lists {
			signer := ca
			if e.forged {
				signer = impostor
			}
			r.lists = append(r.lists, e.sign(t, signer, leaf))
		}
		if err := r.check([]*x509.Certificate{leaf, ca.cert}, time.Now()); errors.Is(err, errRevoked) != c.revoked || (err != nil) != c.revoked {
			t.Errorf("%s: %v", name, err)
		}
	}
}
