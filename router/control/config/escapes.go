package config

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/router/control/files"
)

// The letters that stand for a control character or a special space after a backslash.
const (
	jsonControlEscapes = "bfnrt"
	yamlControlEscapes = jsonControlEscapes + "0aevLNP_"
)

// beginsWord tells a name after a backslash from an escape that is meant, such as one at the end of a line.
func beginsWord(rest string) bool {
	c, _ := utf8.DecodeRuneInString(rest)
	return unicode.IsLetter(c) || unicode.IsDigit(c)
}

// warnOfEscapes warns if a value is written like CORP\tom or C:\new, where the backslash was probably meant literally.
// It stops at a closing quote, and quotes nothing, since the value may be a password.
func (r *reporter) warnOfEscapes(pos Position, written, escapes string, inQuotes bool) {
	for i := 0; i+1 < len(written) && (written[i] != '"' || !inQuotes); i++ {
		if written[i] != '\\' {
			continue
		}
		if i++; strings.IndexByte(escapes, written[i]) >= 0 && beginsWord(written[i+1:]) {
			r.warn(pos, `a backslash in this value begins an escape, as in \t for a tab; write \\ for a backslash, or \u and four hexadecimal digits for a control character`)
			return
		}
	}
}

// warnOfYAMLEscapes applies warnOfEscapes to each text in double quotes. seen keeps aliases from repeating a warning.
func warnOfYAMLEscapes(src *source, y *files.YAMLValue, seen map[*files.YAMLValue]bool, r *reporter) {
	suspect := y.Kind == files.YAMLText && strings.ContainsFunc(y.Text, func(c rune) bool { return !unicode.IsPrint(c) })
	if suspect && !seen[y] && y.Line > 0 && y.Line <= len(src.lines) && len(seen) < maxMistakes {
		seen[y] = true
		rest, column := src.text[src.lines[y.Line-1]:], 0
		for i := range rest {
			if column++; column >= y.Column {
				rest = rest[i:]
				break
			}
		}
		if written, ok := strings.CutPrefix(rest, `"`); ok {
			r.warnOfEscapes(Position{File: src.file, Line: y.Line, Column: y.Column}, written, yamlControlEscapes, true)
		}
	}
	for _, children := range [][]*files.YAMLValue{y.Keys, y.Values} {
		for _, child := range children {
			warnOfYAMLEscapes(src, child, seen, r)
		}
	}
}
