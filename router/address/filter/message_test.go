package filter

import (
	"bytes"
	"strings"
	"testing"
)

func TestPrefixes(t *testing.T) {
	b, f := encode(t, sample), mustParse(t, formSelector, "JMSXAppID = 'app'")
	body := len(b) - 4
	var m Message
	for n := range len(b) + 1 {
		want, result := Incomplete, NoMatch
		if n >= body {
			want, result = Ready, Matched
		}
		if got := m.Reset(b[:n], false); got != want || f.Match(&m) != result {
			t.Fatalf("%d of %d bytes: status %d", n, len(b), got)
		}
	}
	symbolic := bytes.Replace(b, []byte("\x00\x53\x74"), []byte("\x00\xa3\x1famqp:application-properties:map"), 1)
	if m.Reset(symbolic, true); f.Match(&m) != Matched {
		t.Error("a symbolic descriptor is not recognized")
	}
}

func TestUnreadableMatchesNothing(t *testing.T) {
	f := mustParse(t, formSelector, "U IS NULL")
	huge := encode(t, withProperties("a", strings.Repeat("x", MaxPrefix)))
	var m Message
	for _, b := range []string{"text", "\x00\x53\x74\x45", "\x00\x53\x74\xc1\x05\x02", "\x00\x53\x74\xc1\x04\x02\xa1\x01a", string(huge)} {
		if m.Reset([]byte(b), true); f.Match(&m) != NoMatch || (*Filter)(nil).Match(&m) != Matched {
			t.Errorf("%.20q", b)
		}
	}
	if m.Reset(huge[:MaxPrefix], false) != Unreadable {
		t.Error("it waits for more than MaxPrefix")
	}
}

func TestStepLimit(t *testing.T) {
	m := open(t, withProperties("s", strings.Repeat("a", 60_000)))
	for pattern, want := range map[string]Result{
		strings.Repeat("%a", 1000) + "%b%":     NoMatch, // exponential with backtracking
		"%_a_b%":                               NoMatch,
		"%" + strings.Repeat("a_", 100) + "b%": TooCostly,
	} {
		f := mustParse(t, formSelector, "s LIKE '"+pattern+"'")
		if got := f.Match(m); got != want || m.steps > MaxSteps+MaxLength {
			t.Errorf("%.20s: result %d after %d steps", pattern, got, m.steps)
		}
		s := With(nil, f, 1)
		if _, costly := s.Match(m, nil, nil); (len(costly) == 1) != (want == TooCostly) {
			t.Errorf("%.20s: too costly in a set: %v", pattern, costly)
		}
	}
}

func TestMatchingDoesNotAllocate(t *testing.T) {
	s, b := ruleSet(t), encode(t, sample)
	var m Message
	var matched []*Filter
	if n := testing.AllocsPerRun(10, func() {
		m.Reset(b, true)
		matched, _ = s.Match(&m, matched[:0], nil)
	}); n != 0 || len(matched) != s.Len() {
		t.Errorf("%v allocations, %d of %d match", n, len(matched), s.Len())
	}
}

// ruleSet has the expressions that are true for the sample.
func ruleSet(t testing.TB) (s *Set[*Filter]) {
	for form, rules := range map[form][]rule{formSelector: append(selectorRules, rule{yes: "JMSMessageID LIKE 'ID:%'"}), formSQL: sqlRules} {
		for _, r := range rules {
			for _, text := range split(r.yes) {
				f := mustParse(t, form, text)
				s = With(s, f, f)
			}
		}
	}
	return s
}
