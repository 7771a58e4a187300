package logging

import (
	"fmt"
	"testing"
)

func TestRecordedLinesThatAreIncomplete(t *testing.T) {
	for line, want := range map[string]string{
		`["message","m"]`:                                "  0",
		`{"message":"m","a":1,"b":"cut`:                  "m a=1  0",
		`{"message":"m","` + sourceField + `":"a.go:7"}`: "m a.go 7",
		`{"message":"m","` + sourceField + `":"a.go"}`:   "m  0",
	} {
		l := (&recorded{line: []byte(line)}).parse()
		if got := fmt.Sprintf("%s %s %d", l.Text, l.File, l.Line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
