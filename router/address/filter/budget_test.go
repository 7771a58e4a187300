package filter

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/amqp/messaging"
)

// Whatever makes a filter costly, it stops at the limit, and has its usual result without one.
func TestLimit(t *testing.T) {
	var many []any
	for i := range 3000 {
		many = append(many, fmt.Sprint("p", i), true)
	}
	short, long := withProperties("s", "abc", "a", int32(1)), withProperties("s", strings.Repeat("a", 60_000))
	for name, c := range map[string]struct {
		selector string
		message  messaging.Message
	}{
		"a sum":           {strings.Repeat("a+", 2000) + "a > 0", short},
		"many LIKEs":      {strings.Repeat("s LIKE '%x%' OR ", 200) + "a = 1", short},
		"a long string":   {"s NOT LIKE '%b%'", long},
		"many properties": {"p7", withProperties(many...)},
		"a long id":       {"JMSMessageID IS NOT NULL", messaging.Message{Properties: &messaging.Properties{MessageID: make([]byte, 60_000)}}},
	} {
		f, m := mustParse(t, formSelector, c.selector), open(t, c.message)
		if m.Limit(100); f.Match(m) != Postponed || !m.Exhausted() || m.steps > MaxSteps+10 {
			t.Errorf("%s: not postponed in time: %d steps", name, m.Spent())
		}
		if m.Unlimit(); f.Match(m) != Matched {
			t.Errorf("%s: no match without a limit", name)
		}
	}
}

func TestCursor(t *testing.T) {
	var s *Set[int]
	for i, text := range []string{"a = 1", "a = 2", "s LIKE '%b%'", "s LIKE '%b%'", "s LIKE '%x%'", ""} {
		s = With(s, mustParse(t, formSelector, text), i)
	}
	m := open(t, withProperties("s", "abc", "a", int32(1)))
	var c Cursor[int]
	got := c.Add(s, m, nil)
	for !c.Done() {
		got, _ = c.Next(m, got)
		c.Charge(10)
	}
	if slices.Sort(got); !slices.Equal(got, []int{0, 2, 3, 5}) {
		t.Errorf("matches: %v", got)
	}
	var steps [6]float64
	for range 2 {
		With(s, nil, 5).TakeSteps(func(member int, n float64) { steps[member] += n })
	}
	if steps != [6]float64{10, 0, 5, 5, 10, 0} {
		t.Errorf("steps: %v", steps)
	}
}

// BenchmarkCompileLongest is the most that one attach can cost.
func BenchmarkCompileLongest(b *testing.B) {
	for name, term := range map[string]string{"sum": "a+", "likes": "s LIKE '%x%' OR ", "equalities": "a=1 OR "} {
		b.Run(name, func(b *testing.B) {
			text := strings.Repeat(term, (MaxLength-8)/len(term)) + "a = 1"
			for b.Loop() {
				With(nil, mustParse(b, formSelector, text), 1)
			}
		})
	}
}
