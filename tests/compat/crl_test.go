package compat

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"path/filepath"
	"time"
)

// AD CS publishes a CRL each week that lasts for 12 hours more. Six days later, there is still no newer one to install.
func newestCRL(d deployment) {
	const age, lifetime = 6 * 24 * time.Hour, (7*24 + 12) * time.Hour
	d.sluice("mesh init paris --dir paris --address %s --client-hosts %s", d.freeAddress(), d.freeAddress()) // for its CA
	ca, err := tls.LoadX509KeyPair(filepath.Join(d.home, "paris/ca.pem"), filepath.Join(d.home, "paris/ca.key"))
	must(d.t, err)
	published := time.Now().Add(-age)
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: published, NextUpdate: published.Add(lifetime)}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca.Leaf, ca.PrivateKey.(crypto.Signer))
	must(d.t, err)
	writeFile(d.t, d.home, "weekly.crl", string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})))
	writeFile(d.t, d.home, "router.yaml", `
sslProfile: [{name: tls, certFile: paris/listener.pem, privateKeyFile: paris/site.key, caCertFile: paris/ca.pem, crlFile: weekly.crl}]
listener: [{host: 127.0.0.1, port: 0, sslProfile: tls, requireSsl: true, authenticatePeer: true, saslMechanisms: EXTERNAL}]
`)
	d.sluice("check --strict router.yaml")
}
