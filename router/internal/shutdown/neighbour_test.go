package shutdown

import (
	"math"
	"testing"
	"time"
)

// withLines returns a rescue with a timeout of 10 s, whose neighbours have answered at these rates.
func withLines(began time.Time, rates ...float64) *rescue {
	r := newRescue(nil, newTimetable(began, 10*time.Second, true), false)
	for _, rate := range rates {
		r.neighbours = append(r.neighbours, &neighbour{rate: rate, window: firstWindow})
	}
	return r
}

func TestPlanLines_CongestionMustLast(t *testing.T) {
	began := time.Now()
	r := withLines(began, 1000, 2000)
	for _, step := range []struct {
		at        time.Duration
		bytes     int64
		congested bool
	}{
		{0, 1e6, false}, {500 * time.Millisecond, 1e6, false}, {time.Second, 1e6, true},
		{2 * time.Second, 10_000, false}, // fits the second line
		{3 * time.Second, 1e6, false}, {4 * time.Second, 1e6, true},
	} {
		if got := r.planLines(step.bytes, began.Add(step.at)); got != step.congested {
			t.Errorf("after %v: congested is %t", step.at, got)
		}
	}
}

func TestPlanLines_FastestLineHasNoLimitAtTheEnd(t *testing.T) {
	for fastest, rates := range [][]float64{{0, 9000, 1000}, {1000, 9000, 2000}} {
		began := time.Now()
		r := withLines(began, rates...)
		for _, at := range []stage{recalling, final} {
			r.stage = at
			r.planLines(1e6, began.Add(9*time.Second))
			for i, n := range r.neighbours {
				if unlimited := n.limit == math.MaxInt64; unlimited != (at == final && i == fastest) {
					t.Errorf("rates %v, stage %d: line %d has the limit %d", rates, at, i, n.limit)
				}
			}
		}
	}
}

func TestNeedsRelief_OrderedQueueOnlyForItsOwnJobs(t *testing.T) {
	n := &neighbour{slowSince: time.Now(), provedSlow: true, spare: 5000}
	for b, want := range map[batch]bool{{bytes: 100}: true, {bytes: 100, ordered: true}: false, {bytes: 6000, ordered: true}: true} {
		if got := b.needsRelief(n); got != want {
			t.Errorf("%+v: got %t", b, got)
		}
	}
}
