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

func TestIsLeaving_FromWhenJobsAreTakenOffTheLine(t *testing.T) {
	for name, c := range map[string]struct {
		queue queue
		want  bool
	}{
		"nothing has happened":          {queue{}, false},
		"taken off the line for offers": {queue{clearsLine: true, recalled: 59}, true},
		"taken from a local worker":     {queue{clearsLine: true, takenBack: 59}, false},
		"taken off for a reader":        {queue{recalled: 59}, false},
		"offered and taken":             {queue{offeredAll: true, offers: offers{made: 1, taken: 59}}, true},
		"offered and refused":           {queue{clearsLine: true, recalled: 59, offeredAll: true, offers: offers{made: 1}}, false},
	} {
		if got := c.queue.isLeaving(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
