package forward

import (
	"hash/maphash"
	"maps"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
)

// Other routers report their backlogs only after they have learned that the address has a receiver here. A receiver that
// drains its link as soon as it has attached, as receiveNoWait of JMS does, would therefore find a full queue empty. At a
// work queue and behind a waypoint, such a drain waits for the reports.
//
// Many programs attach a new receiver for each poll, and ask several queues in turn. So when the wait at a work queue has
// found nothing, it is not repeated for emptyQueueTime. The methods need the lock of the address.

const (
	emptyQueueTime = int64(30 * time.Second)
	// maxEmptyQueues bounds the queues that one ActiveSet remembers. Each first poll at a further queue waits.
	maxEmptyQueues = 1024
)

// reportTimeout is how long other routers may take to learn of a receiver and report their backlogs, if rtt is the longest
// round-trip time that this router knows. The constant part covers the parts of a path that it does not know.
func reportTimeout(rtt int64) int64 { return int64(500*time.Millisecond) + 2*rtt }

// expectReports is called when the address gets a receiver that other routers have yet to learn of. It starts the wait for
// their reports.
func (a lockedAddress) expectReports(by *transport.Conn) {
	h := a.hooks()
	var rtt int64
	switch {
	case h.Active == nil, !a.WorkQueue && !a.behindWaypoint():
		return
	case h.Beyond != nil:
		rtt = h.Beyond.RTT()
	case h.Active.Board != nil:
		rtt = max(h.Active.Board.RTT(), h.Active.EdgeRTT.Load())
	default: // a standalone router
		return
	}
	if (a.behindWaypoint() && a.remote.knowsBroker()) || h.Active.wasEmpty(a.Key, now(by)) {
		return
	}
	a.useRemote().reportsBy = now(by) + reportTimeout(rtt)
}

// awaitsReports reports whether the drain of dest has to wait until reportsBy. Behind a waypoint, the wait ends as soon as the
// broker is known. At a work queue, it ends with the receiver's first job.
func (c *remoteCredit) awaitsReports(dest *Destination) bool {
	if dest.drainAt >= c.reportsBy {
		return false
	}
	if c.host.behindWaypoint() {
		return !c.knowsBroker()
	}
	return dest.bound == amqp.FirstSerial
}

// endFirstPoll is called when the drain of dest is complete. It records a work queue at which the drain has waited in vain.
func (a lockedAddress) endFirstPoll(dest *Destination) {
	c, set := a.remote, a.hooks().Active
	if c == nil || set == nil || a.behindWaypoint() {
		return
	}
	if at := now(nil); c.awaitsReports(dest) && at >= c.reportsBy {
		set.noteEmpty(a.Key, at)
	}
}

// emptyQueues holds the times at which first polls have found work queues empty, by the hash of the address's key. It
// outlives the addresses, which end with their last link.
type emptyQueues map[uint64]int64

var emptyQueueSeed = maphash.MakeSeed()

func (s *ActiveSet) noteEmpty(key string, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.emptyQueues == nil {
		s.emptyQueues = make(emptyQueues)
	}
	maps.DeleteFunc(s.emptyQueues, func(_ uint64, at int64) bool { return now-at >= emptyQueueTime })
	if len(s.emptyQueues) < maxEmptyQueues {
		s.emptyQueues[maphash.String(emptyQueueSeed, key)] = now
	}
}

func (s *ActiveSet) wasEmpty(key string, now int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, found := s.emptyQueues[maphash.String(emptyQueueSeed, key)]
	return found && now-at < emptyQueueTime
}
