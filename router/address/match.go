package address

// Match returns the value of the best pattern for an address, given as text
// without class and phase. Separators at the ends do not count. It allocates
// nothing for ordinary addresses and patterns.
func (t *Tree[V]) Match(text string) (value V, ok bool) {
	if t == nil || t.size == 0 {
		return value, false
	}
	return valueAt[V](new(matcher).find(&t.root, text))
}

// A matcher looks for the best pattern for one address. The address comes from a client,
// so the cost has a bound: a matcher visits each node at most once for each token. A node
// is reached over its parent alone, and only a "#" node can be reached several times from
// there: at each position, if another "#" stands above it. Such a node takes every later
// token as well. So what it could not match once, it cannot match later.
type matcher struct {
	steps  int                // nodes visited
	hashes int                // "#" nodes that are being tried, each below the one before
	failed map[*node]struct{} // "#" nodes below others that have matched nothing; nil before the first
}

// find returns the node at which the best pattern for text ends; nil if none matches.
func (m *matcher) find(root *node, text string) *node {
	text = trimSeparators(text)
	return m.match(root, text, text != "")
}

// match returns the first node below n, in order of preference, at which a
// pattern ends that matches all of text. more is false when no token is left,
// which is not the same as one empty token.
func (m *matcher) match(n *node, text string, more bool) *node {
	if !more {
		if n.set() {
			return n
		}
		if n.hash != nil && n.hash.set() { // "#" stands for no token, too
			return n.hash
		}
		return nil
	}
	m.steps++
	token, rest, restMore := cutToken(text)
	if c := n.literal[token]; c != nil {
		if found := m.match(c, rest, restMore); found != nil {
			return found
		}
	}
	if n.star != nil {
		if found := m.match(n.star, rest, restMore); found != nil {
			return found
		}
	}
	if n.hash != nil {
		return m.matchHash(n.hash, text)
	}
	return nil
}

// matchHash lets the "#" node h swallow as few tokens as it can, and all of
// them in the end.
func (m *matcher) matchHash(h *node, text string) *node {
	if _, failed := m.failed[h]; failed {
		return nil
	}
	if len(h.literal) > 0 {
		m.hashes++
		for more := true; more; {
			if found := m.match(h, text, true); found != nil {
				return found
			}
			_, text, more = cutToken(text)
		}
		m.hashes--
	}
	if h.set() {
		return h
	}
	if m.hashes > 0 {
		if m.failed == nil {
			m.failed = make(map[*node]struct{})
		}
		m.failed[h] = struct{}{}
	}
	return nil
}

// MatchAll calls f once for every pattern that matches an address, of those with "#" at most at
// their end.
func (t *Tree[V]) MatchAll(text string, f func(V)) {
	text = trimSeparators(text)
	t.root.matchAll(text, text != "", func(value any) { f(*value.(*V)) })
}

func (n *node) matchAll(text string, more bool, f func(any)) {
	for n != nil {
		if n.hash != nil && n.hash.set() {
			f(n.hash.value)
		}
		if !more {
			if n.set() {
				f(n.value)
			}
			return
		}
		var token string
		token, text, more = cutToken(text)
		n.star.matchAll(text, more, f)
		n = n.literal[token]
	}
}
