package filter

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestOrOfSeveralFieldsIsIndexed(t *testing.T) {
	m := open(t, withProperties("type", "order", "a", int32(17), "b", int32(17), "c", "n17"))
	for _, format := range []string{
		"a = %[1]d OR b = %[1]d", "missing = %[1]d OR b = %[1]d", "a IN (%[1]d, -1) OR c IN ('n%[1]d', 'x')",
		"(a = %[1]d OR x = %[1]d) OR (c = 'n%[1]d' OR a = -1)", "type = 'order' AND (a = %[1]d OR b = %[1]d)",
		"type = 'order' AND a = %[1]d OR type = 'order' AND b = %[1]d", "a BETWEEN %[1]d AND %[1]d.5 OR c LIKE 'n%02[1]d%%'",
		"x = 1 OR a > 0 AND (b = %[1]d OR c = 'n%[1]d')",
	} {
		var s *Set[int]
		for i := range 100 {
			s = With(s, mustParse(t, formSQL, fmt.Sprintf(format, i)), i)
		}
		evaluated := 0
		s.candidates(m, func(*group) bool { evaluated++; return true })
		got, _ := s.Match(m, nil, nil)
		if !slices.Equal(got, []int{17}) || evaluated > 2 {
			t.Errorf("%s: %v after evaluating %d filters", format, got, evaluated)
		}
		if n := testing.AllocsPerRun(10, func() { got, _ = s.Match(m, got[:0], nil) }); n > 0 {
			t.Errorf("%s: %v allocations", format, n)
		}
	}
}

// alternatives returns a condition on few fields and values, so that several terms of an OR often hold at once.
func (g generator) alternatives(depth int) string {
	if depth == 0 || g.IntN(5) == 0 {
		test := pick(g, " = %d", " = %d", " = %d", " IN (%d, 5)", " > %d", " BETWEEN %d AND 3", " <> %d", " = 'v%d'", " LIKE 'v%d%%'")
		return pick(g, "a", "b", "c", "d") + fmt.Sprintf(test, g.IntN(5))
	}
	terms := make([]string, 2+g.IntN(2))
	for i := range terms {
		terms[i] = g.alternatives(depth - 1)
	}
	return pick(g, "", "", "", "", "", "NOT ") + "(" + strings.Join(terms, pick(g, " OR ", " OR ", " AND ")) + ")"
}

func TestCoversAgreeWithTheirFilters(t *testing.T) {
	g := newGenerator(6)
	var s *Set[*Filter]
	var filters []*Filter
	const steps = 600
	for i := 0; i < steps || len(filters) > 0; i++ {
		old, oldFilters := s, slices.Clone(filters)
		if i < steps && (len(filters) == 0 || g.IntN(3) > 0) {
			f := mustParse(t, formSQL, g.alternatives(1+g.IntN(3)))
			if len(filters) > 0 && g.IntN(4) == 0 {
				f = roundTrip(t, pick(g, filters...)) // a further member of a group
			}
			s = With(s, f, f)
			filters = append(filters, f)
		} else {
			at := g.IntN(len(filters))
			s = Without(s, filters[at], filters[at])
			filters = slices.Delete(filters, at, at+1)
		}
		value := func() any { return pick[any](g, int32(g.IntN(6)), int32(g.IntN(6)), fmt.Sprint("v", g.IntN(5)), nil) }
		m := open(t, withProperties("a", value(), "b", value(), "c", value(), pick(g, "d", "e"), value()))
		checkSet(t, s, filters, m)
		checkSet(t, old, oldFilters, m)
	}
	if s != nil {
		t.Error("the empty set keeps memory")
	}
}

func TestLookupsOfCoversStopAtTheBudget(t *testing.T) {
	s := numberedSet(t, "a = 1 OR b = %d", 500)
	m := open(t, withProperties("a", int32(1), "b", int32(1)))
	m.Limit(50)
	if s.Match(m, nil, nil); !m.Exhausted() || cap(m.found) > 128 {
		t.Errorf("exhausted: %t, with room for %d candidates", m.Exhausted(), cap(m.found))
	}
	m.Unlimit()
	if got, _ := s.Match(m, nil, nil); len(got) != 500 {
		t.Errorf("%d of 500 match in the next attempt", len(got))
	}
}

func TestSizeIncludesAnIndexForEachField(t *testing.T) {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	var s *Set[int]
	before := heap()
	size := 0
	for i := range 100 {
		terms := make([]string, 50)
		for j := range terms {
			terms[j] = fmt.Sprintf("f%d_%d = 1", i, j)
		}
		f := mustParse(t, formSelector, strings.Join(terms, " OR "))
		s = With(s, f, i)
		size += f.Size()
	}
	if used := heap() - before; used > size {
		t.Errorf("%d filters take %d bytes, but their Size is %d", s.Len(), used, size)
	}
	runtime.KeepAlive(s)
}
