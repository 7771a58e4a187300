package oauth

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/rs/zerolog"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
)

func TestStringClaimIsOneGroup(t *testing.T) {
	one, two := []string{"Printer Admins"}, []string{"Printer", "Admins"}
	for _, test := range []struct {
		claim string
		split bool
		want  []string
	}{{"groups", false, one}, {"role", false, one}, {"scope", false, two}, {"scp", false, two}, {"groups", true, two}} {
		s := Spec{Audiences: []string{"a"}, UserClaim: "sub", GroupsClaim: test.claim, SplitGroups: test.split}
		if v := s.judge(jwt.MapClaims{"aud": "a", "exp": 9e9, "sub": "ada", test.claim: "Printer Admins"}); !slices.Equal(v.Groups, test.want) {
			t.Errorf("%+v: got %q", test, v.Groups)
		}
	}
}

func TestCognitoAudience(t *testing.T) {
	s := Spec{Audiences: []string{"app"}, UserClaim: "sub"}
	for i, c := range []jwt.MapClaims{
		{"token_use": "access", "client_id": "app"},
		{"token_use": "access", "client_id": "other"},
		{"token_use": "access", "client_id": "app", "aud": "other"},
		{"token_use": "access"},
		{"client_id": "app"},
	} {
		c["exp"], c["sub"] = 9e9, "ada"
		if v := s.judge(c); (v.refused == nil) != (i == 0) {
			t.Errorf("%v: %v", c, v.refused)
		}
	}
}

// newSigner returns a key set and a token without kid that is signed with its key.
func newSigner(t *testing.T) (jwks, token string) {
	public, private, err := ed25519.GenerateKey(nil)
	if err == nil {
		token, err = jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{"aud": "a", "exp": 9e9, "sub": "ada"}).SignedString(private)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public)), token
}

func TestKeyChanges(t *testing.T) {
	first, oldToken := newSigner(t)
	second, newToken := newSigner(t)
	for name, test := range map[string]struct {
		published   string
		after       time.Duration
		token, want string
	}{
		"rotation without kid": {second, 0, newToken, "accepted"},
		"foreign key":          {first, 0, newToken, "forged"},
		"empty set":            {`{"keys":[]}`, freshKeys, oldToken, "refused"},
		"null set":             {`{"keys":null}`, freshKeys, oldToken, "refused"},
		"no signing key":       {`{"keys":[{"kty":"RSA","use":"enc"}]}`, freshKeys, oldToken, "refused"},
		"short outage":         {`{"error":"down"}`, freshKeys, oldToken, "accepted"},
		"long outage":          {`{"error":"down"}`, freshKeys + time.Minute, oldToken, "busy"},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			dial := func(context.Context, string, string) (net.Conn, error) {
				body := test.published
				if time.Since(start) == 0 {
					body = first
				}
				client, server := net.Pipe()
				go func() {
					_, _ = server.Read(make([]byte, 4096))
					_, _ = io.WriteString(server, "HTTP/1.0 200 OK\r\n\r\n"+body)
					_ = server.Close()
				}()
				return client, nil
			}
			spec := Spec{JWKSURL: "http://localhost", Audiences: []string{"a"}, UserClaim: "sub", MaxKeyAge: freshKeys + time.Minute}
			p := New(spec, Network{Dial: dial}, auth.NewQueue(), zerolog.Nop())
			go p.Run(t.Context())
			synctest.Wait()
			if _, err := p.Verify(t.Context(), netip.Addr{}, oldToken); err != nil {
				t.Fatal(err)
			}
			time.Sleep(test.after + 10*time.Second)
			_, err := p.Verify(t.Context(), netip.Addr{}, test.token)
			_, refused := errors.AsType[*Refusal](err)
			results := map[string]bool{"accepted": err == nil, "refused": refused, "forged": errors.Is(err, errSignature), "busy": errors.Is(err, sasl.ErrBusy)}
			if !results[test.want] {
				t.Errorf("%s: got %v, want %s", name, err, test.want)
			}
		})
	}
}

// The Kubernetes API server demands a bearer token, and negotiates the media type strictly.
func TestFetchFromKubernetes(t *testing.T) {
	jwks, _ := newSigner(t)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scheme, discovery := strings.CutSuffix(r.URL.Path[1:], Discovery(""))
		switch {
		case r.Header.Get("Authorization") != "Bearer current":
			w.WriteHeader(http.StatusUnauthorized)
		case discovery:
			_, _ = fmt.Fprintf(w, `{"issuer":"https://%s/%s","jwks_uri":"%[2]s://%[1]s/keys"}`, r.Host, scheme)
		case !strings.Contains(r.Header.Get("Accept"), "application/jwk-set+json"):
			w.WriteHeader(http.StatusNotAcceptable)
		default:
			_, _ = io.WriteString(w, jwks)
		}
	}))
	defer s.Close()
	network := Network{TLS: func(string) *tls.Config { return s.Client().Transport.(*http.Transport).TLSClientConfig }}
	file := filepath.Join(t.TempDir(), "token")
	for _, test := range []struct{ token, keysScheme, want string }{
		{"expired", "https", "tokenFile"},
		{"current", "https", "<nil>"},
		{"current", "http", "set jwksUrl"},
	} {
		if err := os.WriteFile(file, []byte(test.token), 0o600); err != nil {
			t.Fatal(err)
		}
		p := New(Spec{Issuer: s.URL + "/" + test.keysScheme, TokenFile: file}, network, nil, zerolog.Nop())
		if _, err := p.fetch(t.Context()); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestTransportSecurity(t *testing.T) {
	for url, want := range map[string]security{
		"HTTPS://idp": encrypted, "http://localhost:80": local, "http://[::1]": local, "http://localhost.example": exposed, "http://idp": exposed, ":": exposed,
	} {
		if got := securityOf(url); got != want {
			t.Errorf("%s: got %d, want %d", url, got, want)
		}
	}
}
