package files

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// ReadText is [Read] followed by [Decode]. The error is an [os.PathError].
func ReadText(path string, limit int64) (string, error) {
	data, err := Read(path, limit)
	if err != nil {
		return "", err
	}
	return Decode(path, data)
}

// Decode returns the text of a file however it was saved: it converts UTF-16 and UTF-32, removes byte order marks,
// and ends every line with "\n". The error is an [os.PathError] for path, and never quotes the content.
//
// The rest of each line is unchanged, because only the format's parser can tell a comment or a password from a name.
// Parsers apply [IsSpace] between values and [CheckUTF8] to values.
func Decode(path string, data []byte) (string, error) {
	refuse := func(format string, args ...any) (string, error) {
		return "", &os.PathError{Op: "read", Path: path, Err: fmt.Errorf(ownError+format+"; save it as UTF-8", args...)}
	}
	text := string(data)
	if width, order := wideEncoding(data); width > 0 {
		var ok bool
		if text, ok = decodeWide(data, width, order); !ok {
			return refuse("not valid UTF-%d (truncated, or mixed with another encoding)", 8*width)
		}
	}
	if strings.Contains(text, "\r") { // Replace always copies
		text = lineEndings.Replace(text)
	}
	if strings.Contains(text, bom) || strings.Contains(text, reencodedBOM) {
		text = trimBOMs(text)
	}
	if strings.HasSuffix(text, "\n\x1a") { // DOS end-of-file mark, which copy appends
		text = text[:len(text)-1]
	}
	if i := strings.IndexByte(text, 0); i >= 0 {
		return refuse("binary or partly UTF-16 (line %d has a NUL byte)", 1+strings.Count(text[:i], "\n"))
	}
	return text, nil
}

const (
	bom          = "\ufeff"
	reencodedBOM = "\u00ef\u00bb\u00bf" // read as Latin-1, then saved as UTF-8
)

// CR CR LF is the result of converting to CRLF twice.
var lineEndings = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

// trimBOMs removes byte order marks from the start of every line, because concatenated files each bring their own.
func trimBOMs(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		for n := -1; n != len(line); {
			n = len(line)
			line = strings.TrimPrefix(strings.TrimPrefix(line, bom), reencodedBOM)
		}
		b.WriteString(line)
	}
	return b.String()
}

// wideEncoding recognizes UTF-16 and UTF-32 as YAML 1.2 section 5.2 does, by a byte order mark or the zero bytes of
// the first character. The width of a code unit is 0 for anything else.
func wideEncoding(data []byte) (width int, order binary.ByteOrder) {
	for _, width := range []int{4, 2} {
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			if len(data) < width {
				break
			}
			if c := codeUnit(data, width, order); c == 0xfeff || (c >= '\t' && c <= unicode.MaxLatin1) {
				return width, order
			}
		}
	}
	return 0, nil
}

func codeUnit(data []byte, width int, order binary.ByteOrder) rune {
	if width == 2 {
		return rune(order.Uint16(data))
	}
	return rune(order.Uint32(data))
}

func decodeWide(data []byte, width int, order binary.ByteOrder) (string, bool) {
	if len(data)%width != 0 || endsInASCIILine(data) {
		return "", false
	}
	text := make([]byte, 0, len(data)/width)
	for ; len(data) > 0; data = data[width:] {
		c := codeUnit(data, width, order)
		if width == 2 && utf16.IsSurrogate(c) && len(data) >= 4 {
			data = data[2:]
			if c = utf16.DecodeRune(c, codeUnit(data, 2, order)); c == utf8.RuneError {
				return "", false
			}
		}
		if !utf8.ValidRune(c) {
			return "", false
		}
		text = utf8.AppendRune(text, c)
	}
	return string(text), true
}

// endsInASCIILine detects a line that a shell appended to a UTF-16 file, which would decode as CJK characters.
func endsInASCIILine(data []byte) bool {
	tail := data[bytes.LastIndexByte(data, 0)+1:]
	return len(tail) >= 6 && tail[len(tail)-1] == '\n' && bytes.Count(tail, []byte("\n")) < len(tail)/3
}

// IsSpace reports whether c is white space between values. That includes the no-break and zero-width spaces of text
// copied from web pages.
func IsSpace(c rune) bool {
	return unicode.IsSpace(c) || c == '\u200b' || c == '\u2060' || c == '\ufeff'
}

// CheckUTF8 returns an error that names the likely encoding if a value is not UTF-8. It does not quote the value.
func CheckUTF8(value string) error {
	if utf8.ValidString(value) {
		return nil
	}
	return errNotUTF8
}

var errNotUTF8 = errors.New("the text is not UTF-8 (probably Latin-1 or Windows-1252); save the file as UTF-8")

// IsSecret reports whether a setting with this name holds a password. Its value keeps every character, and errors
// must not quote it.
func IsSecret(name string) bool {
	for _, suffix := range []string{"password", "secret"} {
		if len(name) >= len(suffix) && strings.EqualFold(name[len(name)-len(suffix):], suffix) {
			return true
		}
	}
	return false
}
