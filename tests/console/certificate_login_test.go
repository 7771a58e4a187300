package console

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
)

// issue returns a certificate for a name and for 127.0.0.1. Without an issuer, it is that of a CA.
func issue(t *testing.T, name string, issuer *tls.Certificate) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	rig.Must(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), IsCA: issuer == nil, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	rig.Must(t, err)
	leaf, err := x509.ParseCertificate(der)
	rig.Must(t, err)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// presenting returns the URL of a TLS relay that presents a client's certificate, or none, to an HTTPS listener. It stands in for
// the browser's certificate store, which a test cannot fill without the tools of NSS.
func presenting(t *testing.T, target string, ca *tls.Certificate, client ...tls.Certificate) string {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(ca.Leaf)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{*issue(t, "relay", ca)}})
	rig.Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // either end may break off
		_ = to.Close()
	}
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := tls.Dial("tcp", target, &tls.Config{RootCAs: roots, Certificates: client})
			if err != nil {
				_ = near.Close()
				continue
			}
			go pipe(near, far)
			go pipe(far, near)
		}
	}()
	return "https://" + l.Addr().String() + "/"
}

func TestCertificateLogin(t *testing.T) {
	ca, dir := issue(t, "Shop CA", nil), t.TempDir()
	server := issue(t, "router", ca)
	key, err := x509.MarshalPKCS8PrivateKey(server.PrivateKey)
	rig.Must(t, err)
	for name, content := range map[string][]byte{
		"ca":    pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw}),
		"cert":  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Leaf.Raw}),
		"key":   pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"users": []byte("ops:{plain}secret\nstranger:{plain}secret\n"),
	} {
		rig.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	port := harness.FreePort(t)
	r := harness.Start(t, fmt.Sprintf(`router {
 id: test
}
sslProfile {
 name: web
 caCertFile: %[1]s/ca
 certFile: %[1]s/cert
 privateKeyFile: %[1]s/key
 uidFormat: n
}
listener {
 host: 127.0.0.1
 port: %[2]d
 http: yes
 sslProfile: web
 requireSsl: yes
 authenticatePeer: yes
 saslMechanisms: EXTERNAL SCRAM-SHA-256 PLAIN
 saslUsersFile: %[1]s/users
}
policy {
 enableVhostPolicy: yes
}
vhost {
 hostname: $default
 groups: {
  operators: {
   users: alice, ops
   remoteHosts: *
   allowDynamicSource: yes
   sources: tasks
   targets: $management, tasks
  }
  clients: {
   users: till
   remoteHosts: *
   allowDynamicSource: yes
   targets: tasks
  }
 }
}
`, dir, port)+receiveSections)
	target := fmt.Sprint("127.0.0.1:", port)
	b := browser.Open(t, "about:blank")
	b.IgnoreCertificateErrors()
	const who = "document.getElementById('who').textContent.trim()"

	b.Visit(presenting(t, target, ca, *issue(t, "alice", ca)))
	b.WaitFor("No problems found")
	waitValue(t, b, who, "test · alice")
	b.Click("Connections")
	b.Click("alice")
	b.WaitFor("SASL\nEXTERNAL", "Peer certificate\nCN=alice", "TLS\nTLS")
	atBothWidths(t, b, "certificate-login")
	openView(b, "certificates")
	b.WaitFor("CN=router", "trusted CA")
	openView(b, "addresses/tasks") // to receive, the page logs in a second time
	b.Click("Send")
	b.Click("Receive here")
	b.Click("Accept and remove it")
	b.WaitFor("The message was accepted", "hello removed")

	for _, c := range []struct {
		certificate []tls.Certificate
		reason      string
	}{
		{nil, "Log in"},
		{[]tls.Certificate{*issue(t, "till", ca)}, "The user of your certificate may not use management."},
		{[]tls.Certificate{*issue(t, "stranger", ca)}, "the user has no right to connect"},
	} {
		b.Visit(presenting(t, target, ca, c.certificate...))
		b.WaitFor(c.reason, "Password")
		for _, user := range []string{"stranger", "ops"} {
			waitValue(t, b, "document.querySelector('.login button').disabled", false)
			b.Do(chromedp.SetValue("input[name=user]", user), chromedp.SetValue("input[name=password]", "secret"))
			b.Click("Log in")
		}
		waitValue(t, b, who, "test · ops Log out")
	}
	if n := strings.Count(r.Log(), "attach refused"); n != 1 {
		t.Errorf("the certificate without rights was refused %d times", n)
	}
}
