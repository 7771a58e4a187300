package filter

import (
	"strings"
	"testing"
	"unicode/utf8"
)

// checkFilter checks that a filter means the same at another router, and in a set.
func checkFilter(t *testing.T, f *Filter, m *Message) {
	decoded := roundTrip(t, f)
	if decoded.Match(m) != f.Match(m) {
		t.Fatalf("%v changes its meaning when decoded", f)
	}
	checkSet(t, With(With(nil, f, f), decoded, decoded), []*Filter{f, decoded}, m)
}

func fuzzExpression(f *testing.F, form form, rules []rule) {
	for _, r := range rules {
		f.Add(strings.Join(split(r.yes+";"+r.no+";"+r.unknown), " OR "))
	}
	for _, c := range likelyMistakes {
		f.Add(c.text)
	}
	m := open(f, sample)
	f.Fuzz(func(t *testing.T, text string) {
		filter, err := parseText(form, text)
		if err != nil && (filter != nil || err.Pos > utf8.RuneCountInString(text)+1 || !utf8.ValidString(err.Error())) {
			t.Fatalf("%v, %q", filter, err)
		}
		checkFilter(t, filter, m)
		if filter != nil {
			checkAdvice(t, form, text)
		}
	})
}

func FuzzSelector(f *testing.F) { fuzzExpression(f, formSelector, selectorRules) }
func FuzzSQL(f *testing.F)      { fuzzExpression(f, formSQL, sqlRules) }

func sampleFilterSet(t testing.TB) []byte {
	return filterSet(t, formSelector, "i > 1", formSQL, "T", formNoLocal, []any{}, formProperties, pairs("subject", "&p:c"), formApplication, pairs("i", 7, "s", nil))
}

func FuzzCompile(f *testing.F) {
	f.Add(sampleFilterSet(f))
	m := open(f, sample)
	f.Fuzz(func(t *testing.T, b []byte) {
		r, _ := Compile(b)
		if echo, err := Compile(r.Echo); err != nil || echo.Filter.Key() != r.Filter.Key() {
			t.Fatalf("%v is echoed as %v, %v", r.Filter, echo.Filter, err)
		}
		checkFilter(t, r.Filter, m)
	})
}

func FuzzMessage(f *testing.F) {
	f.Add(encode(f, sample), true)
	f.Add(encode(f, withProperties("s", "red", "i", 7)), false)
	s := ruleSet(f)
	filters, _ := s.Match(open(f, sample), nil, nil)
	var m Message
	f.Fuzz(func(t *testing.T, b []byte, whole bool) {
		status := m.Reset(b, whole)
		if matched, costly := s.Match(&m, nil, nil); status == Incomplete && whole || status != Ready && len(matched)+len(costly) > 0 {
			t.Fatalf("status %d", status)
		}
		checkSet(t, s, filters, &m)
	})
}
