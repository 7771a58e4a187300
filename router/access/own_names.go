package access

import (
	"slices"
	"strings"

	"sluice/router/address"
)

// An ownIndex matches an address against all items that contain ${user}, without visiting each. It is the same for all users.
type ownIndex struct {
	before prefixSet // the texts before ${user}, of the items that are not patterns
	after  []endings // for each member of before, the texts that may follow the user's name

	// The patterns without their ${user}, which is the first or the last token.
	userFirst, userLast address.Tree[struct{}]
}

// endings are the texts that may follow a user's name.
type endings struct {
	exact    []string // sorted
	prefixes prefixSet
}

func newOwnIndex(items []ownName) *ownIndex {
	x := new(ownIndex)
	var before []string
	exact := make(map[string][]string)
	prefixes := make(map[string][]string)
	for _, o := range items {
		switch {
		case !o.pattern.IsZero() && o.after != "":
			x.userFirst.Insert(o.pattern, struct{}{})
		case !o.pattern.IsZero():
			x.userLast.Insert(o.pattern, struct{}{})
		case o.rest:
			before = append(before, o.before)
			prefixes[o.before] = append(prefixes[o.before], o.after)
		default:
			before = append(before, o.before)
			exact[o.before] = append(exact[o.before], o.after)
		}
	}
	x.before = newPrefixSet(before)
	for _, text := range x.before.sorted {
		slices.Sort(exact[text])
		x.after = append(x.after, endings{exact: exact[text], prefixes: newPrefixSet(prefixes[text])})
	}
	return x
}

// has reports whether some item includes the address text for the given user. A nil index is empty.
func (x *ownIndex) has(text, user string) bool {
	if x == nil || user == "" {
		return false
	}
	for i := x.before.longest(text); i >= 0; i = x.before.parents[i] {
		rest, ok := strings.CutPrefix(text[len(x.before.sorted[i]):], user)
		if ok && x.after[i].has(rest) {
			return true
		}
	}
	return x.matchesUserFirst(text, user) || x.matchesUserLast(text, user)
}

func (e *endings) has(text string) bool {
	_, found := slices.BinarySearch(e.exact, text)
	return found || e.prefixes.matches(text)
}

// matchesUserFirst compares the user's name literally, because it may contain separators and wildcards.
func (x *ownIndex) matchesUserFirst(text, user string) bool {
	rest, ok := strings.CutPrefix(text, user)
	if !ok || (rest != "" && !separator(rest[0])) {
		return false
	}
	_, ok = x.userFirst.Match(rest)
	return ok
}

func (x *ownIndex) matchesUserLast(text, user string) bool {
	rest, ok := strings.CutSuffix(text, user)
	if !ok || (rest != "" && !separator(rest[len(rest)-1])) {
		return false
	}
	_, ok = x.userLast.Match(rest)
	return ok
}
