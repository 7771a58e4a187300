package live

import "time"

// A backlog that only shrinks is no problem. However, the router of a worker cannot see whether a sender elsewhere is held back.
// Such a sender gets new credit when a quarter of its messages are finished, so its backlog also shrinks for a while, again and again.
// The sender's own router reports that case (held_queues.go).

// jitter is the number of jobs that may be in transit at a sample.
const jitter = 2

// A backlogTrend follows the backlog of one worker from its last peak.
type backlogTrend struct {
	last, peak, low backlogSample // low is the smallest since peak
	rise            int           // the most by which the backlog has exceeded an earlier low since the peak
	refilled        bool          // jobs have arrived while the worker was reducing the backlog
}

// A backlogSample is the size of a backlog at one time.
type backlogSample struct {
	size int
	done uint32 // the worker's count of finished jobs, which is a serial number
	at   time.Time
}

func (s backlogSample) finishedSince(earlier backlogSample) int {
	return int(int32(s.done - earlier.done))
}

// sample records s. It becomes the new peak if it exceeds the old one, or if the worker has finished jobs for the duration age
// without reaching a new low.
func (t *backlogTrend) sample(s backlogSample, age time.Duration) {
	t.last = s
	hasLevelled := s.at.Sub(t.low.at) >= age && s.finishedSince(t.low) > jitter
	switch {
	case t.peak.at.IsZero():
		t.peak, t.low = s, s
	case s.size < t.low.size:
		t.low = s
	case s.size > t.peak.size, hasLevelled:
		t.refilled = t.refilled || s.finishedSince(t.peak) > jitter
		t.peak, t.low, t.rise = s, s, 0
	default:
		t.rise = max(t.rise, s.size-t.low.size)
	}
}

// shrinks reports whether the workers are emptying the backlog. It must have shrunk for half of the duration age, or for all
// of it if it has been refilled before. The net fall must exceed the backlog's own fluctuation, unless the worker has finished
// too few jobs for that.
func (t *backlogTrend) shrinks(age time.Duration, now time.Time) bool {
	if !t.refilled {
		age /= 2
	}
	margin := min(jitter+2*t.rise, max(t.last.finishedSince(t.peak)/2-jitter, 0))
	return t.peak.size-t.last.size > margin && now.Sub(t.peak.at) >= age
}
