package filter

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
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
			s, filters = With(Without(s, f, new(Filter)), f, f), append(filters, f)
		} else {
			at := g.IntN(len(filters))
			s = Without(s, roundTrip(t, filters[at]), filters[at])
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
		s = With(s, mustParse(t, formSelector, fmt.Sprintf(format, i)), i)
	}
	return s
}

func TestSetEvaluatesFewFilters(t *testing.T) {
	m := open(t, withProperties("type", "order", "id", 17.0, "name", "n17"))
	for _, format := range []string{"id = %d", "%d = id", "type = 'order' AND id = %d", "name IN ('n%d', 'x')", "id = -1 OR id = %d",
		"id BETWEEN %[1]d AND %[1]d.5", "id >= %[1]d AND id < %[1]d.5", "%[1]d.5 > id AND type = 'order' AND %[1]d <= id", "id > 0 AND name = 'n%d'",
		"id < -1 OR id = 'x' OR id BETWEEN %[1]d AND %[1]d.5", "type = 'order' AND id = %[1]d OR type = 'order' AND id = -1%[1]d", "name LIKE 'n%02d%%'"} {
		s := With(numberedSet(t, format, 100), mustParse(t, formSelector, fmt.Sprintf(format, 17)), -17)
		evaluated := 0
		s.candidates(m, func(*group) bool { evaluated++; return true })
		if got, _ := s.Match(m, nil, nil); !slices.Equal(got, []int{17, -17}) || evaluated > 2 {
			t.Errorf("%s: %v after evaluating %d filters", format, got, evaluated)
		}
	}
}

// rangeCondition is dense in what an index takes: constants at the limits of precision, shared by many filters.
func (g generator) rangeCondition(in form, depth int) string {
	name, constant := pick(g, "a", "a", "b"), func() string {
		switch {
		case in == formSelector:
			return literal(pick[any](g, g.number(), int32(g.IntN(20)), int32(1<<24+g.IntN(8)), float32(1<<24+g.IntN(8)))).text
		case g.IntN(2) == 0:
			return literal(g.text()).text
		}
		return pick(g, "-1", "0", "0.5", "7", "16777217", "9223372036854775807", "9223372036854775808", "0x61")
	}
	switch g.IntN(5 + 4*min(depth, 1)) {
	case 0:
		return name + pick(g, " < ", " <= ", " > ", " >= ", " = ") + constant()
	case 1:
		return constant() + pick(g, " < ", " <= ", " > ", " >= ", " = ") + name
	case 2:
		return name + pick(g, "", "", " NOT") + " BETWEEN " + constant() + " AND " + constant()
	case 3:
		return name + " LIKE " + literal(g.word(3, "a", "é", "_", "%")).text
	case 4:
		return pick(g, name, fmt.Sprint("rare", g.IntN(500)), "JMSPriority") + " = " + literal(pick[any](g, g.text(), true, int32(4))).text
	}
	return "(" + g.rangeCondition(in, depth-1) + pick(g, " AND ", " OR ") + g.rangeCondition(in, depth-1) + ")"
}

func TestIndexAgreesWithItsFilters(t *testing.T) {
	g := newGenerator(4)
	var s *Set[*Filter]
	var filters []*Filter
	const steps = 1500 // enough for bags to split, and for more fields than a message has
	for i := 0; i < steps || len(filters) > 0; i++ {
		old, oldFilters := s, slices.Clone(filters)
		if i < steps && (len(filters) == 0 || g.IntN(5) > 0) {
			in := pick(g, formSelector, formSQL)
			f := mustParse(t, in, pick(g, g.rangeCondition(in, 0), g.rangeCondition(in, 3), g.rangeCondition(in, 3), "a > 1", "c <> 1"+g.word(9, "0", "1"), fmt.Sprint("rare", i, " > 0")))
			s, filters = With(s, f, f), append(filters, f)
		} else {
			at := g.IntN(len(filters))
			s = Without(s, filters[at], filters[at])
			filters = slices.Delete(filters, at, at+1)
		}
		if i%(steps/rounds(steps)) != 0 {
			continue
		}
		value := func() any {
			return pick[any](g, g.number(), g.text(), []byte(g.text()), true, int32(g.IntN(20)), int32(1<<24+g.IntN(8)), float32(1<<24+g.IntN(8)),
				pick[any](g, math.NaN(), math.Inf(1), float32(math.Inf(-1)), float32(math.NaN()), uint64(1<<63), math.Copysign(0, -1)))
		}
		m := open(t, withProperties("a", value(), "b", value(), "c", value(), fmt.Sprint("rare", g.IntN(steps)), 4, "b", value()))
		checkSet(t, s, filters, m)
		checkSet(t, old, oldFilters, m)
	}
	if s != nil {
		t.Error("the empty set keeps memory")
	}
}

func TestBagAgreesWithSlice(t *testing.T) {
	g := newGenerator(5)
	var b bag[int]
	var want []int // sorted
	for i := range 3000 {
		old, oldWant := b, slices.Clone(want)
		v := pick(g, 0, g.IntN(300), g.IntN(300))
		at, found := slices.BinarySearch(want, v)
		if i < 1000 && g.IntN(4) > 0 {
			b, want = addTo(b, v), slices.Insert(want, at, v)
		} else if b = removeFrom(b, v); found {
			want = slices.Delete(want, at, at+1)
		}
		sorted := func(b bag[int]) []int { return slices.Sorted(slices.Values(b.appendTo(nil))) }
		if b.len != len(want) || !slices.Equal(sorted(b), want) || !slices.Equal(sorted(old), oldWant) {
			t.Fatalf("step %d: %v, want %v", i, sorted(b), want)
		}
	}
}

// crowds are the ways in which many members can be alike.
var crowds = [][2]string{
	{"between", "id BETWEEN %[1]d AND %[1]d.5"}, {"same", "id = 1%.0s"}, {"unindexed", "id <> %d"},
	{"one-constant", "id = 1 AND other <> %d"}, {"many-fields", "id%d = 1"},
}

func crowd(t testing.TB, format string, n int) (s *Set[int], filters []*Filter) {
	for i := range n {
		var arg any = i
		if strings.Contains(format, "%.0s") {
			arg = ""
		}
		f := mustParse(t, formSelector, fmt.Sprintf(format, arg))
		s, filters = With(s, f, i), append(filters, f)
	}
	return s, filters
}

func TestChangeCopiesLittle(t *testing.T) {
	const n = 4000
	for _, c := range crowds {
		s, filters := crowd(t, c[1], n)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i, f := range filters {
			Without(s, f, i)
		}
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / n; each > 2*n { // a quarter of a list of pointers
			t.Errorf("%s: removing one of %d allocates %d bytes", c[0], n, each)
		}
	}
}

func BenchmarkCrowd(b *testing.B) {
	encoded := encode(b, withProperties("id", int32(1017)))
	for _, c := range crowds {
		for _, n := range []int{2000, 20_000} {
			s, filters := crowd(b, c[1], n)
			b.Run(fmt.Sprint("match/", c[0], "/", n), func(b *testing.B) {
				var m Message
				var matched []int
				for b.Loop() {
					m.Reset(encoded, true)
					matched, _ = s.Match(&m, matched[:0], nil)
				}
			})
			b.Run(fmt.Sprint("remove/", c[0], "/", n), func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					Without(s, filters[i%n], i%n)
				}
			})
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
		With(s, mustParse(b, formSelector, "id = -1 AND weight > 2500"), 0)
	}
}
