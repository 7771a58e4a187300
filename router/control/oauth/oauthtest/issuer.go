package oauthtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"
)

// Audience is whom tokens are for, unless they say something else.
const Audience = "sluice"

// An Issuer is an identity provider with one key at a time. It is an http.Handler, and safe for
// concurrent use.
type Issuer struct {
	URL string

	sync.Mutex // guards the fields below
	key        *ecdsa.PrivateKey
	number     int
	fetches    int
	down       bool
}

// New returns an issuer with a key.
func New(url string) *Issuer {
	i := &Issuer{URL: url}
	i.Rotate()
	return i
}

// Rotate gives the issuer another key in place of the one that it has.
func (i *Issuer) Rotate() {
	i.Lock()
	defer i.Unlock()
	i.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	i.number++
}

// Down has the issuer answer nothing but errors, or everything again.
func (i *Issuer) Down(down bool) {
	i.Lock()
	defer i.Unlock()
	i.down = down
}

// Fetches is how often somebody has asked for the keys.
func (i *Issuer) Fetches() int {
	i.Lock()
	defer i.Unlock()
	return i.fetches
}

// Token returns a token for a user, which expires in an hour unless claims say something else.
func (i *Issuer) Token(user string, claims map[string]any) string {
	i.Lock()
	defer i.Unlock()
	all := jwt.MapClaims{"iss": i.URL, "sub": user, "aud": Audience, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	t := jwt.NewWithClaims(jwt.SigningMethodES256, all)
	t.Header["kid"] = i.kid()
	text, err := t.SignedString(i.key)
	if err != nil {
		panic(err)
	}
	return text
}

func (i *Issuer) kid() string { return fmt.Sprintf("key-%d", i.number) }

// ServeHTTP answers with the discovery document, or with the keys.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.Lock()
	defer i.Unlock()
	var answer any
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		answer = map[string]string{"issuer": i.URL, "jwks_uri": i.URL + "/keys"}
	case "/keys":
		i.fetches++
		k, err := jwkset.NewJWKFromKey(i.key.Public(), jwkset.JWKOptions{Metadata: jwkset.JWKMetadataOptions{KID: i.kid(), USE: jwkset.UseSig}})
		if err != nil {
			panic(err)
		}
		answer = jwkset.JWKSMarshal{Keys: []jwkset.JWKMarshal{k.MarshalPublic()}}
	default:
		http.NotFound(w, r)
		return
	}
	if i.down {
		http.Error(w, "down", http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(answer)
}
