package tlsprofile

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func derOf(t *testing.T, v any) []byte {
	t.Helper()
	der, err := asn1.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func TestUnusableEncryptedKeys(t *testing.T) {
	type parts struct {
		scheme, kdf, prf, cipher asn1.ObjectIdentifier
		iterations, iv, data     int
	}
	unknown := asn1.ObjectIdentifier{1, 2, 3}
	algorithm := func(oid asn1.ObjectIdentifier, parameters any) pkix.AlgorithmIdentifier {
		return pkix.AlgorithmIdentifier{Algorithm: oid, Parameters: asn1.RawValue{FullBytes: derOf(t, parameters)}}
	}
	for _, c := range []struct {
		name   string
		change func(*parts)
		want   error
	}{
		{"well-formed", func(*parts) {}, errWrongPassword},
		{"scheme", func(p *parts) { p.scheme = unknown }, errCipher},
		{"key derivation", func(p *parts) { p.kdf = unknown }, errCipher},
		{"hash", func(p *parts) { p.prf = unknown }, errCipher},
		{"cipher", func(p *parts) { p.cipher = unknown }, errCipher},
		{"no iteration", func(p *parts) { p.iterations = 0 }, errCipher},
		{"too many iterations", func(p *parts) { p.iterations = maxIterations + 1 }, errCipher},
		{"short IV", func(p *parts) { p.iv = 8 }, errDamagedKey},
		{"no data", func(p *parts) { p.data = 0 }, errDamagedKey},
		{"partial block", func(p *parts) { p.data = 17 }, errDamagedKey},
	} {
		p := parts{oidPBES2, oidPBKDF2, asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}, asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 2}, 1, 16, 16}
		c.change(&p)
		kdf := pbkdf2Params{Salt: make([]byte, 16), Iterations: p.iterations, PRF: pkix.AlgorithmIdentifier{Algorithm: p.prf}}
		params := pbes2Params{KDF: algorithm(p.kdf, kdf), Cipher: algorithm(p.cipher, make([]byte, p.iv))}
		if _, err := decryptPKCS8(derOf(t, encryptedKey{algorithm(p.scheme, params), make([]byte, p.data)}), "secret"); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestSubjectsAsOpenSSLSpellsThem(t *testing.T) {
	commonName := asn1.ObjectIdentifier{2, 5, 4, 3}
	for want, a := range map[string]pkix.AttributeTypeAndValue{
		`CN=\ a b\ `:    {Type: commonName, Value: " a b "},
		`CN=\#a#`:       {Type: commonName, Value: "#a#"},
		`CN=a\,\+\;`:    {Type: commonName, Value: "a,+;"},
		`CN=#020107`:    {Type: commonName, Value: 7},
		`1.2.3=#130161`: {Type: asn1.ObjectIdentifier{1, 2, 3}, Value: "a"},
	} {
		if got := openSSLSubject(derOf(t, pkix.RDNSequence{{a}})); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSyntaxOfNameMappings(t *testing.T) {
	for text, want := range map[string]string{
		`{"a": "x", "a": "x"}`: "map[a:x] [] false",
		`{"a": "x", "a": "y"}`: "map[a:y] [a] false",
		`{"a": "x"`:            "map[] [] true",
		`{"a": "x",}`:          "map[] [] true",
		`{1: "x"}`:             "map[] [] true",
		`{"a": 1}`:             "map[] [] true",
		`{} {}`:                "map[] [] true",
	} {
		names, conflicts, err := parseNames("names", []byte(text))
		if got := fmt.Sprint(names, conflicts, err != nil); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestPKCS7InPEMIsNamed(t *testing.T) {
	if _, err := parsePEM("ca", []byte("-----BEGIN PKCS7-----\nAAAA\n-----END PKCS7-----\n")); err == nil || !strings.Contains(err.Error(), "openssl pkcs7 -print_certs") {
		t.Errorf("got %v", err)
	}
}

func TestWhichCRLsVouchForACertificate(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	current, expired := &x509.RevocationList{ThisUpdate: now}, &x509.RevocationList{NextUpdate: now.Add(-time.Second)}
	unsupported := &crl{RevocationList: current, unsupported: errors.New("it is indirect")}
	for i, c := range []struct {
		settings revocation
		lists    []*crl
		want     string
	}{
		{revocation{}, []*crl{{RevocationList: current}}, "<nil>"},
		{revocation{}, nil, "set allowMissingCrl"},
		{revocation{allowMissing: true}, nil, "<nil>"},
		{revocation{}, []*crl{{RevocationList: current, delta: true}}, "set allowMissingCrl"},
		{revocation{allowMissing: true}, []*crl{unsupported}, "because it is indirect"},
		{revocation{}, []*crl{unsupported, {RevocationList: current}}, "<nil>"},
		{revocation{allowMissing: true}, []*crl{{RevocationList: expired}}, "out of date"},
		{revocation{allowExpired: true}, []*crl{{RevocationList: expired}}, "<nil>"},
	} {
		if got := fmt.Sprint(c.settings.checkUsable(c.lists, new(x509.Certificate), now)); !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
	old := &crl{RevocationList: expired}
	if !(&crl{RevocationList: current}).supersedes(old, now) || unsupported.supersedes(old, now) {
		t.Error("only a supported list supersedes an older one")
	}
}
