package forward

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
)

// Other routers report their backlogs only after they have learned that the address has a receiver here. A receiver that
// drains its link as soon as it has attached, as receiveNoWait of JMS does, would therefore find a full queue empty. At a
// work queue and behind a waypoint, such a drain waits for the reports, until reportTimeout at the latest. So does a drain that follows
// the end of a job from another router, which reports the next job of a message group only when it has the outcome.
//
// At a work queue, an interior router ends the wait when a survey finds that no job is to come. An edge router forwards the drain to
// its interior router, and ends the wait with the answer. The methods need the lock of the address.

// A reportWait is the wait of a new receiver for the reports of other routers.
type reportWait struct {
	deadline int64
	survey   survey
	// asksRouters says that interior routers have yet to learn of the address. Otherwise it is new only to an edge router.
	asksRouters bool
	asksUplink  bool // this is an edge router
	// forGroup says that the next job of a message group may be reported, so that the wait applies to old receivers too.
	forGroup bool
	served   []*Destination // with forGroup, the draining receivers that have got a job, and so wait no longer
}

// noteServed records that dest has got a job. w may be nil.
func (w *reportWait) noteServed(dest *Destination) {
	if w != nil && w.forGroup && dest.drains && !slices.Contains(w.served, dest) {
		w.served = append(w.served, dest)
	}
}

// reportTimeout is how long other routers may take to learn of a receiver and report their backlogs, if rtt is the longest
// round-trip time that this router knows. The constant part covers the parts of a path that it does not know.
func reportTimeout(rtt int64) int64 { return int64(500*time.Millisecond) + 2*rtt }

// reportsBy returns when the wait for reports ends at the latest, or 0 if there is none.
func (c *remoteCredit) reportsBy() int64 {
	if c == nil || c.reports == nil {
		return 0
	}
	return c.reports.deadline
}

// expectReports is called when the address gets a receiver that other routers have yet to learn of. It starts the wait for
// their reports. The argument first says that the address has had no other receiver here.
func (a lockedAddress) expectReports(first bool, by *transport.Conn) {
	h := a.hooks()
	var rtt int64
	switch {
	case h.Active == nil, !a.AwaitsWorkers() && !a.behindWaypoint():
		return
	case h.Beyond != nil:
		rtt = h.Beyond.RTT()
	case h.Active.Board != nil:
		rtt = max(h.Active.Board.RTT(), h.Active.EdgeRTT.Load())
	default: // a standalone router
		return
	}
	isCutOff := h.Beyond != nil && len(h.Beyond.Ways()) == 0
	if (a.behindWaypoint() && a.remote.knowsBroker()) || (isCutOff && !a.behindWaypoint()) {
		return
	}
	c := a.useRemote()
	asksRouters := first || (now(by) < c.reportsBy() && c.reports.asksRouters)
	forGroup := now(by) < c.reportsBy() && c.reports.forGroup
	c.reports = &reportWait{deadline: now(by) + reportTimeout(rtt), asksRouters: asksRouters, asksUplink: h.Beyond != nil, forGroup: forGroup}
}

// expectNextOfGroup is called when a drain begins. It starts the wait for reports if a job from another router has ended since the last
// drain, and may have had a successor in its group.
func (a lockedAddress) expectNextOfGroup(by *transport.Conn) {
	gs := a.groups
	if gs == nil {
		return
	}
	if gs.hasEnded.Load() {
		a.match(by)
	}
	if !gs.mayFollow {
		return
	}
	gs.mayFollow = false
	a.expectReports(true, by)
	if a.remote.reportsBy() != 0 {
		a.remote.reports.forGroup = true
	}
}

// awaitsReports reports whether the drain of dest has to wait for reports. Behind a waypoint, the wait ends as soon as the
// broker is known. At a work queue of an interior router, it ends with the receiver's first job, which the reports accompany.
func (c *remoteCredit) awaitsReports(dest *Destination) bool {
	if dest.drainAt >= c.reportsBy() {
		return false
	}
	if c.host.behindWaypoint() {
		return !c.knowsBroker()
	}
	if c.reports.forGroup {
		return !slices.Contains(c.reports.served, dest)
	}
	return dest.bound == amqp.FirstSerial || c.reports.asksUplink
}

// surveyReports advances the survey of an interior router while a drain waits for reports, and ends the wait if no job is to come.
func (a lockedAddress) surveyReports() {
	c := a.remote
	if a.behindWaypoint() || !slices.ContainsFunc(c.draining, c.awaitsReports) || c.reports.asksUplink {
		return
	}
	result := c.reports.survey.advance(a, c.reports.asksRouters)
	if result != nil {
		c.reports = nil
	}
}

// endReportWait is called with each offer of the source. It ends the wait for reports at a work queue if the source is the uplink and
// has answered a drain. Qpid Dispatch is sent none, so the wait then ends as soon as its link is attached.
func (s *source) endReportWait(drained bool) {
	peer := s.link.Peer()
	if peer.ByNeed && !s.remote.host.behindWaypoint() && (drained || !peer.Sluice) {
		s.remote.reports = nil
	}
}
