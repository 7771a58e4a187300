package files

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

func wide(text string, width int, order binary.ByteOrder) string {
	var units any = []rune(text)
	if width == 2 {
		units = utf16.Encode([]rune(text))
	}
	data, _ := binary.Append(nil, order, units)
	return string(data)
}

func TestDecodeReadsEveryEncodingAndLineEnding(t *testing.T) {
	const clean = "a: größe 😀\n\nb: pass\u00a0word\n"
	for _, mark := range []string{"", bom, bom + bom, reencodedBOM} {
		for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
			text := strings.Repeat(mark+strings.ReplaceAll(clean, "\n", end), 2)
			for _, saved := range []string{
				text, text + "\x1a",
				wide(text, 2, binary.LittleEndian), wide(text, 2, binary.BigEndian),
				wide(text, 4, binary.LittleEndian), wide(text, 4, binary.BigEndian),
			} {
				if got, err := Decode("f", []byte(saved)); got != clean+clean || err != nil {
					t.Errorf("Decode(%q) = %q, %v", saved, got, err)
				}
			}
		}
	}
}

func TestDecodeNamesTheCause(t *testing.T) {
	le := wide(bom+"secret\n", 2, binary.LittleEndian)
	for saved, want := range map[string]string{
		le[:len(le)-1]:       "not valid UTF-16",
		le + "\x00\xd8a\x00": "not valid UTF-16",
		le + "secret2\n":     "mixed with another encoding",
		"secret\n" + le:      "line 2 has a NUL byte",
	} {
		_, err := Decode("/f", []byte(saved))
		if err == nil || !strings.Contains(Reason(err), want) || strings.Contains(Reason(err), "secret") {
			t.Errorf("Decode(%q): %v, want %q", saved, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(bom + "a\r\n# gr\xf6\xdfe\r"))
	f.Add([]byte(wide(bom+"a😀\n", 2, binary.BigEndian)))
	f.Add([]byte(wide("a\n", 4, binary.LittleEndian)))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode("f", data)
		if strings.ContainsAny(text, "\r\x00") || strings.Contains("\n"+text, "\n"+bom) {
			t.Fatalf("not normalized: %q", text)
		}
		clean := utf8.Valid(data) && !strings.ContainsAny(string(data), "\r\x00\x1a\u00ef"+bom)
		if clean && (err != nil || text != string(data)) {
			t.Fatalf("a clean file became %q, %v", text, err)
		}
	})
}
