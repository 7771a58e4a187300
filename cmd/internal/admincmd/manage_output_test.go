package admincmd

import (
	"bytes"
	"strings"
	"testing"
)

func TestPeerTextIsEscaped(t *testing.T) {
	const text = "=\x1b[2J\u009b\u202e\r"
	for _, format := range []string{"json", "yaml", "csv"} {
		var b bytes.Buffer
		l := listOutput{jsonOutput: &jsonOutput{w: &b, format: format}, columns: []string{text}}
		if err := l.add(map[string]any{text: []any{text}}); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); strings.ContainsAny(got, "\x1b\u009b\u202e\r") || !strings.Contains(got, `\u202e`) {
			t.Errorf("%s: got %q", format, got)
		}
	}
}
