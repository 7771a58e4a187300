package guards

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/tests/harness"
)

// Without a policy, a client that has logged in sends only under its own name. Peers that forward for others are not checked.
func TestUserIDWithoutAPolicy(t *testing.T) {
	harness.NeedLinux(t, "several loopback addresses")
	c := newCredentials(t)
	const certificates = "saslMechanisms: EXTERNAL PLAIN ANONYMOUS"
	for name, tc := range map[string]struct {
		role    string
		login   login
		via     transport
		checked bool
	}{
		"local":       {"normal", login{user: "alice"}, transport{}, true},
		"remote":      {"normal", login{user: "alice", from: otherMachine}, transport{}, true},
		"WebSocket":   {"normal", login{user: "alice", from: otherMachine}, transport{ws: true}, true},
		"certificate": {"normal", login{cert: &c.good}, transport{tls: true}, true},
		"no login":    {"normal", login{from: otherMachine}, transport{}, false},
		"broker":      {"route-container", login{user: "alice", from: otherMachine}, transport{}, false},
	} {
		for _, target := range []string{"q", ""} {
			t.Run(name+"/"+cmp.Or(target, "anonymous"), func(t *testing.T) {
				r := &rig{T: t, credentials: c, role: tc.role, transport: tc.via, settings: settings{listener: certificates}}
				r.start()
				in := r.connect(login{plain: true})
				in.receive(amqptest.Receiving("in", 0, "q"))
				for _, id := range []string{"bob", "alice", ""} {
					out := r.connect(tc.login)
					out.message(target, &messaging.Message{Properties: &messaging.Properties{UserID: []byte(id), To: "q", HasTo: true}, Body: "from " + id + "."})
					if id == "bob" && tc.checked {
						out.want("user_id proxy violation")
					} else if got := in.want(transfer); !bytes.Contains(got, []byte("from "+id+".")) {
						t.Fatalf("in place of the message of %q: %q", id, got)
					}
				}
			})
		}
	}
}

// A port for monitoring names addresses and clients only to scrapers that are local or have logged in, unless it says otherwise.
func TestNamesInMetrics(t *testing.T) {
	harness.NeedLinux(t, "several loopback addresses")
	c := newCredentials(t)
	const (
		certificates = "sslProfile: tls, requireSsl: no, saslMechanisms: EXTERNAL ANONYMOUS"
		policy       = "policy: {enableVhostPolicy: yes}\nvhost: {hostname: $default, groups: {g: {users: '*', remoteHosts: '*', sources: '*', targets: %s}}}"
	)
	stranger, certified := login{from: otherMachine}, login{from: otherMachine, cert: &c.good}
	for name, tc := range map[string]struct {
		listener, sections string
		login              login
		shown              bool
	}{
		"a stranger":           {login: stranger},
		"allowInsecure":        {listener: "allowInsecure: yes", login: stranger},
		"ANONYMOUS":            {listener: "saslMechanisms: ANONYMOUS", login: stranger},
		"through a proxy":      {login: login{header: http.Header{"X-Forwarded-For": {"192.0.2.1"}}}},
		"behindProxy":          {listener: "behindProxy: yes"},
		"no certificate":       {listener: certificates, login: stranger},
		"an unverified login":  {login: login{from: otherMachine, user: "alice"}},
		"without the right":    {listener: certificates, sections: fmt.Sprintf(policy, "q"), login: certified},
		"with the right":       {listener: certificates, sections: fmt.Sprintf(policy, "$management"), login: certified, shown: true},
		"a certificate":        {listener: certificates, login: certified, shown: true},
		"a password":           {listener: "saslUsersFile: DIR/users, requireSsl: no", login: login{from: otherMachine, user: "alice"}, shown: true},
		"local":                {shown: true},
		"authenticatePeer: no": {listener: "authenticatePeer: no", login: stranger, shown: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := &rig{T: t, credentials: c, transport: transport{tls: tc.login.cert != nil}}
			r.startText("sslProfile: {name: tls, certFile: DIR/cert, privateKeyFile: DIR/key, caCertFile: DIR/ca}\n" +
				"listener: [{host: 127.0.0.1, port: 0}, {host: 0.0.0.0, port: 0, http: yes, websockets: no, " + tc.listener + "}]\n" + tc.sections)
			r.connect(login{plain: true, id: "secret-client"}).receive(amqptest.Receiving("in", 0, "secret-address"))
			request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/metrics", nil)
			if request.RequestURI = ""; tc.login.header != nil {
				request.Header = tc.login.header
			}
			if tc.login.user != "" {
				request.SetBasicAuth(tc.login.user, "pw")
			}
			response, err := r.httpClient(tc.login).Do(request)
			must(t, err)
			page, err := io.ReadAll(response.Body)
			must(t, cmp.Or(err, response.Body.Close()))
			for text, want := range map[string]bool{"sluice_connections 1": true, "secret-address": tc.shown, "secret-client": tc.shown} {
				if bytes.Contains(page, []byte(text)) != want {
					t.Errorf("%s: the page has %q: %v", response.Status, text, !want)
				}
			}
		})
	}
}

