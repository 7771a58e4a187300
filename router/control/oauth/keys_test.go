package oauth

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

func TestKeysThatSuitAToken(t *testing.T) {
	const jwk = `{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo", "kid": "a", "alg": "EdDSA"}`
	keys, _, err := parseKeys([]byte(`{"keys": [` + strings.Repeat(jwk+",", 100) + jwk + `]}`))
	if err != nil || len(keys) != 100 || keys[0].alg != "EdDSA" {
		t.Fatalf("%d keys, %v", len(keys), err)
	}
	anyRSA, onlyPS := key{id: "a", family: "RS PS"}, key{id: "a", family: "RS PS", alg: "PS256"}
	for _, c := range []struct {
		key      key
		kid, alg string
		want     bool
	}{
		{keys[0], "a", "EdDSA", true}, {anyRSA, "", "RS512", true}, {anyRSA, "b", "RS512", false}, {anyRSA, "a", "ES256", false},
		{onlyPS, "a", "PS256", true}, {onlyPS, "a", "RS256", false},
	} {
		if got := c.key.suits(c.kid, c.alg); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestVerdictsOfReplacedKeysAreNotRemembered(t *testing.T) {
	p := New(Spec{}, Network{}, nil, zerolog.Nop())
	p.keys = make([]key, 1)
	p.remember([32]byte{1}, verdict{}, p.keys)
	p.remember([32]byte{2}, verdict{}, make([]key, 1))
	_, current := p.recall([32]byte{1})
	if _, replaced := p.recall([32]byte{2}); !current || replaced {
		t.Errorf("remembered with the current keys: %v, with replaced keys: %v", current, replaced)
	}
}

// A certificate beside a key has no bearing on it, and each key that cannot be used has a reason.
func TestUnusableKeys(t *testing.T) {
	const good = `"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo", "kid": "a"`
	for members, reason := range map[string]string{
		good + `, "x5c": ["MAA="]`:           "",
		good + `, "x5c": ["not base64"]`:     "",
		good + `, "x5c": "MAA=", "x5t": [7]`: "",

		`"kty": "RSA", "kid": "b"`:            `key 1 (kid "b"): `,
		`"kty": "oct", "k": "AA", "kid": "c"`: `key 1 (kid "c"): `,
	} {
		keys, skipped, _ := parseKeys([]byte(`{"keys": [{` + members + `}, {"use": "enc"}]}`))
		if got := strings.Join(skipped, "\n"); len(keys)+len(skipped) != 1 || !strings.HasPrefix(got, reason) || (got == "") != (reason == "") {
			t.Errorf("%s: %d keys, skipped %q", members, len(keys), skipped)
		}
	}
}
