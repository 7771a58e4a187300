package oauth

import "time"

// A Spec is what a configuration says of a provider.
type Spec struct {
	Name        string
	Issuer      string   // as tokens have it
	Audiences   []string // a token is for one of them
	JWKSURL     string   // where the keys are; empty: where the issuer says
	UserClaim   string   // paths, with dots
	GroupsClaim string   // empty: tokens say nothing of groups
	ClockSkew   time.Duration
	Algorithms  []string `attr:",words"` // that tokens may be signed with; nil: all of Algorithms
	SSLProfile  string   // for https; empty: the authorities of the system

	TokenFile   string        // bearer token for requests to the provider; read for each one
	SplitGroups bool          // a string in GroupsClaim is a space-separated list
	MaxKeyAge   time.Duration // how long keys stay valid while fetches fail; 0: no limit
	AllowHTTP   bool          // a configuration file may name an http URL that is not on loopback
}

// Algorithms are those that there are. With each of them only the provider can sign: a secret that
// it shared with the router could be stolen there, and none at all is what everybody has.
var Algorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}

func (s *Spec) algorithms() []string {
	if s.Algorithms == nil {
		return Algorithms
	}
	return s.Algorithms
}
