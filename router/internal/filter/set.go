package filter

import (
	"bytes"
	"hash/maphash"
	"math"
	"slices"
	"sync/atomic"
)

// A Set finds the members whose filters match a message. Equal filters are
// evaluated once. A filter that requires a field to equal a constant, to be in a
// range or to begin with a prefix is evaluated only if it does.
//
// A Set is immutable: With and Without take logarithmic time, and return a new one
// that shares most of its memory with the old. nil is empty.
type Set[T comparable] struct {
	len        int
	unfiltered bag[T]
	byKey      *trie[*group[T]] // all groups
	indexes    bag[*index[T]]   // the groups with a requirement
	byField    *trie[*index[T]] // the same indexes
	unindexed  *trie[*group[T]] // the other groups, byAge
	groupsMade uint64
}

// A group is the members with equal filters.
type group[T comparable] struct {
	filter  *Filter
	members bag[T]
	serial  uint64
	steps   *atomic.Int64 // that Cursors have spent on the filter; the same in all versions of the group
	requirement
}

// With returns s with member added under f, which may be nil. A member may be
// added any number of times, and is returned once for each that matches.
func (s *Set[T]) With(f *Filter, member T) *Set[T] {
	return s.change(f, func(members bag[T]) bag[T] { return members.with(member) })
}

// Without undoes one With of member and an equal filter, if there was one.
func (s *Set[T]) Without(f *Filter, member T) *Set[T] {
	return s.change(f, func(members bag[T]) bag[T] { return members.without(member) })
}

func (s *Set[T]) change(f *Filter, edit func(bag[T]) bag[T]) *Set[T] {
	var next Set[T]
	if s != nil {
		next = *s
	}
	if f == nil {
		next.unfiltered = edit(next.unfiltered)
		next.len += next.unfiltered.len - s.Unfiltered()
	} else {
		next.changeGroup(f, edit)
	}
	if next.len == 0 {
		return nil
	}
	return &next
}

// changeGroup modifies s, which is not yet shared, but nothing that it points to.
func (s *Set[T]) changeGroup(f *Filter, edit func(bag[T]) bag[T]) {
	hash := maphash.String(seed, f.key)
	old := s.byKey.find(hash, func(g *group[T]) bool { return g.filter.key == f.key })
	next := &group[T]{filter: f}
	if old != nil {
		*next = *old
	}
	before := next.members.len
	if next.members = edit(next.members); next.members.len == before {
		return
	}
	s.len += next.members.len - before
	if old == nil {
		s.groupsMade++
		next.steps = new(atomic.Int64)
		next.serial, next.requirement = s.groupsMade, s.mostSelective(requirements(f.root))
	}
	field, serial := next.field, next.serial
	if next.members.len == 0 {
		next = nil
	}
	s.byKey = s.byKey.replace(hash, old, next)
	if field == nil {
		s.unindexed = s.unindexed.replace(byAge(serial), old, next)
		return
	}
	oldIndex := s.indexOf(field.field, field.value.bytes)
	nextIndex := oldIndex.replace(old, next)
	s.indexes = s.indexes.replace(oldIndex, nextIndex)
	s.byField = s.byField.replace(fieldHash(field.field, field.value.bytes), oldIndex, nextIndex)
}

// byAge is a hash that keeps groups of similar age together in a trie. They are
// close in memory too, which makes evaluating them in turn faster.
func byAge(serial uint64) uint64 { return serial / maxLeaf }

func (s *Set[T]) indexOf(f field, name []byte) *index[T] {
	return s.byField.find(fieldHash(f, name), func(x *index[T]) bool {
		return x.field.field == f && bytes.Equal(x.field.value.bytes, name)
	})
}

// mostSelective chooses the requirement that the fewest groups share, so that
// filters like "type = 'order' AND customer = 17" are indexed by customer.
func (s *Set[T]) mostSelective(options []requirement) (best requirement) {
	lowest := math.MaxInt
	for _, r := range options {
		if len(options) == 1 {
			best = r
		} else if cost := s.indexOf(r.field.field, r.field.value.bytes).cost(&r); cost < lowest {
			best, lowest = r, cost
		}
	}
	if best.hashes != nil {
		best.intervals = nil
	}
	best.intervals = slices.Clone(best.intervals) // without spare capacity
	return best
}

// Len returns the number of pairs of filter and member.
func (s *Set[T]) Len() int {
	if s == nil {
		return 0
	}
	return s.len
}

// Unfiltered returns the number of members under the nil filter.
func (s *Set[T]) Unfiltered() int {
	if s == nil {
		return 0
	}
	return s.unfiltered.len
}

// AppendUnfiltered appends the members under the nil filter.
func (s *Set[T]) AppendUnfiltered(members []T) []T {
	if s == nil {
		return members
	}
	return s.unfiltered.appendTo(members)
}

// Match appends the members whose filters match m, and those whose filters were
// TooCostly, in no particular order. The result is incomplete if m is Exhausted.
func (s *Set[T]) Match(m *Message, matched, tooCostly []T) (_, _ []T) {
	if s == nil {
		return matched, tooCostly
	}
	matched = s.unfiltered.appendTo(matched)
	s.candidates(m, func(g *group[T]) bool {
		switch g.filter.Match(m) {
		case Matched:
			matched = g.members.appendTo(matched)
		case TooCostly:
			tooCostly = g.members.appendTo(tooCostly)
		case Postponed:
			return false
		}
		return true
	})
	return matched, tooCostly
}

// candidates calls yield for each group that may match, until it returns false,
// and reports whether it never did.
func (s *Set[T]) candidates(m *Message, yield func(*group[T]) bool) bool {
	if s.len == 1 { // a lookup costs as much as the filter
		return s.byKey.each(yield)
	}
	return s.indexesFor(m, func(x *index[T]) bool { return x.candidates(m, yield) }) && s.unindexed.each(yield)
}

// indexesFor yields at least the indexes of the fields that m has. It goes through
// the indexes or through the fields, whichever are fewer.
func (s *Set[T]) indexesFor(m *Message, yield func(*index[T]) bool) bool {
	const fixed = 2 * int(standardFields) // each also asJMS
	if s.indexes.len <= fixed || !m.load(inApplication) || s.indexes.len <= fixed+len(m.props) {
		return s.indexes.each(yield)
	}
	visit := func(f field, name []byte) bool {
		x := s.indexOf(f, name)
		return x == nil || yield(x)
	}
	for f := range standardFields {
		if !visit(f, nil) || !visit(f|asJMS, nil) {
			return false
		}
	}
	for _, p := range m.props {
		if name := m.bytes(p.key); m.property(name) == p.value && !visit(fieldApplication, name) { // not a duplicate
			return false
		}
	}
	return true
}
