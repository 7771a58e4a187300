package guards

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/control/config"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type transport struct {
	name           string
	tls, ws, proxy bool
}

// credentials are shared by all cases.
type credentials struct {
	dir                    string
	roots                  *x509.CertPool
	good, revoked, foreign tls.Certificate
}

func newCredentials(t *testing.T) *credentials {
	c := &credentials{dir: t.TempDir(), roots: x509.NewCertPool()}
	from := time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC) // before the start of fake time
	to := time.Now().Add(time.Hour)
	issue := func(serial int64, name string, ca *tls.Certificate) tls.Certificate {
		public, key, err := ed25519.GenerateKey(nil)
		must(t, err)
		cert := &x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: to, DNSNames: []string{"localhost"}}
		if ca == nil {
			cert.IsCA, cert.BasicConstraintsValid, cert.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
			ca = &tls.Certificate{Leaf: cert, PrivateKey: key}
		}
		der, err := x509.CreateCertificate(rand.Reader, cert, ca.Leaf, public, ca.PrivateKey)
		must(t, err)
		cert, err = x509.ParseCertificate(der)
		must(t, err)
		return tls.Certificate{Certificate: [][]byte{der}, Leaf: cert, PrivateKey: key}
	}
	ca, other := issue(1, "CA", nil), issue(1, "CA", nil)
	c.good, c.revoked, c.foreign = issue(2, "alice", &ca), issue(3, "alice", &ca), issue(2, "alice", &other)
	c.roots.AddCert(ca.Leaf)
	key, err := x509.MarshalPKCS8PrivateKey(c.good.PrivateKey)
	must(t, err)
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	crl := func(revoked tls.Certificate) []byte {
		der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
			Number: big.NewInt(1), ThisUpdate: from, NextUpdate: to,
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: revoked.Leaf.SerialNumber, RevocationTime: from}},
		}, ca.Leaf, ca.PrivateKey.(ed25519.PrivateKey))
		must(t, err)
		return encode("X509 CRL", der)
	}
	for name, data := range map[string][]byte{
		"ca": encode("CERTIFICATE", ca.Leaf.Raw), "cert": encode("CERTIFICATE", c.good.Leaf.Raw), "key": encode("PRIVATE KEY", key),
		"crl": crl(c.revoked), "copy": crl(c.revoked), "newer": crl(c.good),
		"more":  append(encode("CERTIFICATE", ca.Leaf.Raw), encode("CERTIFICATE", ca.Leaf.Raw)...),
		"other": encode("CERTIFICATE", other.Leaf.Raw),
		"both":  append(encode("CERTIFICATE", other.Leaf.Raw), encode("CERTIFICATE", ca.Leaf.Raw)...),
		"users": []byte("alice:{plain}pw\nbob:{plain}pw\n"), "page": []byte("text"),
	} {
		must(t, os.WriteFile(filepath.Join(c.dir, name), data, 0o600))
	}
	return c
}

// settings are YAML fragments. If alice or bob is set, the policy is on, with a group for each.
type settings struct{ router, listener, policy, alice, bob, sections string }

// A rig is one cell of the table: a router with the listener under test, and a plain one for other clients.
type rig struct {
	*testing.T
	*credentials
	transport
	settings
	role    string
	running *router.Router
	legit   bool // this attempt must pass
}

// pick chooses by whether the attempt is legitimate.
func pick[T any](r *rig, legit, other T) T {
	if r.legit {
		return legit
	}
	return other
}

// config returns the configuration, with replacements in its text.
func (r *rig) config(oldnew ...string) *config.Config {
	listener := fmt.Sprintf("host: 127.0.0.1, port: 0, role: %s, http: %v, sslProfile: tls, saslUsersFile: DIR/users, ", r.role, r.ws)
	if r.proxy {
		listener += "proxyProtocolFrom: 127.0.0.1, "
	}
	text := fmt.Sprintf(`router: {id: R, mode: interior, shutdownTimeoutSeconds: 0, %s}
sslProfile: {name: tls, certFile: DIR/cert, privateKeyFile: DIR/key, caCertFile: DIR/ca, crlFile: DIR/crl, uidFormat: 'n'}
listener: [{name: tested, %s}, {name: plain, host: 127.0.0.1, port: 0}]
policy: {enableVhostPolicy: %v, %s}
vhost:
  hostname: $default
  groups:
    a: {users: alice, remoteHosts: 127.0.0.1, %s}
    b: {users: bob, remoteHosts: 127.0.0.1, %s}
    c: {users: anonymous, remoteHosts: '*', sources: '*', targets: '*', allowDynamicSource: yes}
%s`, r.router, listener+r.listener, r.alice+r.bob != "", r.policy, r.alice, r.bob, r.sections)
	text = strings.NewReplacer(oldnew...).Replace(text)
	c, problems := config.LoadText("router.yaml", strings.ReplaceAll(text, "DIR", r.dir), config.Options{})
	if len(problems) > 0 {
		r.Fatal(problems)
	}
	return c
}

func (r *rig) start(oldnew ...string) {
	var err error
	r.running, err = router.Start(router.Options{Config: r.config(oldnew...)})
	must(r.T, err)
	r.Cleanup(func() { must(r.T, r.running.Close()) })
}

// addr returns the address of the listener under test, or of the plain one. A listener on all interfaces is the one under test.
func (r *rig) addr(plain bool) net.Addr {
	all := append(r.running.HTTPAddrs(), r.running.Addrs()...)
	for _, a := range all {
		if a := a.(*net.TCPAddr); a.IP.IsUnspecified() && !plain {
			return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: a.Port}
		}
	}
	if plain && len(all) > 1 {
		return all[1]
	}
	return all[0]
}

// reloadAlice replaces the rules of alice's group.
func (r *rig) reloadAlice(rules string) {
	r.alice = rules
	r.reload()
}

func (r *rig) reload(oldnew ...string) {
	_, err := r.running.Reload(r.config(oldnew...))
	must(r.T, err)
}
