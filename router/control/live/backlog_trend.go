package live

import "time"

// A backlog that only shrinks is no problem. However, the router of a worker cannot see whether a sender elsewhere is held back.
// Such a sender gets new credit when a quarter of its messages are finished, so its backlog also shrinks for a while, again and again.
// The sender's own router reports that case (held_queues.go).

// jitter is the number of jobs that may be in transit at a sample.
const jitter = 2

// A backlogTrend follows the backlog of one worker from its last peak.
type backlogTrend struct {
	size, peak int
	peakDone   uint32 // the worker's count of finished jobs at the peak
	peakAt     time.Time
	refilled   bool // jobs have arrived while the worker was reducing the backlog
}

// sample records the size of the backlog, and the worker's count of finished jobs, which is a serial number.
func (t *backlogTrend) sample(size int, done uint32, now time.Time) {
	t.size = size
	finished := int(int32(done - t.peakDone))
	if t.peakAt.IsZero() {
		finished = 0
	} else if size <= t.peak && 2*(t.peak-size+jitter) >= finished {
		return // at least half of the finished jobs have not been replaced
	}
	t.refilled = t.refilled || finished > jitter
	t.peak, t.peakDone, t.peakAt = size, done, now
}

// shrinks reports whether the workers are emptying the backlog. It must have shrunk for half of the duration age, or for all
// of it if it has been refilled before.
func (t *backlogTrend) shrinks(age time.Duration, now time.Time) bool {
	if !t.refilled {
		age /= 2
	}
	return t.size < t.peak && now.Sub(t.peakAt) >= age
}
