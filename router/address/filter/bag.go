package filter

import (
	"hash/maphash"
	"slices"
)

// maxLeaf is the maximum number of values in a leaf, unless they are equal. It bounds how many values a change of a bag
// copies.
const maxLeaf = 32

// A bag is a persistent multiset: a change copies one path and leaves the old
// version intact. The zero bag is empty.
type bag[V comparable] struct {
	len      int
	values   []V                    // of a leaf, in the order in which they were added
	children *[1 << trieBits]bag[V] // by the hash of the value; nil in a leaf
}

// The operations that change a bag or a Set are functions, because Go compiles every method of a generic type again in each
// package that can reach the type.

func addTo[V comparable](b bag[V], v V) bag[V]      { return addAt(b, v, 0) }
func removeFrom[V comparable](b bag[V], v V) bag[V] { return removeAt(b, v, 0) }

// replaceIn returns b with next in place of old. If old is zero it only adds, and if next is zero it only removes.
func replaceIn[V comparable](b bag[V], old, next V) bag[V] {
	var zero V
	if old != zero {
		b = removeFrom(b, old)
	}
	if next != zero {
		b = addTo(b, next)
	}
	return b
}

func childIndex[V comparable](v V, shift int) uint64 {
	return maphash.Comparable(seed, v) >> shift & trieMask
}

func addAt[V comparable](b bag[V], v V, shift int) bag[V] {
	if b.children == nil && (b.len < maxLeaf || shift >= 64) {
		return bag[V]{len: b.len + 1, values: slices.Concat(b.values, []V{v})}
	}
	var children [1 << trieBits]bag[V]
	if b.children != nil {
		children = *b.children
	}
	for _, v := range append(slices.Clip(b.values), v) {
		i := childIndex(v, shift)
		children[i] = addAt(children[i], v, shift+trieBits)
	}
	return bag[V]{len: b.len + 1, children: &children}
}

func removeAt[V comparable](b bag[V], v V, shift int) bag[V] {
	if b.children == nil {
		if i := slices.Index(b.values, v); i >= 0 {
			return bag[V]{len: b.len - 1, values: slices.Concat(b.values[:i], b.values[i+1:])}
		}
		return b
	}
	children, i := *b.children, childIndex(v, shift)
	children[i] = removeAt(children[i], v, shift+trieBits)
	if children[i].len == b.children[i].len {
		return b
	}
	b = bag[V]{len: b.len - 1, children: &children}
	if b.len <= maxLeaf/2 {
		return bag[V]{len: b.len, values: b.appendTo(make([]V, 0, b.len))}
	}
	return b
}

func (b *bag[V]) appendTo(list []V) []V {
	if b.children != nil {
		for i := range b.children {
			list = b.children[i].appendTo(list)
		}
	}
	return append(list, b.values...)
}

// each calls yield for each value, and stops if yield returns false. It reports whether it has reached the end.
func (b *bag[V]) each(yield func(V) bool) bool {
	if b.children != nil {
		for i := range b.children {
			if !b.children[i].each(yield) {
				return false
			}
		}
	}
	for _, v := range b.values {
		if !yield(v) {
			return false
		}
	}
	return true
}
