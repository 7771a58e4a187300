package filter

// A Set finds the members whose filters match a message. Equal filters are
// evaluated once. A filter that requires a field to equal a constant, to be in a
// range or to begin with a prefix is evaluated only if it does. The same holds for
// an OR of such conditions, on one field or on several.
//
// A Set is immutable: With and Without take logarithmic time, and return a new one
// that shares most of its memory with the old. nil is empty.
type Set[T comparable] struct {
	len        int
	unfiltered bag[T]
	groups     groupSet
}

// membersOf returns the members of a group of a Set[T].
func membersOf[T comparable](g *group) *bag[T] { return g.members.(*bag[T]) }

// With returns s with member added under f, which may be nil. A member may be
// added any number of times, and is returned once for each that matches.
func With[T comparable](s *Set[T], f *Filter, member T) *Set[T] {
	return editSet(s, f, func(members bag[T]) bag[T] { return addTo(members, member) })
}

// Without undoes one With of member and an equal filter, if there was one.
func Without[T comparable](s *Set[T], f *Filter, member T) *Set[T] {
	return editSet(s, f, func(members bag[T]) bag[T] { return removeFrom(members, member) })
}

func editSet[T comparable](s *Set[T], f *Filter, edit func(bag[T]) bag[T]) *Set[T] {
	var next Set[T]
	if s != nil {
		next = *s
	}
	if f == nil {
		next.unfiltered = edit(next.unfiltered)
		next.len += next.unfiltered.len - s.Unfiltered()
	} else {
		changeGroup(&next, f, edit)
	}
	if next.len == 0 {
		return nil
	}
	return &next
}

// changeGroup modifies s, which is not yet shared, but nothing that it points to.
func changeGroup[T comparable](s *Set[T], f *Filter, edit func(bag[T]) bag[T]) {
	old := s.groups.find(f)
	next := &group{filter: f}
	before := bag[T]{}
	if old != nil {
		*next, before = *old, *membersOf[T](old)
	}
	members := edit(before)
	if members.len == before.len {
		return
	}
	s.len += members.len - before.len
	next.members = &members
	if members.len == 0 {
		next = nil
	}
	s.groups = s.groups.replace(old, next)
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
	s.candidates(m, func(g *group) bool {
		switch g.filter.Match(m) {
		case Matched:
			matched = membersOf[T](g).appendTo(matched)
		case TooCostly:
			tooCostly = membersOf[T](g).appendTo(tooCostly)
		case Postponed:
			return false
		}
		return true
	})
	return matched, tooCostly
}

// candidates calls yield for each group that may match m. It stops and returns false if yield returns false, or if an index
// lookup exhausts the budget of m.
func (s *Set[T]) candidates(m *Message, yield func(*group) bool) bool {
	if s.len == 1 { // a lookup costs as much as the filter
		return s.groups.each(yield)
	}
	return s.groups.candidates(m, yield)
}
