package forward

import (
	"slices"
	"sync/atomic"
	"time"

	"sluice/links"
)

// A new receiver at an interior router sometimes has to wait until the other routers have heard of it: for the election of a single
// active receiver, and for its first poll. A survey finds that out. Each router answers once it has applied this router's addresses, and
// says whether messages are still to come from it. While that is so, the survey is repeated at growing intervals. The user of a
// survey has a deadline of its own.

// A SurveyResult is the combined answer of the other routers.
type SurveyResult struct {
	Busy bool // a router has messages for this one (Control.HasMessagesFor)
	// Complete says that all interior routers have answered. Qpid Dispatch cannot.
	Complete bool
	// Postponed says that no router was asked, because too many surveys are open. The survey is repeated as if one were Busy.
	Postponed bool
}

// The pause before a survey is repeated doubles between these bounds.
const (
	firstSurveyPause = int64(time.Millisecond)
	maxSurveyPause   = int64(100 * time.Millisecond)
)

// A survey is guarded by the lock of its address, except for answer. Its zero value has not begun.
type survey struct {
	answer    atomic.Pointer[SurveyResult] // has arrived, and advance has not seen it yet
	result    *SurveyResult                // the first answer that was not Busy
	open      bool                         // an answer is expected
	postponed bool                         // the last answer was Postponed
	pause     int64                        // before the last repeat
	repeatAt  int64                        // no request is made before this time
}

// advance begins or repeats the survey if that is due. It returns the first answer that was not Busy, or nil while there is none.
// The address gets a Tick when advance should be called again. If routers is false, only the edge routers of this router are asked.
func (s *survey) advance(a lockedAddress, routers bool) *SurveyResult {
	address, exchange, at := a.Address, a.hooks().Exchange, now(nil)
	switch answer := s.answer.Swap(nil); {
	case answer == nil:
	case answer.Busy || answer.Postponed:
		s.open, s.postponed = false, answer.Postponed
		s.pause = min(max(2*s.pause, firstSurveyPause), maxSurveyPause)
		s.repeatAt = at + s.pause
		exchange.Wake(address, s.repeatAt)
	default:
		s.result = answer
	}
	if set := a.hooks().Active; set != nil && !s.open && at >= s.repeatAt {
		s.open = true
		set.Survey(address, routers, func(answer SurveyResult) {
			s.answer.Store(&answer)
			exchange.Wake(address, now(nil))
		})
	}
	return s.result
}

// SendingEdges returns the edge connections on which messages for the address may arrive.
func (c Control) SendingEdges() (sides []*links.Side) {
	a := c.a.lock()
	defer a.release()
	for r := range a.dests.sides.tracked().entries {
		sides = append(sides, r.Peer().Side)
	}
	return sides
}

// HasMessagesFor answers the survey of another interior router. It reports whether messages wait for the receivers there or are on
// their way to them, or may still come back from a previous single active receiver.
func (c Control) HasMessagesFor(router string) bool {
	a := c.a.lock()
	defer a.release()
	if a.workers != nil && slices.ContainsFunc(a.workers.succession.departed, func(dest *Destination) bool { return !dest.Cleared() }) {
		return true
	}
	i := slices.IndexFunc(a.dests.routers, func(dest *Destination) bool { return dest.isRemote() && slices.Contains(dest.where.Routers, router) })
	if i < 0 {
		return false
	}
	dest := a.dests.routers[i]
	if dest.Load() > 0 || a.groups.waitFor(dest) {
		return true
	}
	if a.remote == nil {
		return a.waits.count > 0
	}
	backlog, _, reach := a.remote.remoteBacklog()
	return backlog > 0 && reach >= dest.cost
}
