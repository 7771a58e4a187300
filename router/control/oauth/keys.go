package oauth

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/MicahParks/jwkset"
)

// A key is one that a provider signs with.
type key struct {
	id     string // empty: it has none
	alg    string // empty: every one that suits the key
	family string // the first two letters of those
	public any
}

// maxKeys is how many keys of a provider count. They have two or three.
const maxKeys = 100

// maxSkipped is how many unusable keys the log names.
const maxSkipped = 10

// errNoKeys is a valid key set without signing keys: the provider has withdrawn them all.
var errNoKeys = errors.New("has no key that can sign tokens")

// parseKeys reads a JWK set (RFC 7517 §5). Keys of kinds that are not known are left out, as the
// RFC says, and so are those that do not sign. It returns the reason for each key that it leaves out, unless the key is meant
// for encryption. The text of an error goes on after the address of the set.
func parseKeys(data []byte) (keys []key, skipped []string, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(data, &set); err != nil || set.Keys == nil && !hasNullKeys(data) {
		return nil, nil, fmt.Errorf("must be a set of keys (JWK set), but begins with %.40q", data)
	}
	for i, raw := range set.Keys {
		switch k, err := parseKey(raw); {
		case err == nil:
			keys = append(keys, k)
		case !errors.Is(err, errOtherUse) && len(skipped) < maxSkipped:
			skipped = append(skipped, fmt.Sprintf("key %d (kid %.64q): %.200v", i+1, k.id, err))
		}
		if len(keys) == maxKeys {
			break
		}
	}
	if keys == nil {
		return nil, skipped, errNoKeys
	}
	return keys, skipped, nil
}

var errOtherUse = errors.New("it is not for signatures")

// parseKey reads one JWK. It returns the key's ID with an error too.
func parseKey(raw json.RawMessage) (key, error) {
	var head struct {
		ID  string `json:"kid"`
		Alg string `json:"alg"`
		Use string `json:"use"`
	}
	var members map[string]json.RawMessage
	err := cmp.Or(json.Unmarshal(raw, &head), json.Unmarshal(raw, &members))
	k := key{id: head.ID, alg: head.Alg}
	switch {
	case err != nil:
		return k, err
	case head.Use != "" && head.Use != "sig":
		return k, errOtherUse
	}
	// The router trusts a key for where it comes from, and not for its certificate. But jwkset would parse that, and
	// crypto/x509 refuses some that providers publish, such as those with a negative serial number.
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, "x5") })
	if raw, err = json.Marshal(members); err != nil {
		return k, err
	}
	jwk, err := jwkset.NewJWKFromRawJSON(raw, jwkset.JWKReadOptions{Validate: jwkset.JWKValidateOptions{SkipAll: true}})
	if err != nil {
		return k, err
	}
	switch k.public = jwk.Key(); k.public.(type) {
	case *rsa.PublicKey:
		k.family = "RS PS"
	case *ecdsa.PublicKey:
		k.family = "ES"
	case ed25519.PublicKey:
		k.family = "Ed"
	default:
		return k, errors.New("it is not a public key of the type RSA, EC or Ed25519")
	}
	return k, nil
}

// hasNullKeys recognizes {"keys": null}, which is how providers written in Go publish an empty set.
func hasNullKeys(data []byte) bool {
	var members map[string]json.RawMessage
	return json.Unmarshal(data, &members) == nil && string(members["keys"]) == "null"
}

// suits tells whether a token may be signed with the key.
func (k *key) suits(kid, alg string) bool {
	return (kid == "" || kid == k.id) && (k.alg == "" || k.alg == alg) && strings.Contains(k.family, alg[:2])
}
