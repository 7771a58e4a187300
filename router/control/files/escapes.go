package files

import (
	"regexp"
	"strings"
)

// maxYAMLWarnings bounds the warnings about one file.
const maxYAMLWarnings = 100

var (
	// controlEscape matches the escape of a control character or a special space, followed by a letter or digit. Only in
	// that position is the escape likely to be a mistake.
	controlEscape = regexp.MustCompile(`^\\[bfnrt0aevLNP_][\pL\p{Nd}]`)
	// codeEscape matches an escape that gives a character by its code, or by a pair of surrogates.
	codeEscape = regexp.MustCompile(strings.ReplaceAll(
		`^\\(xH{2}|(u|U0000)(?i:[0-9a-cef]H|d[0-7])H{2}|U00(?i:0[1-9a-f]|10)H{4}|u(?i:d[89ab])H{2}\\u(?i:d[c-f])H{2})`, "H", "[[:xdigit:]]"))
)

// EscapeWarning returns a warning if text with the escapes of JSON or YAML is written like CORP\tom or CORP\xray, where
// the backslash was probably meant literally. It quotes nothing, since the text may be a password.
func EscapeWarning(written string) string {
	for {
		i := strings.IndexByte(written, '\\')
		if i < 0 || i == len(written)-1 {
			return ""
		}
		escape := written[i:]
		size := len(codeEscape.FindString(escape))
		switch {
		case controlEscape.MatchString(escape):
			return `a backslash in this value begins an escape, as in \t for a tab; write \\ for a backslash, or \u and four hexadecimal digits for a control character`
		case size == 0 && strings.Contains("xuU", escape[1:2]): // the YAML library takes any character for a digit
			return `a backslash in this value begins an escape without a valid hexadecimal character code, so the value is misread; write \\ for a backslash`
		}
		written = escape[max(size, 2):]
	}
}

// YAMLWarnings applies [EscapeWarning] to each double-quoted scalar of a text for [ParseYAML].
func YAMLWarnings(text string) []*YAMLError {
	if !strings.Contains(text, `\`) {
		return nil
	}
	var s prescanner
	_, _ = s.scan(text) // ParseYAML reports the error
	return s.warnings
}
