package filter

import (
	"fmt"
	"slices"
	"testing"
)

// checkSet compares a set whose members are its filters with evaluating each.
func checkSet(t *testing.T, s *Set[*Filter], filters []*Filter, m *Message) {
	t.Helper()
	matched, _ := s.Match(m, nil, nil)
	surplus := map[*Filter]int{}
	for _, f := range matched {
		surplus[f]++
	}
	for _, f := range filters {
		if f.Match(m) == Matched {
			surplus[f]--
		}
	}
	for f, n := range surplus {
		if n != 0 {
			t.Fatalf("%v is returned %d times too often for %x", f, n, m.b)
		}
	}
	if s.Len() != len(filters) {
		t.Fatalf("Len is %d of %d", s.Len(), len(filters))
	}
}

func TestSetAgreesWithItsFilters(t *testing.T) {
	g := newGenerator(3)
	var s *Set[*Filter]
	var filters []*Filter
	for i := 0; i < rounds(1500) || len(filters) > 0; i++ {
		old, oldFilters := s, slices.Clone(filters)
		if i < rounds(1500) && (len(filters) == 0 || g.IntN(3) > 0) {
			f := mustParse(t, formSelector, g.condition(2).text)
			if g.IntN(50) == 0 {
				f = nil
			}
			s, filters = s.Without(f, new(Filter)).With(f, f), append(filters, f)
		} else {
			at := g.IntN(len(filters))
			s = s.Without(roundTrip(t, filters[at]), filters[at])
			filters = slices.Delete(filters, at, at+1)
		}
		_, m := g.message(t)
		checkSet(t, s, filters, m)
		checkSet(t, old, oldFilters, m)
	}
	if s != nil {
		t.Error("the empty set keeps memory")
	}
}

func numberedSet(t testing.TB, format string, n int) (s *Set[int]) {
	for i := range n {
		s = s.With(mustParse(t, formSelector, fmt.Sprintf(format, i)), i)
	}
	return s
}

func TestSetEvaluatesFewFilters(t *testing.T) {
	m := open(t, withProperties("type", "order", "id", 17.0, "name", "n17"))
	for _, format := range []string{"id = %d", "%d = id", "type = 'order' AND id = %d", "name IN ('n%d', 'x')", "id = -1 OR id = %d"} {
		s := numberedSet(t, format, 100).With(mustParse(t, formSelector, fmt.Sprintf(format, 17)), -17)
		evaluated := 0
		s.candidates(m, func(*group[int]) bool { evaluated++; return true })
		if got, _ := s.Match(m, nil, nil); !slices.Equal(got, []int{17, -17}) || evaluated > 2 {
			t.Errorf("%s: %v after evaluating %d filters", format, got, evaluated)
		}
	}
}

func BenchmarkMatch(b *testing.B) {
	msg := withProperties("region", "r0", "type", "order", "weight", int32(2600))
	msg.Header, msg.Properties = sample.Header, sample.Properties
	encoded := encode(b, msg)
	for _, c := range [][2]string{{"equal", "region = 'r%d'"}, {"compound", "JMSType = 'car' AND region = 'r%d' AND weight > 2500"}, {"like", "region LIKE '%%r%d%%'"}} {
		for _, n := range []int{1, 1000} {
			b.Run(fmt.Sprint(c[0], "/", n), func(b *testing.B) {
				s := numberedSet(b, c[1], n)
				var m Message
				var matched []int
				b.ReportAllocs()
				for b.Loop() {
					m.Reset(encoded, true)
					matched, _ = s.Match(&m, matched[:0], nil)
				}
			})
		}
	}
}

func BenchmarkCompileAndAdd(b *testing.B) {
	s := numberedSet(b, "id = %d", 10_000)
	for b.Loop() {
		s.With(mustParse(b, formSelector, "id = -1 AND weight > 2500"), 0)
	}
}
