package logging

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf16"
)

// EscapeJSON escapes the invisible characters that JSON encoders leave raw, such as DEL, C1 and bidi controls, on
// which terminals act. The result decodes to the same values.
func EscapeJSON(data []byte) []byte {
	invisible := func(c rune) bool { return c > '~' && !unicode.IsGraphic(c) }
	if !bytes.ContainsFunc(data, invisible) {
		return data
	}
	var b bytes.Buffer
	for _, c := range string(data) {
		if !invisible(c) {
			b.WriteRune(c)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, c) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.Bytes()
}
