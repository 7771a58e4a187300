package oauth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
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

// errNoKeys is a valid key set without signing keys: the provider has withdrawn them all.
var errNoKeys = errors.New("has no key that can sign tokens")

// parseKeys reads a JWK set (RFC 7517 §5). Keys of kinds that are not known are left out, as the
// RFC says, and so are those that do not sign. The text of an error goes on after the address of the set.
func parseKeys(data []byte) (keys []key, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(data, &set); err != nil || set.Keys == nil && !hasNullKeys(data) {
		return nil, fmt.Errorf("must be a set of keys (JWK set), but begins with %.40q", data)
	}
	for _, raw := range set.Keys {
		var head struct {
			ID  string `json:"kid"`
			Alg string `json:"alg"`
			Use string `json:"use"`
		}
		if json.Unmarshal(raw, &head) != nil || head.Use != "" && head.Use != "sig" {
			continue
		}
		k, err := jwkset.NewJWKFromRawJSON(raw, jwkset.JWKReadOptions{Validate: jwkset.JWKValidateOptions{SkipAll: true}})
		if err != nil {
			continue
		}
		family := ""
		switch k.Key().(type) {
		case *rsa.PublicKey:
			family = "RS PS"
		case *ecdsa.PublicKey:
			family = "ES"
		case ed25519.PublicKey:
			family = "Ed"
		default:
			continue
		}
		if keys = append(keys, key{id: head.ID, alg: head.Alg, family: family, public: k.Key()}); len(keys) == maxKeys {
			break
		}
	}
	if keys == nil {
		return nil, errNoKeys
	}
	return keys, nil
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
