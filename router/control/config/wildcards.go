package config

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/address"
	foreign "sluice/router/address/spelling"
)

// patternAttributes maps the attributes of a group that list names to the corresponding attributes that list patterns.
var patternAttributes = map[string]string{"sources": "sourcePattern", "targets": "targetPattern"}

func isSeparator(c rune) bool { return c == '.' || c == '/' }

// nativePattern translates the wildcards of other products in item to the syntax of sluice. The result why explains how the
// router reads the original, and is empty if item has no such wildcards.
func nativePattern(item string) (pattern, why string) {
	if t := foreign.Translate(item, func(string) bool { return false }); t.Wildcard {
		return t.String(), t.Why
	}
	return item, ""
}

// hidesPrefix reports whether an item such as topic://sensors/# begins with a wildcard once its scheme and host are dropped.
func hidesPrefix(item string) bool {
	return strings.Contains(item, "//") && strings.IndexAny(address.Trim(item), "*#") == 0 && strings.IndexAny(item, "*#") > 0
}

// refuseHiddenPrefix reports an item that allows far more than it seems to. The repair keeps the slash, because a bare wildcard
// would also allow $management.
func (b *builder) refuseHiddenPrefix(pos Position, item string) {
	meaning := address.Trim(item)
	b.refuseUnsafe(Problem{
		Pos: pos,
		Text: fmt.Sprintf("%s allows all that %s does, because the scheme and host of an address do not count; "+
			"write it without the scheme and its slashes, or separate its words with dots", quoted(item), quoted(meaning)),
		Repair: &Repair{Pos: pos, Item: item, Value: "/" + meaning, Why: "the group may use all that " + quoted(meaning) + " matches"},
	}, pos)
}

// checkNameWildcards warns of an item of sources or targets that is written as a pattern. The router does not treat it as a
// pattern, because that would widen existing policies.
func (b *builder) checkNameWildcards(pos Position, names, item string) {
	pattern, why := nativePattern(item)
	switch {
	case address.Trim(item) == "*" && hidesPrefix(item):
		b.refuseHiddenPrefix(pos, item)
	case why != "", slices.Contains(strings.FieldsFunc(item, isSeparator), address.AnyTokens):
		b.warn(pos, "%s is not a pattern, because the only wildcard in %s is a * at the end; %s",
			quoted(item), names, wildcardAdvice(names, pattern))
	case strings.Contains(strings.TrimSuffix(item, "*"), "*"):
		b.warn(pos, "the * in %s is an ordinary character, because it is not at the end; use %s for patterns",
			quoted(item), patternAttributes[names])
	}
}

// checkPatternWildcards warns of an item of sourcePattern or targetPattern whose wildcards probably do not work as intended.
func (b *builder) checkPatternWildcards(pos Position, names, item string) {
	partial := func(word string) bool { return word != address.AnyToken && strings.Contains(word, address.AnyToken) }
	switch pattern, why := nativePattern(item); {
	case hidesPrefix(item):
		b.refuseHiddenPrefix(pos, item)
	case why != "":
		b.warn(pos, "in %s, %s; write %q", quoted(item), why, pattern)
	case slices.ContainsFunc(strings.FieldsFunc(item, isSeparator), partial):
		b.warn(pos, "in %s, * is a wildcard only as a whole word; use %s for names that end in *", quoted(item), names)
	}
}

// wildcardAdvice returns advice on how to allow the addresses that a pattern matches. The argument names is "sources" or
// "targets".
func wildcardAdvice(names, pattern string) string {
	prefix, anyRest := strings.CutSuffix(pattern, address.AnyTokens)
	switch {
	case pattern == address.AnyTokens:
		return fmt.Sprintf(`write "*" in %s for all addresses, including $management`, names)
	case anyRest && !strings.ContainsAny(prefix, "*#"):
		return fmt.Sprintf("write %q in %s", strings.TrimRightFunc(prefix, isSeparator)+", "+prefix+"*", names)
	case misplacedUser(pattern):
		return fmt.Sprintf("for ${user} in the middle, list names in %s, which can end in *", names)
	}
	return fmt.Sprintf("write %s: %q instead of %s", patternAttributes[names], pattern, names)
}

func misplacedUser(pattern string) bool {
	return strings.Contains(pattern, "${user}") && !userToken(pattern)
}
