package tlsprofile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"
)

// All certificates of this test expired long ago, which must make no difference.
func TestCheckIssuer(t *testing.T) {
	keys := map[*x509.Certificate]ed25519.PrivateKey{}
	issue := func(name string, ca *x509.Certificate) *x509.Certificate {
		public, key, _ := ed25519.GenerateKey(nil)
		c := &x509.Certificate{
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1, 0),
			IsCA: name != "leaf", BasicConstraintsValid: true,
		}
		signer := keys[ca]
		if ca == nil {
			ca, signer = c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, ca, public, signer)
		if err == nil {
			c, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
		keys[c] = key
		return c
	}
	root, namesake := issue("root", nil), issue("root", nil)
	mid := issue("mid", root)
	leaf := issue("leaf", mid)
	for _, c := range []struct {
		name      string
		peer, cas Chain
		rejected  *x509.Certificate
		stays     bool
	}{
		{name: "root", peer: Chain{leaf, mid}, cas: Chain{namesake, root}, stays: true},
		{name: "root and intermediate", peer: Chain{leaf}, cas: Chain{root, mid}, stays: true},
		{name: "only the intermediate", peer: Chain{leaf}, cas: Chain{mid}, stays: true},
		{name: "pinned", peer: Chain{leaf}, cas: Chain{leaf}, stays: true},
		{name: "intermediate removed", peer: Chain{leaf}, cas: Chain{root}},
		{name: "another key", peer: Chain{leaf, mid}, cas: Chain{namesake}},
		{name: "the peer sends the removed root", peer: Chain{leaf, mid, root}, cas: Chain{namesake}},
		{name: "the peer sends an unrelated root", peer: Chain{leaf, mid, namesake}, cas: Chain{namesake}},
		{name: "root rejected", peer: Chain{leaf}, cas: Chain{root, mid}, rejected: root},
		{name: "no CAs", peer: Chain{leaf, mid}},
	} {
		for usage := range purposes {
			levels := trustLevels{}
			if c.rejected != nil {
				levels[usage] = map[string]trustLevel{string(c.rejected.Raw): rejected}
			}
			err := Authorities{trust: new(newTrust(c.cas, levels))}.CheckIssuer(c.peer, usage == x509.ExtKeyUsageServerAuth)
			if (err == nil) != c.stays {
				t.Errorf("%s, %s: got %v", c.name, purposes[usage].name, err)
			}
		}
	}
}
