package command

import (
	"fmt"
	"strings"

	"sluice/router/control/schema"
)

// Plural returns "1 message" and "2 messages".
func Plural[N int | uint64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// PluralOf is plural for things whose plural is irregular.
func PluralOf(n int, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, several)
}

// Suggest completes an error about a name: with the nearest that there is, or with all.
func Suggest(name string, names []string) string {
	if near := DidYouMean(name, names); near != "" {
		return near
	}
	return "; use " + OrList(names)
}

// OrList returns "a, b or c".
func OrList(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// DidYouMean returns the nearest name, to be added to a sentence.
func DidYouMean(name string, known []string) string {
	if near := schema.Nearest(name, known); near != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return ""
}
