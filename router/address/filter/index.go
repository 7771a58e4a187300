package filter

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
)

// An index finds the postings whose requirement is on one field. It is immutable,
// and nil is empty.
type index struct {
	field   *node
	byValue *trie[*posting] // the postings whose requirement has hashes
	byRange *intervalTree   // the other postings
}

func fieldHash(f field, name []byte) uint64 { return maphash.Bytes(seed, name) + uint64(f) }

// replace returns x with next in place of old, which has the same requirement. Either may be nil.
func (x *index) replace(old, next *posting) *index {
	r := cmp.Or(old, next).requirement
	changed := index{field: r.field}
	if x != nil {
		changed = *x
	}
	for _, h := range r.hashes {
		changed.byValue = changed.byValue.replace(h, old, next)
	}
	if r.hashes == nil {
		changed.byRange = changed.byRange.replace(old, next)
	}
	if changed.byValue == nil && changed.byRange == nil {
		return nil
	}
	return &changed
}

// maxOverlaps bounds the work of estimating the cost of a range.
const maxOverlaps = 256

// cost estimates how many groups are evaluated along with one that is indexed by r.
// A range that is open at one end is the last resort: it may admit most messages.
func (x *index) cost(r *requirement) (groups int) {
	if x != nil && r.hashes != nil {
		for _, h := range r.hashes {
			groups += x.byValue.get(h).len
		}
	} else if x != nil {
		for i := 0; i < len(r.intervals) && groups < maxOverlaps; i++ {
			x.byRange.overlapping(&r.intervals[i], func(*posting) bool { groups++; return groups < maxOverlaps })
		}
	}
	switch {
	case r.hashes != nil:
		return groups
	case slices.ContainsFunc(r.intervals, interval.halfOpen):
		return groups + math.MaxInt32/2
	}
	return groups + 1 // a hash is quicker to look up
}

// candidates calls yield once for each posting whose requirement m may meet. It stops and returns false if yield returns
// false, or if the budget of m is exhausted.
func (x *index) candidates(m *Message, yield func(*posting) bool) bool {
	if !m.load(x.field.field.section()) {
		return true
	}
	var v value
	m.read(&v, x.field.field, x.field.value.bytes)
	if v.kind == kindNull {
		return true
	}
	if !m.spend(1 + len(v.bytes)/bytesPerStep) {
		return false
	}
	if x.byRange != nil {
		if i := v.interval(); !x.byRange.overlapping(&i, yield) {
			return false
		}
	}
	if h, ok := v.hash(); ok {
		postings := x.byValue.get(h)
		return postings.each(yield)
	}
	return x.byValue.leaves(func(leaf *trie[*posting]) bool {
		return leaf.values.each(func(p *posting) bool { return leaf.hash != p.hashes[0] || yield(p) })
	})
}
