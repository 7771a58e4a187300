package router

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The certificate names 127.0.0.1 and not the virtual host, so an open arrives only if TLS has verified host.
func TestConnectorHostname_TLSRedirectAndReload(t *testing.T) {
	s := httptest.NewTLSServer(nil)
	s.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	noError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	secure := &tls.Config{Certificates: s.TLS.Certificates}
	first, second := newRedirector(t, secure), newRedirector(t, secure)
	first.redirect(second, "hostname", "example.com")
	text := func(attribute string) string {
		return fmt.Sprintf("sslProfile {\nname: s\ncaCertFile: %s\n}\nconnector {\nhost: 127.0.0.1\nport: %d\n"+
			"role: route-container\nsslProfile: s\nfollowRedirects: yes\n%s\n}\n", ca, first.port, attribute)
	}
	await := func(b *redirector, want string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); b.hostname.Load() != want; time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the open has the hostname %v, want %s", b.hostname.Load(), want)
			}
		}
	}
	r := start(t, text(""))
	await(first, "127.0.0.1")
	await(second, "example.com")
	_, err := r.Reload(load(t, text("hostname: vhost:Prod")))
	noError(t, err)
	await(first, "vhost:Prod")
	await(second, "vhost:Prod")
}
