package filter

const (
	trieBits = 4
	trieMask = 1<<trieBits - 1
)

// A trie is a persistent multimap from hashes to values: a change copies one path
// and leaves the old version intact. nil is empty.
type trie[V comparable] struct {
	children *[1 << trieBits]*trie[V] // nil in a leaf
	hash     uint64
	values   bag[V]
}

func (t *trie[V]) get(hash uint64) bag[V] {
	for rest := hash; t != nil && t.children != nil; rest >>= trieBits {
		t = t.children[rest&trieMask]
	}
	if t == nil || t.hash != hash {
		return bag[V]{}
	}
	return t.values
}

// replace applies replaceIn to the values under hash.
func (t *trie[V]) replace(hash uint64, old, next V) *trie[V] {
	return t.put(hash, replaceIn(t.get(hash), old, next), 0)
}

func (t *trie[V]) put(hash uint64, values bag[V], shift int) *trie[V] {
	if t == nil || (t.children == nil && t.hash == hash) {
		if values.len == 0 {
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

// find returns the first value under hash for which wanted returns true, or the zero value.
func (t *trie[V]) find(hash uint64, wanted func(V) bool) (found V) {
	values := t.get(hash)
	values.each(func(v V) bool {
		if !wanted(v) {
			return true
		}
		found = v
		return false
	})
	return found
}

// each calls yield for each value, and stops if yield returns false. It reports whether it has reached the end.
func (t *trie[V]) each(yield func(V) bool) bool {
	return t.leaves(func(leaf *trie[V]) bool { return leaf.values.each(yield) })
}

// leaves is like each, but yields the leaves, each of which holds the values of one hash.
func (t *trie[V]) leaves(yield func(*trie[V]) bool) bool {
	if t == nil {
		return true
	}
	if t.children == nil {
		return yield(t)
	}
	for _, c := range t.children {
		if !c.leaves(yield) {
			return false
		}
	}
	return true
}
