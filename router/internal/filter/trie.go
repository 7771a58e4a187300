package filter

import "slices"

const (
	trieBits = 4
	trieMask = 1<<trieBits - 1
)

// A trie is a persistent multimap from hashes to values: a change copies one path
// and leaves the old version intact. nil is empty.
type trie[V comparable] struct {
	children *[1 << trieBits]*trie[V] // nil in a leaf
	hash     uint64
	values   []V
}

func (t *trie[V]) get(hash uint64) []V {
	for rest := hash; t != nil && t.children != nil; rest >>= trieBits {
		t = t.children[rest&trieMask]
	}
	if t == nil || t.hash != hash {
		return nil
	}
	return t.values
}

// replace applies replaced to the values under hash.
func (t *trie[V]) replace(hash uint64, old, next V) *trie[V] {
	return t.put(hash, replaced(t.get(hash), old, next), 0)
}

func (t *trie[V]) put(hash uint64, values []V, shift int) *trie[V] {
	if t == nil || t.children == nil && t.hash == hash {
		if len(values) == 0 {
			return nil
		}
		return &trie[V]{hash: hash, values: values}
	}
	var children [1 << trieBits]*trie[V]
	if t.children != nil {
		children = *t.children
	} else {
		children[t.hash>>shift&trieMask] = t
	}
	i := hash >> shift & trieMask
	children[i] = children[i].put(hash, values, shift+trieBits)
	var leaf *trie[V]
	for _, c := range &children {
		if c == nil {
			continue
		}
		if leaf != nil || c.children != nil {
			return &trie[V]{children: &children}
		}
		leaf = c
	}
	return leaf
}

// each calls yield until it returns false, and reports whether it never did.
func (t *trie[V]) each(yield func(V) bool) bool {
	if t == nil {
		return true
	}
	if t.children != nil {
		for _, c := range t.children {
			if !c.each(yield) {
				return false
			}
		}
	}
	return every(t.values, yield)
}

func every[V any](values []V, yield func(V) bool) bool {
	for _, v := range values {
		if !yield(v) {
			return false
		}
	}
	return true
}

// replaced returns a copy of s with next in place of old. If old is zero it adds
// next, and if next is zero it removes old.
func replaced[V comparable](s []V, old, next V) []V {
	var zero V
	if old == zero {
		return slices.Concat(s, []V{next})
	}
	i := slices.Index(s, old)
	if next == zero {
		return slices.Concat(s[:i], s[i+1:])
	}
	return slices.Concat(s[:i], []V{next}, s[i+1:])
}
