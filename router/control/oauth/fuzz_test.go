package oauth

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"
)

// Nothing that a client can send, signed or not, makes trouble; and what has no right issuer and
// algorithm never gets as far as a key.
func FuzzToken(f *testing.F) {
	for _, claims := range []string{
		`{"iss":"i","aud":"a","sub":"u","exp":9999999999}`, `{"iss":"i","aud":["a"],"exp":1e300,"nbf":-1e300,"sub":7}`, `{"iss":"i","aud":{},"exp":"x"}`, `null`, `[]`,
	} {
		f.Add(`{"alg":"ES256","kid":"k"}`, claims, "c2ln", "a.b.c")
	}
	f.Fuzz(func(t *testing.T, header, claims, signature, path string) {
		s := &Spec{Issuer: "i", Audiences: []string{"a"}, UserClaim: "sub", GroupsClaim: path}
		encode := base64.RawURLEncoding.EncodeToString
		for _, token := range []string{encode([]byte(header)) + "." + encode([]byte(claims)) + "." + signature, header, claims} {
			Is(token)
			c, refused := s.read(token)
			if refused != nil {
				continue
			}
			if issuer, _ := c.claims.GetIssuer(); issuer != "i" || strings.HasPrefix(c.Method.Alg(), "HS") || c.Method.Alg() == "none" {
				t.Fatalf("%q is taken for one that a key could make right", token)
			}
			v := s.judge(c.claims)
			if id, err := v.at(time.Now()); err == nil && id.User == "" {
				t.Fatalf("%q names nobody", claims)
			}
			c.signedBy([]key{{family: "ES"}})
		}
	})
}

// Whatever a provider answers, what counts as a key can be used as one.
func FuzzKeys(f *testing.F) {
	f.Add(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`)
	f.Add(`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB","kid":"a"},{"kty":"EC","crv":"P-256","x":"AA","y":"AA"},{"kty":"oct","k":"AA"},7]}`)
	f.Add(`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB","x5c":["AAAA"],"x5t":7},null]}`)
	f.Fuzz(func(t *testing.T, text string) {
		keys, _, err := parseKeys([]byte(text))
		if (err == nil) != (len(keys) > 0) {
			t.Fatalf("%d keys, %v", len(keys), err)
		}
		s := &Spec{Issuer: "i"}
		encode := base64.RawURLEncoding.EncodeToString
		for _, alg := range Algorithms {
			c, refused := s.read(encode([]byte(`{"alg":"`+alg+`"}`)) + "." + encode([]byte(`{"iss":"i"}`)) + "." + strings.Repeat("A", 88))
			if refused != nil {
				t.Fatal(refused)
			}
			if c.signedBy(keys) {
				t.Fatalf("a signature of nothing is right for %s", text)
			}
		}
	})
}
