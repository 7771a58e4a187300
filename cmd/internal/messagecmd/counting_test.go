package messagecmd

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// Percentiles are within the width of a bucket of the exact ones.
func TestHistogramIsLikeASortedList(t *testing.T) {
	var a, b histogram
	var all []time.Duration
	for i := range 20000 {
		d := time.Duration(rand.Int64N(1 << rand.IntN(40)))
		all = append(all, d)
		if i%2 == 0 {
			a.add(d)
		} else {
			b.add(d)
		}
	}
	a.merge(&b)
	slices.Sort(all)
	for _, p := range []float64{.001, .5, .9, .99, .999, 1} {
		exact := all[max(0, int(p*float64(len(all))+.999999)-1)]
		got := a.percentile(p)
		if diff := (got - exact).Abs(); diff > exact/subBuckets+1 {
			t.Errorf("p%v: %v, want %v", p*100, got, exact)
		}
	}
	if a.max != all[len(all)-1] || a.n != uint64(len(all)) {
		t.Errorf("max %v, n %d", a.max, a.n)
	}
	if new(histogram).percentile(.5) != 0 {
		t.Error("an empty histogram has a median")
	}
	a.add(1<<63 - 1) // does not panic
	a.add(-1)
}

func TestSequence(t *testing.T) {
	var s sequence
	for _, n := range []uint64{0, 1, 3, 2, 3, 200, 1 << 40} {
		s.see(n)
	}
	if s.distinct != 5 || s.duplicates != 1 || s.disorder != 2 || s.next != 201 {
		t.Errorf("%+v", s)
	}
}

func TestLimit(t *testing.T) {
	now := time.Unix(1000, 0)
	l := newLimit(10)
	for i := range 5 {
		if got, want := l.wait(now), time.Duration(i)*100*time.Millisecond; got != want {
			t.Errorf("event %d: wait %v, want %v", i, got, want)
		}
	}
	// Who is late catches up.
	if got := l.wait(now.Add(time.Second)); got != -500*time.Millisecond {
		t.Errorf("late: %v", got)
	}
	if tiny := newLimit(1e-20); tiny.wait(now) != 0 || tiny.wait(now) < 365*24*time.Hour {
		t.Error("a tiny rate does not hold the second event back")
	}
	none := newLimit(0)
	if none.wait(now) != 0 {
		t.Error("no limit waits")
	}
}
