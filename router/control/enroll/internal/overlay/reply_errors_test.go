package overlay

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestErrorOfAReplyFrame(t *testing.T) {
	for _, c := range []struct {
		code, text, want string
		busy             bool
	}{
		{"busy", "", ErrBusy.Error(), true},
		{"busy", "later", "later", true},
		{codeFailed, "broken", "broken", false},
		{"future", "", "has failed", false},
	} {
		if err := (&frame{Code: c.code, Error: c.text}).err(); err == nil || err.Error() != c.want || errors.Is(err, ErrBusy) != c.busy {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestLongErrorsAreTruncated(t *testing.T) {
	if longest := strings.Repeat("a", maxErrorText); truncate(longest) != longest {
		t.Error("a text of the greatest length is truncated")
	}
	for _, start := range []string{"", "a"} {
		if got := truncate(start + strings.Repeat("é", maxErrorText)); len(got) > maxErrorText || !utf8.ValidString(got) || !strings.HasSuffix(got, "é...") {
			t.Errorf("got %d bytes: %q", len(got), got)
		}
	}
}
