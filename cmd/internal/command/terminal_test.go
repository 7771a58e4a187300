package command

import (
	"strings"
	"testing"
)

func TestPipedPassword(t *testing.T) {
	for _, saved := range []string{"a\u00a0", "\ufeffa\u00a0\r\n", "a\u00a0\r", "\xff\xfea\x00\xa0\x00\r\x00\n\x00"} {
		if got, err := firstLine(strings.NewReader(saved)); got != "a\u00a0" || err != nil {
			t.Errorf("%q: got %q, %v", saved, got, err)
		}
	}
}
