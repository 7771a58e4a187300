package pki

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/router/control/tlsprofile"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func hours(n time.Duration) time.Time { return time.Now().Add(n * time.Hour).UTC() }

// A cert is a template, which a case may change before it is signed.
type cert struct {
	x509.Certificate
	key    ed25519.PrivateKey
	issuer *cert
}

func newCert(name string, issuer *cert, ca bool) *cert {
	c := &cert{issuer: issuer, key: ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize])}
	c.Certificate = x509.Certificate{
		Subject: pkix.Name{CommonName: name}, SerialNumber: new(big.Int).SetBytes(c.key[:8]), SubjectKeyId: c.key[32:52],
		NotBefore: hours(-9), NotAfter: hours(9), BasicConstraintsValid: true, IsCA: ca,
	}
	if ca {
		c.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	}
	if issuer == nil {
		c.issuer = c
	}
	return c
}

func (c *cert) der() []byte {
	return must(x509.CreateCertificate(rand.Reader, &c.Certificate, &c.issuer.Certificate, c.key.Public(), c.issuer.key))
}

// A crl is encoded here, because crypto/x509 creates only well-formed lists of version 2.
type crl struct {
	signer *cert
	tbs    struct {
		Version                int `asn1:"optional"`
		Algorithm              pkix.AlgorithmIdentifier
		Issuer                 pkix.RDNSequence
		ThisUpdate, NextUpdate time.Time                 `asn1:"optional"`
		Revoked                []pkix.RevokedCertificate `asn1:"optional"`
		Extensions             []pkix.Extension          `asn1:"optional,explicit,tag:0"`
	}
}

func (l *crl) revoke(c *cert, extensions ...pkix.Extension) {
	l.tbs.Revoked = append(l.tbs.Revoked, pkix.RevokedCertificate{SerialNumber: c.SerialNumber, RevocationTime: hours(-5), Extensions: extensions})
}

func (l *crl) extend(e pkix.Extension) { l.tbs.Extensions = append(l.tbs.Extensions, e) }

func (l *crl) der() []byte {
	signature := ed25519.Sign(l.signer.key, must(asn1.Marshal(l.tbs)))
	return must(asn1.Marshal([]any{l.tbs, l.tbs.Algorithm, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}}))
}

// A chain starts out valid: root, intermediate and leaf, with an empty CRL from both CAs.
type chain struct {
	root, mid, leaf *cert
	rootCRL, midCRL *crl
	trusted         []*cert
	intermediates   []*cert
	crls            []*crl
}

func (c *chain) addCRL(ca *cert) *crl {
	l := &crl{signer: ca}
	l.tbs.Version, l.tbs.Algorithm.Algorithm = 1, asn1.ObjectIdentifier{1, 3, 101, 112}
	l.tbs.Issuer, l.tbs.ThisUpdate, l.tbs.NextUpdate = ca.Subject.ToRDNSequence(), hours(-2), hours(2)
	c.crls = append(c.crls, l)
	return l
}

// Files is a generated chain.
type Files struct {
	Verifier tlsprofile.Spec
	Peer     string // PEM file with the certificates that the peer sends
	peer     tls.Certificate
}

// Write generates a case. With chainFile the intermediates are in caCertFile; otherwise the peer sends them.
func (k Case) Write(t *testing.T, chainFile bool) Files {
	c := &chain{root: newCert("root", nil, true)}
	c.mid = newCert("mid", c.root, true)
	c.leaf = newCert("leaf", c.mid, false)
	c.leaf.DNSNames = []string{"leaf.example"}
	c.rootCRL, c.midCRL, c.trusted, c.intermediates = c.addCRL(c.root), c.addCRL(c.mid), []*cert{c.root}, []*cert{c.mid}
	k.change(c)
	sent := []*cert{c.leaf}
	if chainFile {
		c.trusted = append(c.trusted, c.intermediates...)
	} else {
		sent = append(sent, c.intermediates...)
	}
	dir := t.TempDir()
	write := func(name, label string, ders ...[]byte) string {
		if len(ders) == 0 {
			return ""
		}
		var text []byte
		for _, der := range ders {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})...)
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	own := newCert("router", nil, false)
	return Files{
		Verifier: tlsprofile.Spec{
			CACertFile: write("ca", "CERTIFICATE", encode(c.trusted)...), CRLFile: write("crl", "X509 CRL", encode(c.crls)...),
			CertFile: write("cert", "CERTIFICATE", own.der()), PrivateKeyFile: write("key", "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(own.key))),
		},
		Peer: write("peer", "CERTIFICATE", encode(sent)...),
		peer: tls.Certificate{Certificate: encode(sent), PrivateKey: c.leaf.key},
	}
}

func encode[T interface{ der() []byte }](items []T) (ders [][]byte) {
	for _, item := range items {
		ders = append(ders, item.der())
	}
	return ders
}

// Handshake runs a TLS handshake with the peer, and returns the router's error, or nil if the router accepts the chain. The
// router is the server if listener is true, and the client otherwise.
func (f Files) Handshake(listener bool) error {
	return f.handshake(must(tlsprofile.New(f.Verifier, zerolog.Nop())), listener)
}

func (f Files) handshake(profile *tlsprofile.Profile, listener bool) error {
	config := &tls.Config{
		InsecureSkipVerify: true, Certificates: []tls.Certificate{f.peer},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &f.peer, nil },
	}
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	a := must(net.Dial("tcp", l.Addr().String()))
	b := must(l.Accept())
	defer func() { _, _, _ = l.Close(), a.Close(), b.Close() }()
	router, peer := tls.Client(a, profile.Client("leaf.example", true)), tls.Server(b, config)
	if listener {
		router, peer = tls.Server(a, profile.Server(tls.RequireAndVerifyClientCert)), tls.Client(b, config)
	}
	go func() { _ = peer.Handshake() }()
	return router.Handshake()
}
