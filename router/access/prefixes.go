package access

import (
	"slices"
	"strings"
)

// A prefixSet finds which of its members are prefixes of a text, with a binary search. The zero value is empty.
type prefixSet struct {
	sorted  []string
	parents []int // for each member, the index of the longest other member that is its prefix, or -1
}

func newPrefixSet(members []string) prefixSet {
	s := prefixSet{sorted: slices.Compact(slices.Sorted(slices.Values(members)))}
	for i, member := range s.sorted {
		s.parents = append(s.parents, s.longestFrom(i-1, member))
	}
	return s
}

// longest returns the index of the longest member that is a prefix of text, or -1. The shorter ones are its parents.
func (s *prefixSet) longest(text string) int {
	i, found := slices.BinarySearch(s.sorted, text)
	if found {
		return i
	}
	return s.longestFrom(i-1, text)
}

// longestFrom is like longest, given the index of the last member that sorts before text. Any prefix of text sorts no later
// than that member, and so is a prefix of that member too.
func (s *prefixSet) longestFrom(i int, text string) int {
	for i >= 0 && !strings.HasPrefix(text, s.sorted[i]) {
		i = s.parents[i]
	}
	return i
}

// matches reports whether some member is a prefix of text.
func (s *prefixSet) matches(text string) bool { return s.longest(text) >= 0 }
