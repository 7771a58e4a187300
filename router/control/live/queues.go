package live

import (
	"cmp"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/control/config"
)

// queueSections returns the address sections of work queues and waypoints.
func (st *State) queueSections() (list []config.Address) {
	if st.Rules == nil {
		return nil
	}
	for _, id := range st.Rules.ConfigAddresses() {
		if a, _ := st.Rules.ConfigAddress(id); (a.IsWorkQueue() && !isDeclaration(&a)) || a.IngressPhase != a.EgressPhase {
			list = append(list, a)
		}
	}
	return list
}

func isDeclaration(a *config.Address) bool {
	d, _ := a.Declaration()
	return d != nil
}

// Queue implements problems.Directory. For a pattern with wildcards it errs on the safe side, and ignores that more specific
// sections may take all the common addresses away from the queue's section.
func (v *survey) Queue(p address.Pattern) string {
	if p.IsZero() || len(v.queues()) == 0 {
		return ""
	}
	tokens := strings.Split(p.String(), "/")
	if !slices.ContainsFunc(tokens, isWildcard) {
		if t := v.Rules.Of(address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: p.String()}); !t.WorkQueue && t.Ingress == t.Egress {
			return ""
		}
	}
	for _, a := range v.queues() {
		if overlap(strings.Split(a.Match.String(), "/"), tokens) {
			return cmp.Or(a.Prefix, a.Pattern, a.Match.String())
		}
	}
	return ""
}

func isWildcard(token string) bool { return token == address.AnyToken || token == address.AnyTokens }

// overlap reports whether some address matches both patterns, which are given as their tokens.
func overlap(a, b []string) bool {
	// While row i is computed, common[j] becomes whether a[:i] and b[:j] can match the same tokens. A position just behind
	// a # may take further tokens.
	common := make([]bool, len(b)+1)
	above := make([]bool, len(b)+1)
	for i := range len(a) + 1 {
		common, above = above, common
		for j := range common {
			anyA := i > 0 && a[i-1] == address.AnyTokens
			anyB := j > 0 && b[j-1] == address.AnyTokens
			switch {
			case anyA || anyB:
				common[j] = above[j] || (j > 0 && common[j-1])
			case i == 0 || j == 0:
				common[j] = i == j
			default:
				common[j] = above[j-1] && (a[i-1] == b[j-1] || isWildcard(a[i-1]) || isWildcard(b[j-1]))
			}
		}
	}
	return common[len(b)]
}
