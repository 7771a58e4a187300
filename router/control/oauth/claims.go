package oauth

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// An Identity is who a token is for.
type Identity struct {
	User    string
	Groups  []string
	Expires time.Time // the clock skew included
}

// A Refusal says why a token lets nobody in. It does not contain the token.
type Refusal struct{ Why string }

func (r *Refusal) Error() string { return r.Why }

func refuse(format string, args ...any) *Refusal { return &Refusal{fmt.Sprintf(format, args...)} }

// maxToken is the longest token, in bytes.
const maxToken = 32 << 10

// maxUser is the longest name of a user, in bytes.
const maxUser = 1024

// Is tells whether a text looks like a token: a password does not.
func Is(text string) bool {
	t, _, _ := parser.ParseUnverified(text, jwt.MapClaims{})
	return t != nil && t.Header["alg"] != nil
}

var parser = jwt.NewParser()

// A claimed token is one whose signature has not been looked at.
type claimed struct {
	*jwt.Token
	claims jwt.MapClaims
	kid    string // empty: not given
	signed string // what the signature is for
}

// read takes a token apart. It refuses those that no key could make right.
func (s *Spec) read(token string) (*claimed, *Refusal) {
	if len(token) > maxToken {
		return nil, refuse("the token is longer than %d bytes", maxToken)
	}
	c := &claimed{claims: jwt.MapClaims{}}
	var err error
	if c.Token, _, err = parser.ParseUnverified(token, c.claims); c.Token == nil || c.Header == nil {
		return nil, refuse("the token is not a JWT")
	}
	alg, _ := c.Header["alg"].(string)
	switch _, critical := c.Header["crit"]; {
	case !slices.Contains(s.algorithms(), alg):
		return nil, refuse("the token is signed with the algorithm %.32q, which the oauthProvider does not allow", alg)
	case err != nil:
		return nil, refuse("the token is not a JWT")
	case critical: // RFC 7515 §4.1.11: who does not understand it refuses the token
		return nil, refuse("the token needs an extension (header crit), but the router supports none")
	}
	if issuer, _ := c.claims.GetIssuer(); issuer != s.Issuer {
		return nil, refuse("the issuer of the token must be %q, but is %.128q", s.Issuer, issuer)
	}
	c.kid, _ = c.Header["kid"].(string)
	c.signed = token[:strings.LastIndexByte(token, '.')]
	return c, nil
}

// signedBy tells whether one of the keys has signed the token.
func (c *claimed) signedBy(keys []key) bool {
	return slices.ContainsFunc(keys, func(k key) bool {
		return k.suits(c.kid, c.Method.Alg()) && c.Method.Verify(c.signed, c.Signature, k.public) == nil
	})
}

// A verdict is what is known of a token. Only the time can change it.
type verdict struct {
	Identity
	begins  time.Time // zero: at once
	refused *Refusal  // at any time
}

// at returns the identity at a time.
func (v *verdict) at(now time.Time) (Identity, error) {
	switch {
	case v.refused != nil:
		return Identity{}, v.refused
	case !now.Before(v.Expires):
		return Identity{}, refuse("the token has expired")
	case now.Before(v.begins):
		return Identity{}, refuse("the token is not valid yet")
	}
	return v.Identity, nil
}

// judge reads the claims of a token that the provider has signed.
func (s *Spec) judge(c jwt.MapClaims) (v verdict) {
	audiences, _ := c.GetAudience()
	if client, ok := c["client_id"].(string); ok && c["aud"] == nil && c["token_use"] == "access" {
		audiences = []string{client} // Amazon Cognito
	}
	ends, err := c.GetExpirationTime()
	begins, err2 := c.GetNotBefore()
	switch {
	case !slices.ContainsFunc(s.Audiences, func(a string) bool { return slices.Contains(audiences, a) }):
		v.refused = refuse("the token is for the audience %.128q, which the oauthProvider does not allow", strings.Join(audiences, " "))
		return v
	case err != nil || ends == nil:
		v.refused = refuse("the token has no expiry time (claim exp)")
		return v
	case err2 != nil:
		v.refused = refuse("the claim nbf of the token (not valid before) is not a time")
		return v
	}
	v.Expires = ends.Add(s.ClockSkew)
	if begins != nil {
		v.begins = begins.Add(-s.ClockSkew)
	}
	var is bool
	if v.User, is = claim(c, s.UserClaim).(string); !is || v.User == "" || len(v.User) > maxUser {
		v.refused = refuse("the token has no user name: its claim %q is missing, or is not a string", s.UserClaim)
		return v
	}
	if s.GroupsClaim != "" {
		v.Groups = names(claim(c, s.GroupsClaim), s.SplitGroups || s.GroupsClaim == "scope" || s.GroupsClaim == "scp")
	}
	return v
}

// claim returns what a path with dots leads to. Names may have dots themselves, such as
// https://example.com/groups.
func claim(in map[string]any, path string) any {
	if v, is := in[path]; is {
		return v
	}
	for i, c := range path {
		if c != '.' {
			continue
		}
		if inner, is := in[path[:i]].(map[string]any); is {
			if v := claim(inner, path[i+1:]); v != nil {
				return v
			}
		}
	}
	return nil
}

// names reads a list of strings, or one string. ADFS writes a single group that way, spaces included.
func names(v any, split bool) (list []string) {
	switch v := v.(type) {
	case string:
		if split {
			return strings.Fields(v)
		}
		return []string{v}
	case []any:
		for _, item := range v {
			if name, is := item.(string); is {
				list = append(list, name)
			}
		}
	}
	return list
}
