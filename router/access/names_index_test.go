package access

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sluice/router/address"
)

// itemIncludes is the slow twin of Names.has for one item. It uses no index, and shares no tree with other items.
func itemIncludes(item string, patterns bool, text, user string) bool {
	before, after, own := strings.Cut(item, userName)
	if own && user == "" {
		return false
	}
	if !patterns {
		literal, open := strings.CutSuffix(item, "*")
		if own {
			literal = trimmed(before) + user + strings.TrimSuffix(after, "*")
		} else {
			literal = trimmed(literal)
		}
		return text == literal || (open && strings.HasPrefix(text, literal)) || (!open && !own && text == address.Trim(item))
	}
	pattern := strings.Trim(before+after, "./")
	switch {
	case !own:
		return item == "#" || patternIncludes(address.Trim(item), text)
	case pattern == "":
		return text == trimmed(before)+user+after
	case after != "":
		rest, ok := strings.CutPrefix(text, user)
		return ok && (rest == "" || strings.TrimLeft(rest, "./") != rest) && patternIncludes(pattern, rest)
	}
	rest, ok := strings.CutSuffix(text, user)
	return ok && (rest == "" || strings.TrimRight(rest, "./") != rest) && patternIncludes(pattern, rest)
}

func patternIncludes(pattern, text string) bool {
	var tree address.Tree[struct{}]
	p, _ := address.ParsePattern(pattern) // NewNames has accepted it
	tree.Insert(p, struct{}{})
	_, ok := tree.Match(text)
	return ok
}

func TestNamesAgreeWithTheirItems(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	join := func(least, spread int, separator string, parts ...string) string {
		chosen := make([]string, least+random.IntN(spread))
		for i := range chosen {
			chosen[i] = parts[random.IntN(len(parts))]
		}
		return strings.Join(chosen, separator)
	}
	text := func(least, spread int) string { return join(least, spread, "", "a", "a", "b", "/", ".") }
	item := func(patterns bool) string {
		if !patterns {
			return text(0, 4) + join(1, 1, "", "a", userName) + text(0, 3) + join(0, 2, "", "*")
		}
		p := join(1, 4, join(1, 1, "", ".", "/"), "a", "b", "ab", "aa", "*", "#")
		return join(1, 1, "", p+"/b", userName+"."+p, p+"/"+userName, userName, userName+"/")
	}
	verdicts := make(map[bool]int)
	for round := range 600 {
		patterns := round%2 == 0
		items := make([]string, 1+random.IntN(25))
		for i := range items {
			items[i] = item(patterns)
		}
		n, err := NewNames(items, patterns)
		if err != nil {
			t.Fatal(items, err)
		}
		for range 100 {
			user := join(1, 1, "", "", "a", "b", "ab", "a.b", "*", "#")
			name := text(0, 5) + join(0, 2, "", user) + text(0, 4)
			want := slices.ContainsFunc(items, func(item string) bool { return itemIncludes(item, patterns, name, user) })
			if n.has(name, user) != want {
				t.Fatalf("%q (patterns: %t) includes %q for user %q: got %t", items, patterns, name, user, !want)
			}
			verdicts[want]++
		}
	}
	if min(verdicts[true], verdicts[false]) < 5000 {
		t.Errorf("the inputs are one-sided: %v", verdicts)
	}
}
