package platform

import (
	"regexp"
	"strings"
	"unicode"
)

var plainWord = regexp.MustCompile(`^[\w./:][\w./:+-]*$`)

// QuoteWindows returns text as one word of a command, for both cmd.exe and PowerShell.
//
// The shells have no common way to escape a character that they interpret within double quotes, so each such character
// becomes "?". The result is therefore safe to paste even if a client has chosen the text. It is also safe in a Unix shell,
// where an operator may read the problems of a Windows router.
func QuoteWindows(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	text = strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) || strings.ContainsRune("\"“”„$`%!", c) {
			return '?'
		}
		return c
	}, text)
	trailing := text[len(strings.TrimRight(text, `\`)):] // a single backslash would escape the closing quote
	return `"` + text + trailing + `"`
}
