package access

import (
	"strings"

	"sluice/router/address"
)

// MayServe reports whether the peer may send to (if sends is true) or receive from some address that a link route matches.
// The tenant is the prefix of all addresses of the peer. MayServe compares only the words before the first wildcard, and so
// errs towards true: Principal.Decide makes the exact decision for each link.
func (r *Rights) MayServe(sends bool, tenant string, route address.Pattern) bool {
	if !r.confines() {
		return true
	}
	names, wanted := r.Sources, patternHead(route.String())
	if sends {
		names = r.Targets
	}
	return r.asUser(func(_, user string) bool {
		return names.anyHead(user, func(head string) bool {
			head = normalized(tenant + head)
			return strings.HasPrefix(head, wanted) || strings.HasPrefix(wanted, head)
		})
	}, "")
}

// anyHead reports whether f returns true for the head of some item, which is its literal prefix before any wildcard. If the
// last word of a head is complete, the head ends with a separator.
func (n *Names) anyHead(user string, f func(head string) bool) (found bool) {
	if n == nil {
		return false
	}
	found = n.all && f("")
	for name := range n.exact {
		found = found || f(name+"/")
	}
	for _, begin := range n.begin.sorted {
		found = found || f(begin)
	}
	if n.patterns != nil {
		n.patterns.All(func(p address.Pattern, _ struct{}) bool {
			found = found || f(patternHead(p.String()))
			return !found
		})
	}
	for _, o := range n.own {
		found = found || (user != "" && f(o.head(user)))
	}
	return found
}

func (o *ownName) head(user string) string {
	switch {
	case !o.pattern.IsZero() && o.after != "":
		return user + "/"
	case !o.pattern.IsZero():
		return patternHead(normalized(o.before))
	case o.rest:
		return o.before + user + o.after
	}
	return o.before + user + o.after + "/"
}

// patternHead returns the words of a normalized pattern before its first wildcard, each with a slash after it.
func patternHead(pattern string) (head string) {
	for word := range strings.SplitSeq(pattern, "/") {
		if word == address.AnyToken || word == address.AnyTokens || word == "" {
			break
		}
		head += word + "/"
	}
	return head
}

// normalized returns text with each sequence of separators replaced by one slash, and without leading separators.
func normalized(text string) string {
	var b []byte
	for i := range len(text) {
		if !separator(text[i]) {
			b = append(b, text[i])
		} else if len(b) > 0 && b[len(b)-1] != '/' {
			b = append(b, '/')
		}
	}
	return string(b)
}
