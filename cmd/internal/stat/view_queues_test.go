package stat

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/management/agenttest"
)

// queueRouter returns a router with the work queue "jobs". The arguments are the attributes and values of its traffic.
func queueRouter(figures ...any) *agenttest.Agent {
	a := sluice()
	a.Tables["router.config.address"] = rows(map[string]any{"prefix": "jobs", "workQueue": true, "deadLetterAddress": "failed"})
	a.Tables["traffic"] = rows(like(map[string]any{"address": "jobs"}, figures...))
	a.Tables["problem"] = rows(map[string]any{"kind": "crash"})
	return a
}

type wholeMesh struct{}

func (wholeMesh) WholeMesh() bool { return true }

// The transcript queues.txt of the command has the cases that routers of this release can show.
func TestQueueTotals(t *testing.T) {
	const heading = "queue  waiting  in-progress  retrying  workers  oldest  dead-letters  dead-letters-to\n" +
		"=====================================================================================\n"
	const older = "note: an older release runs at router B: it reports neither the age of its jobs nor their dead letters, " +
		"and may count retrying jobs as waiting\n"
	sender := queueRouter("waiting", 5, "retrying", 1, "underWay", 8, "oldestJobSeconds", 9, "deadLetters", 4)
	worker := queueRouter("retrying", 0, "receivers", 1, "unsettled", 2)
	unconfigured := queueRouter("retrying", 0, "receivers", 1, "unsettled", 2)
	unconfigured.Tables["router.config.address"] = rows(map[string]any{"prefix": "news"})
	for _, test := range []struct {
		name    string
		routers []*agenttest.Agent
		want    string
	}{
		{
			"a job in transit waits", []*agenttest.Agent{sender, worker},
			heading + "jobs         5            2         1        1      9s             4  failed\n",
		},
		{
			"the worker's router lacks the section", []*agenttest.Agent{unconfigured, sender},
			heading + "jobs         5            2         1        1      9s             4  failed\n",
		},
		{
			"an older router has only workers", []*agenttest.Agent{sender, queueRouter("receivers", 1, "unsettled", 3)},
			heading + "jobs         4            3         1        1      9s             4  failed\n" + older,
		},
		{
			"an older router has jobs", []*agenttest.Agent{worker, queueRouter("waiting", 3, "paused", 1, "underWay", 5, "rejected", 1)},
			heading + "jobs         2            2         1        1       ?             ?  failed\n" + older,
		},
		{
			"Qpid Dispatch may have the other jobs", []*agenttest.Agent{sender, dispatch()},
			heading + "jobs         4            0         1        0      9s             4  failed\n" +
				"note: only the queues, jobs and workers at router A are counted\n" +
				"failed: router B: this router does not report its work queues\n",
		},
		{
			"an older router's worker has a job from a missing router", []*agenttest.Agent{dispatch(), queueRouter("receivers", 1, "unsettled", 1)},
			heading + "jobs         0            1         0        1       ?             0  failed\n" +
				"note: only the queues, jobs and workers at router B are counted\n" + older +
				"failed: router A: this router does not report its work queues\n",
		},
		{
			"no work queue", []*agenttest.Agent{unconfigured},
			"queue  waiting  in-progress  retrying  workers  oldest  dead-letters  dead-letters-to\n" +
				"=====================================================================================\n" +
				`note: no address is a work queue; "sluice guide work-queues" shows how to configure one, ` +
				`and "sluice stat traffic --all" shows the other addresses` + "\n",
		},
	} {
		got := shownBy(t, Options{View: queues, Scope: wholeMesh{}}, test.routers...)
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}
