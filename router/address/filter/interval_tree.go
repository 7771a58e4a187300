package filter

import (
	"cmp"
	"hash/maphash"
	"strings"
)

// An intervalTree finds the postings whose intervals overlap a given one. It is a
// persistent treap, ordered by the low end and then by the key of the filter: a
// change copies one path. nil is empty.
type intervalTree struct {
	left, right *intervalTree
	maxHigh     *point // of the subtree
	priority    uint64 // random, and no lower than those of the children

	*interval // posting.intervals[at]
	posting   *posting
	at        int
}

func newIntervalTree(p *posting, at int) intervalTree {
	i := &p.intervals[at]
	return intervalTree{priority: maphash.Comparable(seed, i), interval: i, posting: p, at: at}
}

// replace returns t with the intervals of next in place of those of old. Either may be nil.
func (t *intervalTree) replace(old, next *posting) *intervalTree {
	for at := range cmp.Or(old, next).intervals {
		if old != nil {
			entry := newIntervalTree(old, at)
			t = t.remove(&entry)
		}
		if next != nil {
			entry := newIntervalTree(next, at)
			t = t.insert(&entry)
		}
	}
	return t
}

func (t *intervalTree) before(u *intervalTree) bool {
	if order := t.low.compare(&u.low); order != 0 {
		return order < 0
	}
	return strings.Compare(t.posting.group.filter.key, u.posting.group.filter.key) < 0
}

// withChildren returns a copy of the root of t.
func (t *intervalTree) withChildren(left, right *intervalTree) *intervalTree {
	next := *t
	next.left = left
	next.right = right
	next.maxHigh = &t.high
	for _, child := range [...]*intervalTree{left, right} {
		if child != nil && child.maxHigh.compare(next.maxHigh) > 0 {
			next.maxHigh = child.maxHigh
		}
	}
	return &next
}

func (t *intervalTree) insert(entry *intervalTree) *intervalTree {
	switch {
	case t == nil || entry.priority > t.priority:
		return entry.withChildren(t.split(entry))
	case entry.before(t):
		return t.withChildren(t.left.insert(entry), t.right)
	}
	return t.withChildren(t.left, t.right.insert(entry))
}

// split divides t into the entries that sort before entry, and the rest.
func (t *intervalTree) split(entry *intervalTree) (left, right *intervalTree) {
	switch {
	case t == nil:
		return nil, nil
	case t.before(entry):
		left, right = t.right.split(entry)
		return t.withChildren(t.left, left), right
	}
	left, right = t.left.split(entry)
	return left, t.withChildren(right, t.right)
}

// remove requires that t has the entry.
func (t *intervalTree) remove(entry *intervalTree) *intervalTree {
	switch {
	case t.interval == entry.interval:
		return t.left.join(t.right)
	case entry.before(t):
		return t.withChildren(t.left.remove(entry), t.right)
	}
	return t.withChildren(t.left, t.right.remove(entry))
}

// join requires that all of t is before all of right.
func (t *intervalTree) join(right *intervalTree) *intervalTree {
	switch {
	case t == nil || right == nil:
		return cmp.Or(t, right)
	case t.priority > right.priority:
		return t.withChildren(t.left, t.right.join(right))
	}
	return right.withChildren(t.join(right.left), right.right)
}

// overlapping calls yield once for each posting that overlaps i, and stops if yield returns false. It reports whether it has
// reached the end.
func (t *intervalTree) overlapping(i *interval, yield func(*posting) bool) bool {
	for ; t != nil && t.maxHigh.compare(&i.low) >= 0; t = t.right {
		if !t.left.overlapping(i, yield) {
			return false
		}
		if t.low.compare(&i.high) > 0 {
			break
		}
		if t.firstToReach(&i.low) && !yield(t.posting) {
			return false
		}
	}
	return true
}

// firstToReach reports whether the root of t is the first interval of its posting that does not end before p.
func (t *intervalTree) firstToReach(p *point) bool {
	return t.high.compare(p) >= 0 && (t.at == 0 || t.posting.intervals[t.at-1].high.compare(p) < 0)
}
