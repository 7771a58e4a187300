package messagecmd

import (
	"strings"
	"testing"

	"sluice/cmd/internal/table"
)

func TestTraceTextFitsAndEscapes(t *testing.T) {
	s := traceStep{Kind: "receiver", Name: strings.Repeat("世", 200) + "\x1b[2J\n", Status: "waits", Reason: "it has no credit"}
	for range 40 {
		s = traceStep{Kind: "router", Name: "R", Detail: strings.Repeat("long ", 30), Steps: []traceStep{s, {Kind: "router", Name: "S", Status: "none"}}}
	}
	text := (&traceResult{Path: s, Summary: strings.Repeat("word ", 50)}).text()
	for line := range strings.Lines(text) {
		if line = strings.TrimSuffix(line, "\n"); table.Width(line) > traceWidth || strings.Contains(line, "\x1b") {
			t.Errorf("the line %q is too wide, or not escaped", line)
		}
	}
	if n := strings.Count(text, "世"); n != 200 {
		t.Errorf("%d of 200 characters of the name are shown", n)
	}
}
