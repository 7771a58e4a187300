package pathfinder

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/router/control/management/trace"
	"sluice/router/forward"
	"sluice/router/forward/preview"
)

// This file follows the jobs of named subscriptions. The publisher's own router makes them, even if it is an edge router.

// makesJobs reports whether this is an edge router that makes jobs for some of the subscriptions, and tells its interior router so.
func (t *pathFinder) makesJobs(matched []preview.Subscription) bool {
	isNamed := func(s preview.Subscription) bool { return s.Spec.Share != "" }
	return t.Shared.Identity.Edge && slices.ContainsFunc(matched, isNamed)
}

// subscription fills in the step of the subscription with the hidden address a, at the router that publishes the message.
func (t *pathFinder) subscription(s *trace.Step, a *forward.Address, p passage) {
	life := a.Lasting()
	if life.Absent {
		s.Waiting = a.Measure().Waiting
		absence := life.AbsentFor.Truncate(time.Second)
		if life.Loose {
			s.Set(trace.Waits, "it has had no worker for %v; the router accepts the message, and keeps it if there is room", absence)
		} else {
			s.Set(trace.Waits, "it has had no worker for %v", absence)
		}
		return
	}
	t.address(s, a, p)
	// An edge router attaches its link for the jobs only when the first one arrives.
	if interior, conn := t.uplink(); life.Exists && interior != "" && len(s.Steps) == 0 {
		t.add(s, t.routerStep(interior, false, conn.RTT(), p.reenter(trace.ViaJob, p.To, p.Phase).Arrival))
	}
}

// jobFromEdge traces a job that an edge router has made.
func (t *pathFinder) jobFromEdge(s *trace.Step, p passage) {
	side, conn := t.edgeRouter(p.From)
	allowed := false
	if c := t.connection(conn); c != nil {
		c.Driver.Do(func(*transport.Conn) { p.To, allowed = c.Handler.JobAddress(p.To) })
	}
	if !allowed {
		s.Set(trace.Refused, "the interior router's policy does not allow the edge router to send to the topic (targets)")
		return
	}
	p.from.Side = side
	a := t.Shared.Table.Preview(t.name(p), true)
	if a.IsUpstreamFeed() {
		s.Set(trace.Unknown, "it goes to subscriptions outside the tenant, which the tenant cannot trace")
		return
	}
	t.address(s, a, p)
}
