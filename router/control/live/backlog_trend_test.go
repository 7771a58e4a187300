package live

import (
	"testing"
	"time"
)

// A worker finishes ten jobs a second.
func TestBacklogTrend(t *testing.T) {
	const age = 10 * time.Second
	for name, c := range map[string]struct {
		size func(second int) int
		want bool
	}{
		"no arrivals":            {func(s int) int { return 1000 - 10*s }, true},
		"six arrivals a second":  {func(s int) int { return 1000 - 4*s }, true},
		"nine arrivals a second": {func(s int) int { return 1000 - s }, true},
		"arrivals in batches":    {func(s int) int { return 1000 - 10*s + s/3*18 }, true},
		"level":                  {func(s int) int { return 1000 - s%3 }, false},
		"growing":                {func(s int) int { return 1000 + s }, false},
		"refilled":               {func(s int) int { return 1000 - 10*s%73 }, false},
		"level after a fall":     {func(s int) int { return 1000 - 10*min(s, 15) }, false},
		"growing after a fall":   {func(s int) int { return max(1000-10*s, 835+s) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			var trend backlogTrend
			for s := range 90 {
				now := time.Unix(int64(s), 0)
				trend.sample(backlogSample{size: c.size(s), done: uint32(10 * s), at: now}, age)
				if got := trend.shrinks(age, now); s >= 30 && got != c.want {
					t.Fatalf("after %d s, shrinks is %v", s, got)
				}
			}
		})
	}
}
