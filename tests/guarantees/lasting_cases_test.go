package guarantees

import (
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// This file has short tests for combinations that TestLasting draws only rarely.

// tenantEdgeLine is an edge router E that logs in to the tenant acme at A. Both have topics under events.
func tenantEdgeLine() cell {
	c := tenantLine("E-A", "", confineEdges)
	configure := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		configure(o)
		o.Addresses = append(o.Addresses, config.Address{Prefix: acme + events, Distribution: config.Topic})
	}
	return c
}

// The jobs travel as one batch on an anonymous link, and the interior router checks the topic of each.
func TestLastingCase_TenantEdgeHandsOverJobsOfSeveralTopics(t *testing.T) {
	executeWithoutLedger(t, tenantEdgeLine(), func(r *run) {
		w := r.worker(r.near, "$share/s/events/#", 10, 0)
		r.sleep(propagation)
		w.leave()
		s := r.readySender(r.near, "")
		for _, topic := range []string{"events/a", "events/b", "events/a", "events/c"} {
			s.sendWith(1, raw.To(topic))
		}
		r.sleep(time.Second)
		r.timeShutdown(r.near.router)
		if lost := r.near.router.Inside().Shared.Table.Topics.TotalLost(); lost > 0 {
			r.Errorf("the edge router has lost %d of 4 jobs", lost)
		}
	})
}
