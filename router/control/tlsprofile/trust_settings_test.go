package tlsprofile

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// encodedSettings are what "openssl x509 -trustout" appends for some options.
var encodedSettings = map[string]string{
	"":                               "",
	"-setalias a":                    "30030c0161",
	"-addtrust serverAuth":           "300c300a06082b06010505070301",
	"-addtrust clientAuth":           "300c300a06082b06010505070302",
	"-addtrust emailProtection":      "300c300a06082b06010505070304",
	"-addtrust anyExtendedKeyUsage":  "300830060604551d2500",
	"-addreject serverAuth":          "300ca00a06082b06010505070301",
	"-addreject anyExtendedKeyUsage": "3008a0060604551d2500",
	"-addtrust serverAuth -addreject serverAuth": "3018300a06082b06010505070301a00a06082b06010505070301",
	"empty":   "30023000",
	"damaged": "30030201ff",
}

func (a *authority) withSettings(options string) string {
	settings, _ := hex.DecodeString(encodedSettings[options])
	return string(pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: slices.Concat(a.cert.Raw, settings)}))
}

// signedBy makes a an intermediate CA.
func (a *authority) signedBy(t *testing.T, root *authority, usages ...x509.ExtKeyUsage) *authority {
	template := *a.cert
	template.ExtKeyUsage = usages
	der, err := x509.CreateCertificate(rand.Reader, &template, root.cert, &a.key.PublicKey, root.key)
	if err == nil {
		a.cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, a.file("ca.pem"), "CERTIFICATE", der)
	return a
}

func TestTrustSettings(t *testing.T) {
	const absent = "absent"
	root := newAuthority(t, "root")
	mid := newAuthority(t, "mid").signedBy(t, root)
	mail := newAuthority(t, "mail").signedBy(t, root, x509.ExtKeyUsageEmailProtection)
	openssl, _ := exec.LookPath("openssl")
	if version, _ := exec.Command(openssl, "version").Output(); !strings.HasPrefix(string(version), "OpenSSL") {
		openssl = "" // LibreSSL, which macOS has under this name, does not know anyExtendedKeyUsage
	}
	for _, c := range []struct {
		root             string
		issuer           *authority
		settings         string
		servers, clients bool
	}{
		{"", mid, absent, true, true},
		{"-setalias a", mid, absent, true, true},
		{"-addtrust serverAuth", mid, absent, true, false},
		{"-addtrust clientAuth", mid, "", false, true},
		{"-addtrust emailProtection", mid, absent, false, false},
		{"-addtrust anyExtendedKeyUsage", mid, absent, true, true},
		{"-addreject serverAuth", mid, "", false, true},
		{"-addreject anyExtendedKeyUsage", mid, absent, false, false},
		{"-addtrust serverAuth -addreject serverAuth", mid, absent, false, false},
		{"empty", mid, absent, false, false},
		{"damaged", mid, "", false, false},
		{"", mid, "-addreject serverAuth", false, true},
		{"", mid, "-addtrust serverAuth", true, false},
		{"-addreject anyExtendedKeyUsage", mid, "-addtrust clientAuth", false, true},
		{absent, mid, "-addtrust serverAuth", true, false},
		{"", mail, "", false, false},
		{"", mail, "-addtrust clientAuth", false, true},
	} {
		t.Run(fmt.Sprint(c.root, ",", c.settings), func(t *testing.T) {
			var text string
			if c.root != absent {
				text = root.withSettings(c.root)
			}
			if c.settings != absent {
				text += c.issuer.withSettings(c.settings)
			}
			c.issuer.issue(t, "leaf", pkix.Name{CommonName: "leaf"})
			spec := Spec{
				CertFile:       c.issuer.write(t, "chain", c.issuer.read(t, "leaf.pem")+c.issuer.read(t, "ca.pem")),
				PrivateKeyFile: c.issuer.file("leaf.key"), CACertFile: root.file("ca.pem"),
			}
			pair, err := tls.LoadX509KeyPair(spec.CertFile, spec.PrivateKeyFile)
			if err != nil {
				t.Fatal(err)
			}
			peer := &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}
			spec.CACertFile = root.write(t, "trusted", text)
			if problems := Check(spec); strings.Contains(fmt.Sprint(problems), "damaged;") != (c.root == "damaged") {
				t.Errorf("problems: %v", problems)
			}
			m := mustNew(t, spec).current.Load()
			if _, err := handshake(t, peer, m.client("localhost", true)); (err == nil) != c.servers {
				t.Errorf("a server: %v", err)
			}
			if _, err := handshake(t, peer, &tls.Config{ServerName: "localhost", RootCAs: m.client("", true).RootCAs}); (err == nil) != c.servers {
				t.Errorf("a server, with the roots alone: %v", err)
			}
			if _, err := handshake(t, m.mutual, peer); (err == nil) != c.clients {
				t.Errorf("a client: %v", err)
			}
			if openssl == "" {
				return
			}
			for purpose, want := range map[string]bool{"sslserver": c.servers, "sslclient": c.clients} {
				out, err := exec.Command(openssl, "verify", "-purpose", purpose, "-CAfile", spec.CACertFile, "-untrusted", c.issuer.file("ca.pem"), c.issuer.file("leaf.pem")).CombinedOutput()
				if (err == nil) != want {
					t.Errorf("OpenSSL differs for %s: %s", purpose, out)
				}
			}
		})
	}
}

func FuzzTrustSettings(f *testing.F) {
	for _, text := range encodedSettings {
		der, _ := hex.DecodeString(text)
		f.Add(der)
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		var levels trustLevels
		if levels.add(new(x509.Certificate), der) == nil {
			return
		}
		for usage := range purposes {
			if levels[usage][""] != rejected {
				t.Error("damaged settings do not reject their certificate")
			}
		}
	})
}
