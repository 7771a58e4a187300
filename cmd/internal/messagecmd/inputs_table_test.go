package messagecmd

import (
	"strings"
	"testing"
	"time"
)

func TestTypedPropertyOfAnUnknownType(t *testing.T) {
	if _, _, err := typedProperty("a:decimal=1"); err == nil || !strings.Contains(err.Error(), "unknown type") {
		t.Errorf("got %v", err)
	}
}

func TestNewlineOfASingleCharacter(t *testing.T) {
	for data, want := range map[string]string{"a\x00": "\n\x00", "\x00a": "\x00\n", "ab": "\n"} {
		if got := string(newlineOf([]byte(data))); got != want {
			t.Errorf("%q: got %q, want %q", data, got, want)
		}
	}
}

func TestBarEstimatesOnlyAfterTheFirstMessage(t *testing.T) {
	r := reporter{verb: "sent", total: 4}
	for n, want := range map[uint64]string{
		0: "sent 0 of 4  [------------------------] 0%  2/s",
		1: "sent 1 of 4  [######------------------] 25%  2/s  7s left",
	} {
		if got := r.bar(n, 2, 2*time.Second); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
