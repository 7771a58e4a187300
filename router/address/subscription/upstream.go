package subscription

import (
	"strings"

	"sluice/router/address"
)

// A named subscription outside a tenant may match the tenant's topics, but the tenant's edge routers must not learn of it. They are
// told of an upstream subscription instead, which has only the part of the pattern that lies within the tenant. It represents all
// outside subscriptions that have this part in common.
//
// An edge router that has no room to learn all named subscriptions uses one more upstream subscription, the overflow subscription.
// That represents every named subscription that the interior router knows.

const (
	upstreamShare = "$upstream"
	// upstreamQualifier is the whole Container of an upstream subscription. No client can ask for it.
	upstreamQualifier = qualifier + "o"
	overflowQualifier = qualifier + "a" // likewise for the overflow subscription
	// maxUpstreamSource is a length of topic or pattern that leaves room for the other fields within MaxName.
	maxUpstreamSource = MaxName*3/4 - 100
)

// IsUpstream reports whether s is an upstream subscription.
func (s *Spec) IsUpstream() bool { return s.Container == upstreamQualifier || s.IsOverflow() }

// Overflow returns the overflow subscription, as an edge router names it.
func Overflow() Spec {
	return Spec{Address: address.AnyTokens, Share: upstreamShare, Container: overflowQualifier}
}

// IsOverflow reports whether s is the overflow subscription of an edge router.
func (s *Spec) IsOverflow() bool { return s.Container == overflowQualifier }

// DeclareUpstream makes s an upstream subscription if a configuration has given it that name.
func (s *Spec) DeclareUpstream() {
	if s.Share == upstreamShare {
		s.Container = upstreamQualifier
	}
}

// Upstream returns the upstream subscription that represents s in a tenant. It returns false if s is within that tenant, or matches
// none of its topics.
func (s *Spec) Upstream(tenant string) (Spec, bool) {
	prefix, outside := strings.CutPrefix(tenant, s.Tenant)
	if !outside || prefix == "" || !s.matchesFirst(prefix[0]) {
		return Spec{}, false
	}
	pattern := s.Address
	for prefix != "" && pattern != address.AnyTokens {
		var want, word string
		want, pattern = cutWord(pattern)
		word, prefix = cutWord(prefix)
		if !matchesWord(want, word) || pattern == "" || prefix == "" || pattern[0] != prefix[0] {
			return Spec{}, false
		}
		pattern, prefix = pattern[1:], prefix[1:]
	}
	up := Spec{Tenant: tenant, Address: pattern, Share: upstreamShare, Container: upstreamQualifier, Implicit: s.Implicit}
	if !s.Implicit && len(tenant)+len(pattern) > maxUpstreamSource {
		up.Address = address.AnyTokens
	}
	return up, pattern != ""
}

// Topics returns s without the fields that have no effect on the topics that it matches.
func (s *Spec) Topics() Spec {
	topics := Spec{Tenant: s.Tenant, Address: s.Address, Implicit: s.Implicit}
	if s.IsUpstream() {
		topics.Container = s.Container
	}
	return topics
}
