package render

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"sluice/router/control/logging"
)

// Line returns a name or a message on one line, with every invisible character escaped.
func Line(s string) string {
	return escape(s, func(c rune) bool { return !unicode.IsPrint(c) })
}

// Text escapes control characters in text for a terminal. Line endings and tabs stay.
func Text(s string) string {
	return escape(strings.ReplaceAll(s, "\r\n", "\n"), func(c rune) bool {
		return c != '\n' && c != '\t' && unicode.In(c, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
	})
}

func escape(s string, unsafe func(rune) bool) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if !strings.ContainsFunc(s, unsafe) {
		return s
	}
	var b strings.Builder
	for _, c := range s {
		if unsafe(c) {
			q := strconv.QuoteRuneToASCII(c)
			b.WriteString(q[1 : len(q)-1])
		} else {
			b.WriteRune(c)
		}
	}
	return b.String()
}

// formula matches the start of a formula. In many locales a spreadsheet also begins a new cell at a semicolon.
var formula = regexp.MustCompile(`(^|;)([ "]*[-=+@－＝＋＠])`)

// Cell returns text for a CSV cell: a [Line], with an apostrophe before anything that would be a formula.
func Cell(s string) string { return formula.ReplaceAllString(Line(s), "$1'$2") }

// JSON is [json.Marshal] with every invisible character escaped.
func JSON(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	return logging.EscapeJSON(data), err
}
