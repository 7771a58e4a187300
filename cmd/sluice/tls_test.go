package main

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/logging"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func yamlConfig(t *testing.T, format string, args ...any) *config.Config {
	t.Helper()
	c, problems := config.LoadText("router.yaml", fmt.Sprintf(format, args...), config.Options{ID: "R"})
	noError(t, problems.Err())
	return c
}

// serveRouter runs a router in this process until the test ends.
func serveRouter(t *testing.T, c *config.Config) *router.Router {
	t.Helper()
	r, err := router.New(router.Options{Config: c, Logs: logging.Discard()})
	noError(t, err)
	done := make(chan error, 1)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() { noError(t, <-done) })
	for !r.Ready() && len(done) == 0 {
		runtime.Gosched()
	}
	return r
}

// openSession connects and completes a round trip, which proves that the router keeps the connection.
func openSession(t *testing.T, o client.Options) (*goamqp.Conn, *goamqp.Session, error) {
	conn, err := client.Dial(t.Context(), o)
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(t.Context(), func() { _ = conn.Close() })
	session, err := conn.NewSession(t.Context(), nil)
	return conn, session, err
}

// writeSelfSigned replaces a file in dir with a new key and certificate, and returns its path.
func writeSelfSigned(t *testing.T, dir string) string { return writeSelfSignedAs(t, dir, "peer") }

func writeSelfSignedAs(t *testing.T, dir, name string) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	noError(t, err)
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{{127, 0, 0, 1}}}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
	noError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	noError(t, err)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	path := filepath.Join(dir, "cert.pem")
	noError(t, os.WriteFile(path+".new", text, 0o600))
	noError(t, os.Rename(path+".new", path))
	return path
}

// dialMetrics opens one HTTPS connection. The result reports whether a request for /metrics on it succeeds.
func dialMetrics(t *testing.T, r *router.Router, cert string) func() bool {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, cert)
	noError(t, err)
	conn, err := tls.Dial("tcp", r.HTTPAddrs()[0].String(), &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}})
	noError(t, err)
	context.AfterFunc(t.Context(), func() { _ = conn.Close() })
	return func() bool {
		if _, err := io.WriteString(conn, "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"); err != nil {
			return false
		}
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
		}
		return err == nil && response.StatusCode == http.StatusOK
	}
}

func tlsURLs(r *router.Router) []string {
	return []string{"amqps://" + r.Addrs()[0].String(), "wss://" + r.HTTPAddrs()[0].String()}
}

func TestOnlyCACertFileAuthenticatesClients(t *testing.T) {
	cert := os.Getenv("SLUICE_TEST_PUBLIC_CERT")
	if cert == "" { // a process reads the system's CAs only once
		cert = writeSelfSigned(t, t.TempDir())
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "SSL_CERT_FILE="+cert, "SLUICE_TEST_PUBLIC_CERT="+cert)
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	users := filepath.Join(t.TempDir(), "users")
	noError(t, os.WriteFile(users, []byte("ops:{plain}secret\n"), 0o600))
	for _, ca := range []string{"", ", caCertFile: " + cert} {
		for _, passwords := range []string{"", " PLAIN, saslUsersFile: " + users} {
			r := serveRouter(t, yamlConfig(t, "sslProfile: {name: p, certFile: %s%s}\nlistener: [{%[3]s}, {http: true, %[3]s}]", cert, ca,
				"host: 127.0.0.1, port: 0, sslProfile: p, authenticatePeer: true, saslMechanisms: EXTERNAL"+passwords))
			trusted := ca != ""
			if got := dialMetrics(t, r, cert)(); got != trusted {
				t.Errorf("%q: metrics readable: %v, want %v", ca+passwords, got, trusted)
			}
			for _, url := range tlsURLs(r) {
				o := client.Options{URL: url, CACert: cert, Cert: cert, Key: cert, SASL: "external"}
				if _, _, err := openSession(t, o); (err == nil) != trusted {
					t.Errorf("%q: EXTERNAL at %s: %v", ca+passwords, url, err)
				}
				o.SASL, o.User, o.Password = "plain", "ops", "secret"
				if _, _, err := openSession(t, o); (err == nil) != (passwords != "") {
					t.Errorf("%q: PLAIN at %s: %v", ca+passwords, url, err)
				}
			}
		}
	}
}

func TestRequiredCertificateWithoutCAIsReported(t *testing.T) {
	c := yamlConfig(t, "sslProfile: {name: p, certFile: %s}\nlistener: {http: true, sslProfile: p, authenticatePeer: true}", writeSelfSigned(t, t.TempDir()))
	if got := fmt.Sprint(c.Warnings); !strings.Contains(got, "set caCertFile") {
		t.Errorf("warnings: %s", got)
	}
}

func TestRenewalClosesOnlyOlderConnections(t *testing.T) {
	dir := t.TempDir()
	cert := writeSelfSigned(t, dir)
	c := yamlConfig(t, "sslProfile: {name: p, certFile: %s, closeOutdated: true}\nlistener: [{name: a, %[2]s}, {name: b, http: true, %[2]s}]",
		cert, "host: 127.0.0.1, port: 0, sslProfile: p")
	r := serveRouter(t, c)
	for renewals := range 2 {
		var conns []*goamqp.Conn
		for _, url := range tlsURLs(r) {
			conn, _, err := openSession(t, client.Options{URL: url, CACert: cert})
			if err != nil {
				t.Fatalf("%s after %d renewals: %v", url, renewals, err)
			}
			conns = append(conns, conn)
		}
		scrape := dialMetrics(t, r, cert)
		if !scrape() {
			t.Fatalf("no metrics after %d renewals", renewals)
		}
		writeSelfSigned(t, dir)
		_, err := r.Reload(c)
		noError(t, err)
		for _, conn := range conns {
			select {
			case <-conn.Done():
			case <-time.After(time.Minute):
				t.Fatal("an outdated AMQP connection stays open")
			}
		}
		if scrape() {
			t.Error("an outdated HTTPS connection is still served")
		}
	}
}

func TestMissingReferencesFailClosed(t *testing.T) {
	profile := "sslProfile: {name: p, certFile: " + writeSelfSigned(t, t.TempDir()) + "}\n"
	peer, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer func() { noError(t, peer.Close()) }()
	port := peer.Addr().(*net.TCPAddr).Port
	refused := func(what string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), `named "p"`) {
			t.Errorf("%s: got %v, want an error that names the reference", what, err)
		}
	}
	r := serveRouter(t, yamlConfig(t, "%s", profile))
	noError(t, r.DeleteSSLProfile("p"))
	for _, section := range []string{
		fmt.Sprintf("connector: {host: 127.0.0.1, port: %d, role: route-container", port),
		fmt.Sprintf("authServicePlugin: {name: s, host: 127.0.0.1, port: %d", port),
		"listener: {host: 127.0.0.1, port: 0",
		"listener: {host: 127.0.0.1, port: 0, http: true",
	} {
		c := yamlConfig(t, "%s%s, sslProfile: p}", profile, section)
		_, err := r.Reload(c)
		refused("reload with "+section, err)
		c.SSLProfiles = nil
		_, err = router.New(router.Options{Config: c, Logs: logging.Discard()})
		refused("start with "+section, err)
	}
	refused("oauthProvider", r.CreateListener(config.Listener{Host: "127.0.0.1", Port: "0", OAuthProvider: "p"}))
	if n := len(r.Connectors()) + len(r.Listeners()) + len(r.AuthServices()); n != 0 {
		t.Errorf("%d entities were created", n)
	}
}
