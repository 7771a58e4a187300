package filter

import (
	"hash/maphash"
	"math"
	"slices"
)

// A Set finds the members whose filters match a message. Equal filters are
// evaluated once, and a filter that requires a field to equal a constant is
// evaluated only if it does.
//
// A Set is immutable: With and Without return a new one that shares most of its
// memory with the old. nil is empty.
type Set[T comparable] struct {
	len        int
	unfiltered []T
	byKey      *trie[*group[T]] // all groups
	indexes    []*index[T]      // the groups with a requirement
	unindexed  []*group[T]      // the others
}

// A group is the members with equal filters.
type group[T comparable] struct {
	filter  *Filter
	members []T
	requirement
}

// An index finds groups by the value of one field.
type index[T comparable] struct {
	field   *node
	byValue *trie[*group[T]]
}

// With returns s with member added under f, which may be nil. A member may be
// added any number of times, and is returned once for each that matches.
func (s *Set[T]) With(f *Filter, member T) *Set[T] {
	return s.change(f, func(members []T) []T { return slices.Concat(members, []T{member}) })
}

// Without undoes one With of member and an equal filter, if there was one.
func (s *Set[T]) Without(f *Filter, member T) *Set[T] {
	return s.change(f, func(members []T) []T {
		if i := slices.Index(members, member); i >= 0 {
			return slices.Concat(members[:i], members[i+1:])
		}
		return members
	})
}

func (s *Set[T]) change(f *Filter, edit func([]T) []T) *Set[T] {
	var next Set[T]
	if s != nil {
		next = *s
	}
	if f == nil {
		next.unfiltered = edit(next.unfiltered)
		next.len += len(next.unfiltered) - s.Unfiltered()
	} else {
		next.changeGroup(f, edit)
	}
	if next.len == 0 {
		return nil
	}
	return &next
}

// changeGroup modifies s, which is not yet shared, but nothing that it points to.
func (s *Set[T]) changeGroup(f *Filter, edit func([]T) []T) {
	hash := maphash.String(seed, f.key)
	var old *group[T]
	next := &group[T]{filter: f}
	for _, g := range s.byKey.get(hash) {
		if g.filter.key == f.key {
			old, *next = g, *g
		}
	}
	before := len(next.members)
	if next.members = edit(next.members); len(next.members) == before {
		return
	}
	s.len += len(next.members) - before
	if old == nil {
		next.requirement = s.mostSelective(requirements(f.root))
	}
	r := next.requirement
	if len(next.members) == 0 {
		next = nil
	}
	s.byKey = s.byKey.replace(hash, old, next)
	if r.field == nil {
		s.unindexed = replaced(s.unindexed, old, next)
		return
	}
	oldIndex, nextIndex := s.indexOf(r.field), &index[T]{field: r.field}
	if oldIndex != nil {
		*nextIndex = *oldIndex
	}
	for _, h := range r.hashes {
		nextIndex.byValue = nextIndex.byValue.replace(h, old, next)
	}
	if nextIndex.byValue == nil {
		nextIndex = nil
	}
	s.indexes = replaced(s.indexes, oldIndex, nextIndex)
}

func (s *Set[T]) indexOf(field *node) *index[T] {
	for _, x := range s.indexes {
		if sameField(x.field, field) {
			return x
		}
	}
	return nil
}

// mostSelective chooses the requirement that the fewest groups share, so that
// filters like "type = 'order' AND customer = 17" are indexed by customer.
func (s *Set[T]) mostSelective(options []requirement) (best requirement) {
	fewest := math.MaxInt
	for _, r := range options {
		shared := 0
		if x := s.indexOf(r.field); x != nil {
			for _, h := range r.hashes {
				shared += len(x.byValue.get(h))
			}
		}
		if shared < fewest {
			best, fewest = r, shared
		}
	}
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
	return len(s.unfiltered)
}

// Match appends the members whose filters match m, and those whose filters were
// TooCostly, in no particular order.
func (s *Set[T]) Match(m *Message, matched, tooCostly []T) (_, _ []T) {
	if s == nil {
		return matched, tooCostly
	}
	matched = append(matched, s.unfiltered...)
	s.candidates(m, func(g *group[T]) bool {
		switch g.filter.Match(m) {
		case Matched:
			matched = append(matched, g.members...)
		case TooCostly:
			tooCostly = append(tooCostly, g.members...)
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
	var v value
	for _, x := range s.indexes {
		if !m.load(x.field.field.section()) {
			continue
		}
		if m.read(&v, x.field.field, x.field.value.bytes); v.kind == kindNull {
			continue
		}
		if h, ok := v.hash(); ok {
			if !every(x.byValue.get(h), yield) {
				return false
			}
		} else if !s.byKey.each(func(g *group[T]) bool { return g.field == nil || !sameField(g.field, x.field) || yield(g) }) {
			return false
		}
	}
	return every(s.unindexed, yield)
}
