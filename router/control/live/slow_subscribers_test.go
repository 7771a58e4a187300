package live

import (
	"testing"
	"time"

	"sluice/router/forward"
)

func TestSubscriberPace(t *testing.T) {
	now := time.Unix(1000, 0)
	p := pace{sampled: now}
	for _, c := range []struct {
		name     string
		done     uint32
		waiting  int
		smoothed float64
		worked   time.Duration
	}{
		{"no message finished", 0, 5, 0, 0},
		{"the first rate counts in full", 16, 5, 8, 2 * time.Second},
		{"rises by a quarter", 64, 5, 12, 4 * time.Second},
		{"falls by a quarter", 64, 5, 9, 4 * time.Second},
		{"no message waits", 82, 0, 9, 4 * time.Second},
	} {
		now = now.Add(2 * time.Second)
		p.sample(forward.Backlog{Done: c.done, Waiting: c.waiting}, now)
		if p.rate != c.smoothed || p.worked != c.worked {
			t.Errorf("%s: %v a second and %v of work, want %v and %v", c.name, p.rate, p.worked, c.smoothed, c.worked)
		}
	}
}
