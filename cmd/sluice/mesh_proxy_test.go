package main

import (
	"encoding/pem"
	"io"
	"log"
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

	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/tests/harness/slow"
)

// tunnelTo starts an HTTP proxy for u:secret that connects every CONNECT request to target.
func tunnelTo(t *testing.T, target string) (address string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic dTpzZWNyZXQ=" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server, err := net.Dial("tcp", target)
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
	return s.Listener.Addr().String()
}

// httpsInFrontOf starts a reverse proxy that terminates HTTPS.
func httpsInFrontOf(t *testing.T, target string) (address, caFile string) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: target})
	s := httptest.NewUnstartedServer(proxy)
	quiet := log.New(io.Discard, "", 0)
	proxy.ErrorLog, s.Config.ErrorLog = quiet, quiet
	s.StartTLS()
	t.Cleanup(s.Close)
	caFile = filepath.Join(t.TempDir(), "https.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return s.Listener.Addr().String(), caFile
}

// Nothing listens at the first site's address, so a site joins and connects only through its proxies.
func TestMeshJoin_Proxies(t *testing.T) {
	slow.Test(t)
	root := t.TempDir()
	mesh := func(site string, status int, want string, args ...string) string {
		t.Helper()
		var stdout, stderr strings.Builder
		got := sluice(append([]string{"sluice", "mesh", "--dir", filepath.Join(root, site)}, args...), &stdout, &stderr)
		if all := stdout.String() + stderr.String(); got != status || !strings.Contains(all, want) {
			t.Fatalf("%s: mesh %q: status %d, %q; want %d, %q", site, args, got, all, status, want)
		}
		return strings.TrimSpace(stdout.String())
	}
	start := func(site string) *router.Router {
		t.Helper()
		c, problems := config.Load([]string{filepath.Join(root, site, "sluice.conf")}, config.Options{})
		if c == nil {
			t.Fatal(problems)
		}
		r, err := router.Start(router.Options{Config: c})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	mesh("paris", command.ExitOK, "", strings.Fields("init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none")...)
	paris := start("paris").Addrs()[0].String()
	https, ca := httpsInFrontOf(t, paris)
	proxy, wss := tunnelTo(t, paris), "wss://"+https+"/mesh"
	for _, c := range []struct {
		site, refusal string
		wrong, right  []string
	}{
		{"connect", "407", []string{"--proxy", "u:wrong@" + proxy}, []string{"--proxy", "http://u:secret@" + proxy}},
		{"wss", "use --https-ca", []string{"--via", wss}, []string{"--via", wss, "--https-ca", ca}},
		{
			"both", "use --https-ca", []string{"--via", "wss://127.0.0.1:1/mesh", "--proxy", "u:secret@" + tunnelTo(t, https)},
			[]string{"--via", "wss://127.0.0.1:1/mesh", "--proxy", "u:secret@" + tunnelTo(t, https), "--https-ca", ca},
		},
	} {
		join := []string{"join", mesh("paris", command.ExitOK, "", "invite", c.site), "--listen", "127.0.0.1:0", "--http", "none"}
		mesh(c.site, command.ExitConnection, c.refusal, append(join, c.wrong...)...)
		mesh(c.site, command.ExitOK, "only outgoing", append(join, c.right...)...)
		if text, _ := os.ReadFile(filepath.Join(root, c.site, "sluice.conf")); strings.Contains(string(text), "secret") {
			t.Errorf("%s: the configuration holds the proxy's password", c.site)
		}
		for r := start(c.site); r.Connectors()[0].Status != "SUCCESS"; time.Sleep(time.Millisecond) {
			if s := r.Connectors()[0]; s.Status == "FAILED" {
				t.Fatalf("%s: %s", c.site, s.Message)
			}
		}
	}
}
