package oauth

import (
	"encoding/base64"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

func TestHeadersOfTokens(t *testing.T) {
	part := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	s := Spec{Issuer: "me"}
	for header, valid := range map[string]bool{`{"alg":"RS256"}`: true, `{"alg":"RS256","crit":["x"]}`: false, `{"alg":"none"}`: false, `null`: false} {
		if _, refusal := s.read(part(header) + "." + part(`{"iss":"me"}`) + "." + part("signature")); (refusal == nil) != valid {
			t.Errorf("%s: got %v", header, refusal)
		}
	}
}

func TestTokenNeedsAnExpiryTime(t *testing.T) {
	s := Spec{Audiences: []string{"router"}, UserClaim: "sub"}
	claims := jwt.MapClaims{"aud": "router", "sub": "ann"}
	if v := s.judge(claims); v.refused == nil {
		t.Errorf("without exp: got %+v", v)
	}
	claims["exp"] = 100.0
	if v := s.judge(claims); v.refused != nil || v.Expires.Unix() != 100 {
		t.Errorf("with exp: got %+v", v)
	}
}
