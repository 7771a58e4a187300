package e2e

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
)

// connectProxy starts a proxy for u:secret that resolves every name to 127.0.0.1, and returns its port.
func connectProxy(t *testing.T) int {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic dTpzZWNyZXQ=" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server, err := net.Dial("tcp", "127.0.0.1:"+r.URL.Port())
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		client, _, _ := http.NewResponseController(w).Hijack()
		_, _ = io.WriteString(client, "HTTP/1.0 200 OK\r\n\r\n")
		pipe := func(to, from net.Conn) { _, _ = io.Copy(to, from); _ = to.Close() }
		go pipe(server, client)
		pipe(client, server)
	}))
	t.Cleanup(s.Close)
	return tcpPort(s.Listener.Addr())
}

func tcpPort(a net.Addr) int { return a.(*net.TCPAddr).Port }

// awaitConnector waits until the status message of the only connector contains want.
func awaitConnector(t *testing.T, r *router.Router, want string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(r.Connectors()[0].Message, want); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got %q, want %q", r.Connectors()[0].Message, want)
		}
	}
}

func transferBetween(t *testing.T, from, to *router.Router, address string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	session := func(r *router.Router) *goamqp.Session {
		c := orPanic(goamqp.Dial(ctx, r.URL(), nil))
		t.Cleanup(func() { _ = c.Close() })
		return orPanic(c.NewSession(ctx, nil))
	}
	receiver, body := orPanic(session(to).NewReceiver(ctx, address, nil)), bytes.Repeat([]byte("0123456"), 20_000)
	orPanic(orPanic(session(from).NewSender(ctx, address, nil)).SendWithReceipt(ctx, goamqp.NewMessage(body), nil))
	if !bytes.Equal(orPanic(receiver.Receive(ctx, nil)).GetData(), body) {
		t.Error("the body has changed")
	}
}

func TestConnectorLayers(t *testing.T) {
	dir := t.TempDir()
	cert := writeSelfSigned(t, filepath.Join(dir, "mesh.pem"))
	conf := func(format string, args ...any) string {
		return strings.ReplaceAll(fmt.Sprintf("sslProfile {;name: mesh;certFile: %s;privateKeyFile: %[1]s;caCertFile: %[1]s;};", cert)+
			"listener {;host: 127.0.0.1;port: 0;};"+fmt.Sprintf(format, args...), ";", "\n")
	}
	hub := startOnLoopback(t, conf("router {;mode: interior;id: hub;};listener {;name: http;host: 127.0.0.1;port: 0;role: edge;http: yes;sslProfile: mesh;};"+
		"listener {;name: tunnel;host: 127.0.0.1;port: 0;role: edge;sslProfile: mesh;requireSsl: yes;authenticatePeer: yes;saslMechanisms: EXTERNAL;websocketTunnel: yes;};"))
	reverse := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: hub.Addrs()[1].String()}))
	defer reverse.Close()
	public := filepath.Join(dir, "public.pem")
	orPanic(0, os.WriteFile(public, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: reverse.Certificate().Raw}), 0o600))
	proxy, tunnel, web, front := connectProxy(t), tcpPort(hub.Addrs()[1]), tcpPort(hub.HTTPAddrs()[0]), tcpPort(reverse.Listener.Addr())
	edge := func(id, password string, port int, attributes string) string {
		return conf("router {;mode: edge;id: %s;};sslProfile {;name: public;caCertFile: %s;};sslProfile {;name: nocert;caCertFile: %s;};"+
			"proxyProfile {;name: p;host: 127.0.0.1;port: %d;username: u;password: pass:%s;};connector {;role: edge;port: %d;%s;};",
			id, public, cert, proxy, password, port, attributes)
	}
	const opened = "Connection Opened"
	for name, c := range map[string]struct {
		port             int
		attributes, want string
	}{
		"proxy":          {tunnel, "host: hub.invalid;proxyProfile: p;sslProfile: mesh", opened},
		"ws":             {web, "websocket: yes", opened},
		"wss":            {web, "websocket: yes;sslProfile: mesh", opened},
		"tunnel":         {tunnel, "websocket: yes;tunnelSslProfile: mesh", opened},
		"all":            {front, "proxyProfile: p;sslProfile: public;websocket: yes;tunnelSslProfile: mesh;tunnelHostname: hub.invalid", opened},
		"other-ca":       {tunnel, "websocket: yes;tunnelSslProfile: public", "caCertFile of the tunnelSslProfile"},
		"other-name":     {tunnel, "websocket: yes;tunnelSslProfile: mesh;tunnelHostname: x;verifyHostname: no", "set tunnelHostname"},
		"no-certificate": {tunnel, "websocket: yes;tunnelSslProfile: nocert", "failed"},
		"no-inner-tls":   {tunnel, "websocket: yes", "set tunnelSslProfile"},
		"no-tunnel":      {web, "websocket: yes;tunnelSslProfile: mesh", "websocketTunnel: yes"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startOnLoopback(t, edge(name, "secret", c.port, c.attributes))
			if awaitConnector(t, r, c.want); c.want == opened {
				transferBetween(t, r, hub, name+"-up")
				transferBetween(t, hub, r, name+"-down")
			}
		})
	}
	t.Run("reload", func(t *testing.T) {
		const attributes = "proxyProfile: p;websocket: yes"
		r := startOnLoopback(t, edge("reload", "hunter2", web, attributes))
		awaitConnector(t, r, "407 Proxy Authentication Required; check the username and password")
		orPanic(r.Reload(loadConfig(t, edge("reload", "secret", web, attributes))))
		awaitConnector(t, r, opened)
	})
}

// writeSelfSigned writes a key and its certificate, for 127.0.0.1 and hub.invalid.
func writeSelfSigned(t *testing.T, path string) string {
	key := orPanic(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "site"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
		DNSNames: []string{"hub.invalid"}, IPAddresses: []net.IP{{127, 0, 0, 1}}}
	orPanic(0, os.WriteFile(path, append(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: orPanic(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key))}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: orPanic(x509.MarshalPKCS8PrivateKey(key))})...), 0o600))
	return path
}

func startOnLoopback(t *testing.T, text string) *router.Router {
	r := orPanic(router.Start(router.Options{Config: loadConfig(t, text)}))
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
