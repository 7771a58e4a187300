package topic

import (
	"fmt"
	"slices"
	"strings"
)

// A Method is how patterns are written.
type Method struct {
	Separator string
	One, Any  string // wildcards
	AnyIsLast bool
}

// The methods that there are.
var (
	AMQP = Method{Separator: ".", One: "*", Any: "#"}
	MQTT = Method{Separator: "/", One: "+", Any: "#", AnyIsLast: true}
)

// Check tells what is wrong with a pattern.
func (m Method) Check(pattern string) error {
	if m.AnyIsLast {
		if i := strings.Index(pattern, m.Any); i >= 0 && i < len(pattern)-len(m.Any) {
			return fmt.Errorf("%s must be the last word", m.Any)
		}
	}
	return nil
}

// A Tree has values by pattern. It is not safe for concurrent use while it changes.
type Tree[V comparable] struct {
	method Method
	root   node[V]
}

type node[V comparable] struct {
	tokens   map[string]*node[V]
	one, any *node[V] // behind a wildcard
	values   []V      // of the patterns that end here
}

// NewTree returns an empty tree.
func NewTree[V comparable](m Method) *Tree[V] { return &Tree[V]{method: m} }

// Add adds a value. The empty pattern is that of the empty subject.
func (t *Tree[V]) Add(pattern string, v V) {
	n := &t.root
	for more := pattern != ""; more; {
		var token string
		token, pattern, more = strings.Cut(pattern, t.method.Separator)
		next := n.next(t.method, token)
		if next == nil {
			next = new(node[V])
			n.set(t.method, token, next)
		}
		n = next
	}
	n.values = append(n.values, v)
}

// Remove takes a value out again that has been added with this pattern.
func (t *Tree[V]) Remove(pattern string, v V) { t.remove(&t.root, pattern, pattern != "", v) }

func (t *Tree[V]) remove(n *node[V], pattern string, more bool, v V) {
	if !more {
		if i := slices.Index(n.values, v); i >= 0 {
			n.values = slices.Delete(n.values, i, i+1)
		}
		return
	}
	token, rest, more := strings.Cut(pattern, t.method.Separator)
	if next := n.next(t.method, token); next != nil {
		if t.remove(next, rest, more, v); next.empty() {
			n.set(t.method, token, nil)
		}
	}
}

// next is the node behind a token of a pattern; nil if there is none.
func (n *node[V]) next(m Method, token string) *node[V] {
	switch token {
	case m.One:
		return n.one
	case m.Any:
		return n.any
	}
	return n.tokens[token]
}

func (n *node[V]) set(m Method, token string, next *node[V]) {
	switch {
	case token == m.One:
		n.one = next
	case token == m.Any:
		n.any = next
	case next == nil:
		delete(n.tokens, token)
	case n.tokens == nil:
		n.tokens = map[string]*node[V]{token: next}
	default:
		n.tokens[token] = next
	}
}

func (n *node[V]) empty() bool { return n.last() && len(n.values) == 0 }

// last tells whether all patterns that lead to n end there.
func (n *node[V]) last() bool { return len(n.tokens) == 0 && n.one == nil && n.any == nil }

// Match calls found for each value whose pattern the subject matches, once or, for patterns
// with several "#", several times. Who sends the subject chooses it, so there is a bound to
// the work: each node is looked at no more than once for each token.
func (t *Tree[V]) Match(subject string, found func(V)) {
	m := matcher[V]{separator: t.method.Separator, found: found}
	m.match(&t.root, subject, subject != "")
}

type matcher[V comparable] struct {
	separator string
	found     func(V)
	seen      map[place[V]]struct{} // behind "#", which may lead to one place in several ways
}

// place is a node and what is left of the subject there.
type place[V comparable] struct {
	n    *node[V]
	left int // bytes; -1 for the end
}

func (m *matcher[V]) match(n *node[V], subject string, more bool) {
	if n.any != nil {
		m.matchAny(n.any, subject, more)
	}
	if !more {
		for _, v := range n.values {
			m.found(v)
		}
		return
	}
	token, rest, restMore := strings.Cut(subject, m.separator)
	if c := n.tokens[token]; c != nil {
		m.match(c, rest, restMore)
	}
	if n.one != nil {
		m.match(n.one, rest, restMore)
	}
}

// matchAny lets "#", which leads to n, stand for no token, then for one, and so on.
func (m *matcher[V]) matchAny(n *node[V], subject string, more bool) {
	if n.last() { // it is the last token: the rest does not matter
		subject, more = "", false
	}
	for {
		at := place[V]{n, len(subject)}
		if !more {
			at.left = -1
		}
		if _, again := m.seen[at]; again {
			return
		}
		if m.seen == nil {
			m.seen = make(map[place[V]]struct{})
		}
		m.seen[at] = struct{}{}
		m.match(n, subject, more)
		if !more {
			return
		}
		_, subject, more = strings.Cut(subject, m.separator)
	}
}
