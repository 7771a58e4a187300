package filter

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"
	"sync/atomic"
)

// A group is the members of a Set with equal filters.
type group struct {
	filter  *Filter
	members any // a *bag[T] for a Set[T]; read it with membersOf
	serial  uint64
	steps   *atomic.Int64 // steps that Cursors have spent on the filter; shared by all versions of the group

	postings []posting // one for each requirement of the cover; empty if the group is not indexed
}

// A groupSet is the immutable part of a Set that does not depend on the type of its members. The zero value is empty.
//
// Go compiles a generic type again in every package that can reach it through fields or inlined calls, and most
// of the router can reach a Set. So the tables are behind an interface value, and the methods are not inlined.
type groupSet struct{ opaque any }

type groupTables struct {
	byKey      *trie[*group] // all groups
	indexes    bag[*index]   // the groups with a cover
	byField    *trie[*index] // the same indexes
	unindexed  *trie[*group] // the other groups, byAge
	groupsMade uint64
}

var noGroups groupTables

func tablesOf(gs groupSet) *groupTables {
	if gs.opaque == nil {
		return &noGroups
	}
	return gs.opaque.(*groupTables)
}

// find returns the group whose filter equals f, or nil.
//
//go:noinline
func (gs groupSet) find(f *Filter) *group {
	return tablesOf(gs).byKey.find(maphash.String(seed, f.key), func(g *group) bool { return g.filter.key == f.key })
}

// each calls yield for each group, and stops if yield returns false. It reports whether it has reached the end.
//
//go:noinline
func (gs groupSet) each(yield func(*group) bool) bool { return tablesOf(gs).byKey.each(yield) }

// candidates is like each, but visits only the groups that may match m.
//
//go:noinline
func (gs groupSet) candidates(m *Message, yield func(*group) bool) bool {
	s := tablesOf(gs)
	return s.indexed(m, yield) && s.unindexed.each(yield)
}

// replace returns gs with next in place of old. Either may be nil. It initializes a new group from its filter.
//
//go:noinline
func (gs groupSet) replace(old, next *group) groupSet {
	s := new(*tablesOf(gs))
	if old == nil {
		s.groupsMade++
		next.steps = new(atomic.Int64)
		next.serial = s.groupsMade
		next.postings = newPostings(s.mostSelective(s.choices(next.filter.root)))
	} else if next != nil {
		next.postings = slices.Clone(old.postings)
	}
	g := cmp.Or(old, next)
	s.byKey = s.byKey.replace(maphash.String(seed, g.filter.key), old, next)
	if len(g.postings) == 0 {
		s.unindexed = s.unindexed.replace(byAge(g.serial), old, next)
	}
	for i := range g.postings {
		if next != nil {
			next.postings[i].group = next
		}
		f := g.postings[i].field
		oldIndex := s.indexOf(f.field, f.value.bytes)
		nextIndex := oldIndex.replace(old.posting(i), next.posting(i))
		s.indexes = replaceIn(s.indexes, oldIndex, nextIndex)
		s.byField = s.byField.replace(fieldHash(f.field, f.value.bytes), oldIndex, nextIndex)
	}
	return groupSet{s}
}

// byAge is a hash that keeps groups of similar age together in a trie. They are
// close in memory too, which makes evaluating them in turn faster.
func byAge(serial uint64) uint64 { return serial / maxLeaf }

func (s *groupTables) indexOf(f field, name []byte) *index {
	return s.byField.find(fieldHash(f, name), func(x *index) bool {
		return x.field.field == f && bytes.Equal(x.field.value.bytes, name)
	})
}

// indexesFor yields at least the indexes of the fields that m has. It goes through
// the indexes or through the fields, whichever are fewer.
func (s *groupTables) indexesFor(m *Message, yield func(*index) bool) bool {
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
