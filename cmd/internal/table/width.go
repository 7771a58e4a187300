package table

import (
	"iter"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// more stands where text was cut off.
const more = "…"

// Sequences that colour a text. They take no room.
const (
	red   = "\x1b[31m"
	plain = "\x1b[0m"
)

// Wrong marks a text: something is wrong there.
func Wrong(s string) string { return red + s + plain }

// Width returns how many cells of a terminal text takes.
func Width(s string) int {
	n := 0
	for c := range visible(s) {
		n += cells(c)
	}
	return n
}

// visible returns the letters of a text without the sequences that colour it, and where each stands.
func visible(s string) iter.Seq2[rune, int] {
	return func(yield func(rune, int) bool) {
		coloured := false
		for i, c := range s {
			switch {
			case c == '\x1b':
				coloured = true
			case coloured:
				coloured = c != 'm'
			case !yield(c, i):
				return
			}
		}
	}
}

// Fit returns text cut to a width, visibly.
func Fit(s string, width int) string {
	if len(s) <= width || Width(s) <= width {
		return s
	}
	if width < 1 {
		return ""
	}
	left := width - 1
	for c, at := range visible(s) {
		if left -= cells(c); left < 0 {
			s = s[:at]
			break
		}
	}
	if strings.LastIndex(s, red) > strings.LastIndex(s, plain) {
		return s + more + plain
	}
	return s + more
}

// cells returns the width of a character in a terminal. Characters of ambiguous width count as narrow.
func cells(c rune) int {
	if c < 0x300 {
		return 1
	}
	if unicode.In(c, unicode.Mn, unicode.Me, unicode.Cf) { // before the lookup, which reports the combining marks of kana as wide
		return 0
	}
	if kind := width.LookupRune(c).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
		return 2
	}
	return 1
}
