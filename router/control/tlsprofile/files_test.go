package tlsprofile

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func (a *authority) read(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(a.file(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func (a *authority) write(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(a.file(name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return a.file(name)
}

func wantTrusted(t *testing.T, p *Profile, cas ...*authority) {
	t.Helper()
	want := x509.NewCertPool()
	for _, a := range cas {
		want.AddCert(a.cert)
	}
	if !p.current.Load().trust.all.Equal(want) {
		t.Errorf("the profile does not trust exactly the %d expected CAs", len(cas))
	}
}

func TestPEMAsSaved(t *testing.T) {
	a, b := newAuthority(t, "a"), newAuthority(t, "b")
	a.issue(t, "s", pkix.Name{})
	a.revoke(t, "crl")
	b.revoke(t, "crl")
	disabled := "# " + strings.ReplaceAll(newAuthority(t, "c").read(t, "ca.pem"), "\n", "\n# ")
	for name, save := range map[string]func(string) string{
		"BOM":              strings.NewReplacer("-----BEGIN", "\ufeff-----BEGIN").Replace,
		"CR":               strings.NewReplacer("\n", "\r").Replace,
		"indented":         strings.NewReplacer("\n", " \r\n\n\u00a0\t", " ", "\u00a0").Replace,
		"no final newline": strings.NewReplacer("-\n-", "--").Replace,
		"comments":         func(s string) string { return "0 M\xfcller\n" + s + disabled },
		"C string":         func(s string) string { return s + "\x00" },
		"UTF-16":           func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
	} {
		t.Run(name, func(t *testing.T) {
			spec := Spec{
				CACertFile: a.write(t, "cas", save(a.read(t, "ca.pem")+b.read(t, "ca.pem"))),
				CertFile:   a.write(t, "pair", save(a.read(t, "s.pem")+a.read(t, "s.key"))),
				CRLFile:    a.write(t, "crls", save(a.read(t, "crl")+b.read(t, "crl"))),
			}
			if problems := Check(spec); problems != nil {
				t.Fatal(problems)
			}
			wantTrusted(t, mustNew(t, spec), a, b)
		})
	}
}

func TestNothingIsSkippedSilently(t *testing.T) {
	a := newAuthority(t, "a")
	a.revoke(t, "crl")
	ca, list := a.read(t, "ca.pem"), a.read(t, "crl")
	block, _ := pem.Decode([]byte(list))
	der := string(block.Bytes)
	path := a.file("file")
	cas, crls, names := Spec{CACertFile: path}, Spec{CRLFile: path}, Spec{UIDNameMappingFile: path}
	for i, test := range []struct {
		spec       Spec
		text, want string
	}{
		{cas, ca[:100] + "\n" + ca, "PEM block at line 1;"},
		{cas, ca + ca[:100], "incomplete"},
		{cas, ca + ca[1:], "damaged"},
		{cas, strings.Replace(ca, "MII", "M?I", 1) + ca, "damaged"},
		{cas, strings.Replace(ca, "MII", "AAA", 1) + ca, "line 1 of"},
		{cas, strings.ReplaceAll(ca, "\n", `\n`), "damaged"},
		{cas, ca + list, "name it in crlFile"},
		{cas, string(a.cert.Raw), "DER certificate"},
		{cas, "\x30\x82\x04\x00\x02\x01\x03\x30\x82\x03\xc0\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01", "PKCS#12"},
		{cas, "\xfe\xed\xfe\xed\x00", "keytool"},
		{crls, list + list[:100], "incomplete"},
		{crls, der + der[:50], "at byte"},
		{crls, string(a.cert.Raw), "is DER, but no valid revocation list"},
		{crls, ca, "has no revocation list"},
		{crls, strings.Repeat(der, maxCRLs+1), "more than"},
		{crls, list + der, path},
		{names, `{"a": "b", "a": "c"}`, "several names"},
		{names, `{"a": "b"} {"c": "d"}`, "JSON object"},
		{names, "{\n\"a\": null}", "line 2"},
		{names, "{\"\xfc\": \"b\"}", "Latin-1"},
	} {
		a.write(t, "file", test.text)
		if got := Check(test.spec); len(got) != 1 || !strings.Contains(got[0].Error(), test.want) {
			t.Errorf("case %d: got %v, want %q", i, got, test.want)
		}
	}
}

func TestCADirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	a, b, dir := newAuthority(t, "a"), newAuthority(t, "b"), newAuthority(t, "not hashed")
	spec := Spec{CACertFile: dir.dir}
	if got := Check(spec); len(got) != 1 || got[0].Warning || !strings.Contains(got[0].Error(), "openssl rehash") {
		t.Errorf("without hashed names: %v", got)
	}
	for i, ca := range []*authority{a, b} {
		if err := os.Symlink(ca.file("ca.pem"), dir.file(fmt.Sprint("0123abcd.", i))); err != nil {
			t.Fatal(err)
		}
	}
	if got := Check(spec); len(got) != 1 || !strings.Contains(got[0].Error(), "ca.pem has no hashed name") {
		t.Errorf("warnings: %v", got)
	}
	p := mustNew(t, spec)
	wantTrusted(t, p, a, b)
	if err := os.Remove(b.file("ca.pem")); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Reload(); err != nil {
		t.Fatal(err)
	}
	wantTrusted(t, p, a)
}

func TestSubjectSpellings(t *testing.T) {
	const current, legacy = `organizationIdentifier=x,O=M\C3\BCller`, "2.5.4.97=x,O=Müller"
	a := newAuthority(t, "a")
	cert := a.issue(t, "c", pkix.Name{Organization: []string{"Müller"}, ExtraNames: []pkix.AttributeTypeAndValue{{Type: []int{2, 5, 4, 97}, Value: "x"}}})
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}
	if p := mustNew(t, Spec{}); p.Identity(state) != current || p.LegacyIdentity(state) != legacy {
		t.Errorf("got %s and %s", p.Identity(state), p.LegacyIdentity(state))
	}
	for _, key := range []string{current, legacy} {
		p := mustNew(t, Spec{UIDNameMappingFile: a.write(t, "names", fmt.Sprintf("\ufeff{%q:\u00a0\"ada\"}", key))})
		if p.Identity(state) != "ada" || p.LegacyIdentity(state) != "ada" {
			t.Errorf("%s is not mapped", key)
		}
	}
}

func TestIPAddressAsDNSName(t *testing.T) {
	c := &x509.Certificate{DNSNames: []string{"192.0.2.1", "*.0.2.2", "::1", "name"}}
	for host, want := range map[string]bool{"192.0.2.1": true, "0::1": true, "192.0.2.2": false, "other": false} {
		if err := verifyName(c, host); (err == nil) != want {
			t.Errorf("%s: %v", host, err)
		}
	}
}

func TestUnknownCiphersOnlyWarn(t *testing.T) {
	for ciphers, warnings := range map[string]int{"ALL:!aNULL:+HIGH:-SSLv3:!IDEA-CBC-SHA": 0, "DEFAULT@SECLEVEL=2": 0, "HIGH:!NOSUCH": 1} {
		if got := Check(Spec{Ciphers: ciphers}); len(got) != warnings || warnings > 0 && !got[0].Warning {
			t.Errorf("%s: %v", ciphers, got)
		}
	}
}

func TestResumptionRespectsRevocation(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, revoke := range []bool{true, false} {
			a := newAuthority(t, "a")
			cert := a.issue(t, "c", pkix.Name{CommonName: "ada"})
			a.revoke(t, "crl")
			spec := a.spec("c")
			client := mustNew(t, spec).Client("localhost", true)
			client.MaxVersion, client.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
			spec.CRLFile = a.file("crl")
			p := mustNew(t, spec)
			// A session without a client certificate does not carry over to a listener that asks for one.
			if _, err := handshake(t, p.Server(tls.NoClientCert), client); err != nil {
				t.Fatal(err)
			}
			for _, resumed := range []bool{false, true} {
				if s, err := handshake(t, p.Server(tls.VerifyClientCertIfGiven), client); err != nil || s.DidResume != resumed || p.Identity(s) != "CN=ada" {
					t.Fatalf("%x: resumed %v as %q, want %v: %v", version, s.DidResume, p.Identity(s), resumed, err)
				}
			}
			if revoke {
				a.revoke(t, "crl", cert)
			} else { // the CRL expires while the ticket stays valid
				p.current.Load().trust.revocation.lists[0].NextUpdate = time.Now().Add(-time.Second)
			}
			if _, err := p.Reload(); err != nil {
				t.Fatal(err)
			}
			if _, err := handshake(t, p.Server(tls.VerifyClientCertIfGiven), client); err == nil {
				t.Errorf("%x, revoke %v: the ticket still works", version, revoke)
			}
		}
	}
}

func FuzzPEM(f *testing.F) {
	f.Add([]byte("x\n-----BEGIN A KEY-----\nProc-Type: 4\n\nAAAA\n-----END A KEY----------BEGIN B-----\n AA==\n-----END B-----"))
	f.Fuzz(func(t *testing.T, data []byte) {
		blocks, err := parsePEM("f", data)
		if err == nil && bytes.IndexByte(data, 0) < 0 && utf8.Valid(data) && len(blocks) < bytes.Count(data, []byte("\n-----BEGIN A")) {
			t.Errorf("a block was skipped; got %d", len(blocks))
		}
	})
}

func FuzzCRL(f *testing.F) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	ca := &x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}, SerialNumber: big.NewInt(1)}
	der, err := x509.CreateRevocationList(nil, &x509.RevocationList{
		Number:                    big.NewInt(1),
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(2), RevocationTime: time.Unix(1, 0)}},
		ExtraExtensions:           []pkix.Extension{{Id: []int{2, 5, 29, 28}, Value: []byte("\x30\x07\xa0\x05\xa0\x03\x86\x01a")}},
	}, ca, key)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(der)
	f.Add(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
	f.Fuzz(func(t *testing.T, data []byte) {
		lists, err := parseCRLs("f", data)
		if (err == nil) != (len(lists) > 0) {
			t.Errorf("%d lists, %v", len(lists), err)
		}
		if (&revocation{lists: lists}).check([]*x509.Certificate{ca, ca}, time.Now()) == nil {
			t.Error("a list vouches for a CA that has no key")
		}
	})
}

func FuzzNames(f *testing.F) {
	f.Add([]byte(`{"CN=a\\\"": "b", "c": "d"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var want map[string]string
		if got, _, err := parseNames("f", data); err == nil && json.Unmarshal(data, &want) == nil && !maps.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func FuzzSubject(f *testing.F) {
	f.Add([]byte("\x30\x0d\x31\x0b\x30\x09\x06\x03\x55\x04\x03\x0c\x02ü"))
	f.Fuzz(func(t *testing.T, der []byte) {
		if got := openSSLSubject(der); strings.ContainsFunc(got, func(c rune) bool { return c < ' ' || c > '~' }) {
			t.Errorf("%q", got)
		}
	})
}

func FuzzCiphers(f *testing.F) {
	f.Add("ALL:!aNULL:+HIGH:-SSLv3,ECDHE+AESGCM@STRENGTH")
	f.Fuzz(func(t *testing.T, text string) {
		if suites, err := parseCiphers("!AES128-SHA:" + text); (err == nil) != (len(suites) > 0) || slices.Contains(suites, tls.TLS_RSA_WITH_AES_128_CBC_SHA) {
			t.Errorf("%x, %v", suites, err)
		}
	})
}
