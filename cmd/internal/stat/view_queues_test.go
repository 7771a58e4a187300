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
	a.Tables["router"] = rows(map[string]any{"unreachableRouters": []any{}})
	return a
}

type wholeMesh struct{}

func (wholeMesh) WholeMesh() bool { return true }

// The transcript queues.txt of the command has the cases that need no fake router.
func TestQueueTotals(t *testing.T) {
	const heading = "queue  waiting  in-progress  retrying  workers  oldest  dead-letters  dead-letters-to\n" +
		"=====================================================================================\n"
	sender := queueRouter("waiting", 5, "retrying", 1, "underWay", 8, "oldestJobSeconds", 9, "deadLetters", 4)
	worker := queueRouter("retrying", 0, "receivers", 1, "unsettled", 2)
	unconfigured := queueRouter("retrying", 0, "receivers", 1, "unsettled", 2)
	unconfigured.Tables["router.config.address"] = rows(map[string]any{"prefix": "news"})
	bereaved := queueRouter("receivers", 1, "unsettled", 2)
	bereaved.Tables["router"] = rows(map[string]any{"unreachableRouters": []any{"Z"}})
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
			"Qpid Dispatch may have the other jobs", []*agenttest.Agent{sender, dispatch()},
			heading + "jobs         4            0         1        0      9s             4  failed\n" +
				"note: only the queues, jobs and workers at router A are counted\n" +
				"failed: router B: this router does not report its work queues\n",
		},
		{
			"a lost router may have the other jobs", []*agenttest.Agent{bereaved},
			heading + "jobs         0            2         0        1      0s             0  failed\n" +
				"note: only the queues, jobs and workers at router A are counted\n" +
				`failed: router Z cannot be reached; see "sluice stat problems --all"` + "\n",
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
