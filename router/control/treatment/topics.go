package treatment

import (
	"slices"
	"strings"

	"sluice/router/address"
)

// Version changes whenever the rules do.
func (r *Rules) Version() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.version
}

// MatchesTopic reports whether a pattern matches a topic of some address section.
func (r *Rules) MatchesTopic(pattern string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	wanted := words(pattern)
	for _, section := range r.topics {
		if both := intersect(wanted, section); both != nil {
			if t, _ := r.tree.Match(strings.Join(both, "/")); t.Topic { // a narrower section may override it
				return true
			}
		}
	}
	return false
}

func words(pattern string) []string {
	return strings.FieldsFunc(pattern, func(c rune) bool { return c == '.' || c == '/' })
}

// intersect returns a pattern within both a and b, or nil. The first # takes the rest of the other.
func intersect(a, b []string) (both []string) {
	for ; len(a)+len(b) > 0; a, b = a[1:], b[1:] {
		switch {
		case len(a) > 0 && a[0] == address.AnyTokens:
			return slices.Concat(both, b)
		case len(b) > 0 && b[0] == address.AnyTokens:
			return slices.Concat(both, a)
		case len(a) == 0 || len(b) == 0:
			return nil
		case a[0] == address.AnyToken:
			both = append(both, b[0])
		case b[0] == address.AnyToken || a[0] == b[0]:
			both = append(both, a[0])
		default:
			return nil
		}
	}
	return both
}
