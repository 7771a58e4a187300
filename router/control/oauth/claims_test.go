package oauth

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"
	"github.com/rs/zerolog"
)

// The name of a user is in logs and tables, and is not longer than they can show.
func TestLongNameOfUser(t *testing.T) {
	s := &Spec{Audiences: []string{"a"}, UserClaim: "sub"}
	for n, may := range map[int]bool{0: false, 1: true, maxUser: true, maxUser + 1: false} {
		v := s.judge(jwt.MapClaims{"aud": "a", "exp": 9999999999.0, "sub": strings.Repeat("x", n)})
		if (v.refused == nil) != may {
			t.Errorf("a name of %d bytes: %v", n, v.refused)
		}
	}
}

// A key that is for something else does not sign tokens.
func TestUseOfKeys(t *testing.T) {
	const key = `{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo","use":"USE"}]}`
	for use, may := range map[string]bool{"": true, "sig": true, "enc": false} {
		if keys, _, err := parseKeys([]byte(strings.Replace(key, "USE", use, 1))); (len(keys) == 1) != may {
			t.Errorf("a key for %q: %d keys, %v", use, len(keys), err)
		}
	}
}

// Keys that are asked for over TLS are not taken from where there is none.
func TestRedirectOutOfTLS(t *testing.T) {
	keys := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("keys")) })
	plain, secret := httptest.NewServer(keys), httptest.NewTLSServer(keys)
	defer plain.Close()
	defer secret.Close()
	roots := x509.NewCertPool()
	roots.AddCert(secret.Certificate())
	n := Network{Dial: new(net.Dialer).DialContext, TLS: func(host string) *tls.Config { return &tls.Config{RootCAs: roots, ServerName: host} }}
	p := New(Spec{}, n, nil, zerolog.Nop())
	for to, may := range map[string]bool{secret.URL: true, plain.URL: false} {
		from := httptest.NewTLSServer(http.RedirectHandler(to, http.StatusFound)) // with the same certificate
		data, err := p.get(t.Context(), from.URL)
		if (string(data) == "keys") != may || !may && !strings.Contains(err.Error(), "the server redirects to "+to+", but the router follows") {
			t.Errorf("to %s: %q, %v", to, data, err)
		}
		from.Close()
	}
}
