package guarantees

import (
	"slices"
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

// The edge router keeps the jobs of its upstream subscription until they are settled, even if their publisher has sent them pre-settled.
// An interior router that stops must therefore leave them to it, and neither reject them nor log them as lost.
func TestLastingCase_InteriorRouterLeavesJobsToTenantEdge(t *testing.T) {
	const n = 3
	c := tenantEdgeLine()
	c.presettled = true
	executeWithoutLedger(t, c, func(r *run) {
		row := memberRow{source: "$share/s/" + acme + event, link: "l", durable: true}
		r.member(r.far, row.attach(), 10).conn.close()
		r.sleep(propagation)
		r.readySender(r.near, event).send(n)
		r.sleep(time.Second)
		r.timeShutdown(r.far.router)
		r.sleep(propagation)
		r.wantLogged(r.far.router, 0, "lost at shutdown")
		if lost := r.near.router.Inside().Shared.Table.Topics.TotalLost(); lost > 0 {
			r.Errorf("the edge router has lost %d of %d jobs", lost, n)
		}
		kept := 0
		for _, s := range r.near.router.Inside().Subscriptions() {
			kept += int(s.Waiting)
		}
		if kept != n {
			r.Errorf("the edge router keeps %d jobs, want %d", kept, n)
		}
	})
}

// TestLasting cannot tell how much of a pre-settled stream a departed worker was sent. Unless that was all of it, the event goes to
// the next worker, or its loss is counted.
func TestLastingCase_PresettledStreamLosesItsWorkerHalfway(t *testing.T) {
	streams := func(o *bubble.Options) {
		i := slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == events })
		o.Addresses[i].WholeBytes = largeEvent / 2
	}
	for _, line := range []string{"A", "A-B", "E-A", "A-E"} {
		t.Run(line, func(t *testing.T) {
			c := loggedLine(line)
			c.path.configure, c.size, c.presettled = streams, size{bytes: largeEvent}, true
			executeWithoutLedger(t, c, func(r *run) {
				link := r.attach(site{router: r.far.router, window: 2}, memberRows["durable-share"].attach())
				link.session.throttled = true
				w := r.workerOn(link, 10, 0)
				r.sleep(3 * time.Second)
				r.readySender(r.near, event).send(1)
				r.await(timeout, "the first frames", func() bool { return w.incoming != nil })
				r.sleep(propagation)
				w.conn.abort()
				r.sleep(propagation)
				next := r.member(r.far, memberRows["durable-share"].attach(), 10)
				r.sleep(timeout)
				var lost uint64
				for _, router := range r.routers {
					lost += router.Inside().Shared.Table.Topics.TotalLost()
				}
				if len(next.received)+int(lost) != 1 {
					r.Errorf("the next worker has got %v, and %d losses are counted", next.received, lost)
				}
			})
		})
	}
}
