package management

import (
	"strings"
	"testing"
)

func TestDepthIsCheckedWhileReading(t *testing.T) {
	for _, level := range []string{"[", `{"]\"":`, "[\x00", "\x00\x00\x00["} {
		r := strings.NewReader(strings.Repeat(level, 1<<17))
		if _, err := readJSON(r); err == nil || !strings.Contains(err.Error(), "nested") || r.Len() == 0 {
			t.Errorf("%q: %v, with %d bytes unread", level, err, r.Len())
		}
	}
	// In UTF-16, U+2022 contains the byte of a quote.
	for _, text := range []string{`"\"` + strings.Repeat("[", 1<<17) + `"`, "\"\x00\x22\x20" + strings.Repeat("[\x00", 99) + "\"\x00"} {
		if _, err := readJSON(strings.NewReader(text)); err != nil {
			t.Errorf("%.12q: %v", text, err)
		}
	}
}