func (r *rig) loadText(text string) *config.Config {
	c, problems := config.LoadText("router.yaml", "router: {id: R, shutdownTimeoutSeconds: 0}\n"+strings.ReplaceAll(text, "DIR", r.dir), config.Options{})
	must(r.T, problems.Err())
	return c
}

func (r *rig) startText(text string) { must(r.T, port{rig: r}.run(r.loadText(text), nil)) }

// A Go program that moves a section off loopback gets the same refusals as a file.
func TestSecretsOfGoPrograms(t *testing.T) {
	r := &rig{T: t, credentials: newCredentials(t)}
	for want, change := range map[string]func(*config.Listener, *config.ProxyProfile){
		"send their passwords to 0.0.0.0:0 in clear text": func(l *config.Listener, _ *config.ProxyProfile) { l.Host, l.AuthenticatePeer = "0.0.0.0", true },
		"set AuthenticatePeer, or DeclaredOpen":           func(l *config.Listener, _ *config.ProxyProfile) { l.Host, l.AllowInsecure = "0.0.0.0", true },
		"to the proxy 0.0.0.0:1 in clear text":            func(_ *config.Listener, p *config.ProxyProfile) { p.Host = "0.0.0.0" },
	} {
		c := r.loadText("listener: {host: localhost, port: 0, saslUsersFile: DIR/users}\nproxyProfile: {name: p, host: localhost, port: 1, username: u, password: 'pass:p'}")
		change(&c.Listeners[0], &c.ProxyProfiles[0])
		running, err := router.Start(router.Options{Config: c})
		if err == nil {
			must(t, running.Close())
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// startHTTPSProxy starts a proxy that takes over each tunnel itself. The channel gets the tunnels whose CONNECT had a password.
func startHTTPSProxy(t *testing.T, certificate tls.Certificate) (port string, tunnels chan net.Conn) {
	tunnels = make(chan net.Conn, 1)
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil && request.Header.Get("Proxy-Authorization") == "Basic dTpw" {
			_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
			select {
			case tunnels <- conn:
			default:
			}
		}
	}))
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	_, port, _ = net.SplitHostPort(proxy.Listener.Addr().String())
	return port, tunnels
}

func TestProxyOverTLS(t *testing.T) {
	c := newCredentials(t)
	start := func(ca, connector string) (*rig, chan net.Conn) {
		port, tunnels := startHTTPSProxy(t, c.good)
		r := &rig{T: t, credentials: c}
		r.startText(fmt.Sprintf("sslProfile: {name: tls, caCertFile: %q}\nconnector: {host: localhost, port: 1, proxyProfile: p, %s}\n"+
			"proxyProfile: {name: p, host: localhost, port: %s, username: u, password: 'pass:p', sslProfile: tls}", filepath.Join(c.dir, ca), connector, port))
		return r, tunnels
	}
	for _, connector := range []string{"", "sslProfile: tls"} {
		_, tunnels := start("ca", connector)
		var conn net.Conn
		select {
		case conn = <-tunnels:
		case <-time.After(timeout):
			t.Fatal("the proxy gets no request")
		}
		must(t, conn.SetDeadline(time.Now().Add(timeout)))
		if connector != "" {
			conn = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{c.good}, MinVersion: tls.VersionTLS12})
		}
		header := make([]byte, 4)
		if _, err := io.ReadFull(conn, header); err != nil || string(header) != "AMQP" {
			t.Errorf("%q: the tunnel carries %q: %v", connector, header, err)
		}
		_ = conn.Close()
	}
	r, tunnels := start("other", "")
	refused := harness.Eventually(timeout, func() bool {
		return strings.Contains(r.running.Inside().Connectors()[0].Message, "the TLS handshake with the proxy")
	})
	if !refused || len(tunnels) > 0 {
		t.Errorf("a proxy with a certificate of another CA: refused %v, %d tunnels", refused, len(tunnels))
	}
}
