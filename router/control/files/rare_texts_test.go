package files

import (
	"strings"
	"testing"
)

func TestFinalBackslashIsNoEscape(t *testing.T) {
	if got := EscapeWarning(`a\\b\`); got != "" {
		t.Errorf("got %s", got)
	}
}

func TestDetectionOfAnAppendedASCIILine(t *testing.T) {
	for tail, want := range map[string]bool{"a: bc\n": true, "a: b\n": false, "a: bcd": false, strings.Repeat("a\n", 4): false} {
		if got := endsInASCIILine([]byte("x\x00" + tail)); got != want {
			t.Errorf("%q: got %v", tail, got)
		}
	}
}
