package shutdown

import (
	"testing"

	"sluice/links"
)

func TestCount_OnlyRealGrowthRestartsTheSchedule(t *testing.T) {
	var q queue
	for _, step := range []struct {
		queued   int
		restarts bool
	}{{1000, true}, {1001, false}, {900, false}, {1250, false}, {1251, true}, {1300, false}} {
		if got := q.count(step.queued, nil); got != step.restarts {
			t.Errorf("at %d jobs: restarts is %t", step.queued, got)
		}
	}
}

func TestCount_IdleWorkersHideNoPrefetch(t *testing.T) {
	var q queue
	q.count(0, map[*links.Outlet]int{new(links.Outlet): 100, new(links.Outlet): 0, new(links.Outlet): 0})
	if q.prefetched != 99 {
		t.Errorf("%d jobs count as prefetched, want 99", q.prefetched)
	}
}
