package enroll

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"os"
	"strings"
	"testing"
	"time"
)

// FuzzRoster signs its input, to get past the signature. What is accepted must cover itself.
func FuzzRoster(f *testing.F) {
	d := newMesh(f)
	var ca *authority
	check(d.withAuthority(func(a *authority) error {
		ca = a
		f.Add(a.crl.extension(oidRoster))
		return a.startRotation()
	}))
	f.Add(ca.crl.extension(oidRoster))
	f.Add([]byte(`{"entries":[{"name":"a","role":"interior","state":"joined"}],"holder":"a","rotating":true,"cas":[{}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		list := &x509.RevocationList{Number: big.NewInt(1), ExtraExtensions: []pkix.Extension{newExtension(oidRoster, text)}}
		l, err := parseCRL(must(x509.CreateRevocationList(rand.Reader, list, ca.ca, ca.key)), ca.ca)
		if err == nil && !l.covers(l) {
			t.Error("the list does not cover itself")
		}
	})
}

func TestRotationKeepsAddedCAs(t *testing.T) {
	d := newMesh(t)
	added := encodePEM(pemCert, must(d.Certificate()).Raw)
	check(d.replace(CAFile, append(must(os.ReadFile(d.Path(CAFile))), added...)))
	check(d.withAuthority((*authority).startRotation))
	check(d.withAuthority((*authority).finishRotation))
	if _, l, _ := d.readTrust(); string(must(os.ReadFile(d.Path(CAFile)))) != string(l.bundle())+string(added) {
		t.Errorf("%s does not have just the new CA and the added one", CAFile)
	}
}

func TestDamagedNextKeyDoesNotEndARotation(t *testing.T) {
	d := newMesh(t)
	check(d.withAuthority((*authority).startRotation))
	check(d.replace(nextKeyFile, nil))
	if err := d.withAuthority((*authority).startRotation); err == nil || !strings.Contains(err.Error(), nextKeyFile) {
		t.Errorf("got %v; want an error that names %s", err, nextKeyFile)
	}
}

func TestNothingFromARetiredKeyCounts(t *testing.T) {
	d := newMesh(t)
	var old *authority
	check(d.withAuthority(func(a *authority) error {
		old = a
		return nil
	}))
	check(d.withAuthority((*authority).startRotation))
	check(d.withAuthority((*authority).finishRotation))
	_, l, err := d.readTrust()
	check(err)
	mint := func(name, role, keyFile string) *x509.Certificate {
		template := siteTemplate(Site{Name: name, Role: role}, nextSerial(nil), time.Hour)
		return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, old.ca, must(d.ensureKey(keyFile)).Public(), old.key))))
	}
	if !l.revokes(mint("paris", Interior, "thief")) || !l.revokes(mint("rome", Interior, "thief")) || !l.revokes(mint("paris", Edge, KeyFile)) {
		t.Error("a connection outlives the rotation with a certificate that the list does not confirm")
	}
	if l.revokes(mint("paris", Interior, KeyFile)) {
		t.Error("the connection of a site does not outlive the rotation")
	}
	if l.verify("item", nil, must(old.sign("item", nil))) == nil {
		t.Error("an item is accepted")
	}
	if _, err := parseCRL(old.crl.Raw, l.ca); err == nil {
		t.Error("a list is accepted")
	}

	// Nor does a CA count that the trusted one has not named.
	other := newMesh(t)
	check(other.withAuthority(func(a *authority) error {
		a.lineage = lineage{CAs: []successor{{Certificate: l.ca.Raw}, {a.ca.Raw, must(a.sign(kindSuccessor, a.ca.Raw))}}}
		must(a.signList())
		if _, err := parseCRL(a.crl.Raw, l.ca); err == nil {
			t.Error("a stranger has succeeded the CA")
		}
		return nil
	}))
}
