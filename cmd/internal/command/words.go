package command

import (
	"fmt"
	"strings"

	"sluice/router/control/schema"
)

// Plural formats a count with a regular noun, such as "1 message" or "2 messages".
func Plural[N int | uint64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// PluralOf is Plural for a noun with an irregular plural.
func PluralOf(n int, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, several)
}

// Suggest returns a suffix for an error about an unknown name. It proposes the most similar of the valid names, or lists
// them all if none is similar.
func Suggest(name string, names []string) string {
	if near := DidYouMean(name, names); near != "" {
		return near
	}
	return "; use " + OrList(names)
}

// OrList joins words in the form "a, b or c". The list must not be empty.
func OrList(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// DidYouMean returns "; did you mean NAME?" with the known name that is most similar to name, or "" if none is similar.
func DidYouMean(name string, known []string) string {
	if near := schema.Nearest(name, known); near != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return ""
}
