package filter

import (
	"strings"
	"testing"
)

func TestComputedStringsAreBounded(t *testing.T) {
	m := open(t, withProperties("a", strings.Repeat("x", 60_000)))
	for _, text := range []string{strings.Repeat("a+", 1000) + "a = ''", strings.Repeat("UPPER(a) = '' OR ", 200) + "FALSE"} {
		if got := mustParse(t, formSQL, text).Match(m); got != TooCostly || len(m.scratch) > MaxSteps {
			t.Errorf("%.20s: result %d, with %d bytes", text, got, len(m.scratch))
		}
	}
	if _, err := parseText(formSQL, strings.Repeat("LOWER(", 100)+"a"); err == nil || !err.Limit {
		t.Errorf("deep calls: %v", err)
	}
}

func TestConcatenationIsNotPortable(t *testing.T) {
	m := open(t, withProperties("a", "x", "b", "y", "n", int32(1)))
	for text, portable := range map[string]bool{`a + b = 'xy'`: false, `'xy'=a+b`: false, `(a + b + a) LIKE 'xy%'`: false, `n + n = 2`: true} {
		r := mustCompile(t, formSQL, text)
		if f := roundTrip(t, r.Filter); f.Portable() != portable || f.Match(m) != Matched || r.Mistake != nil {
			t.Errorf("%s: %v, %v", text, f, r.Mistake)
		}
	}
}
