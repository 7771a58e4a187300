//go:build !portable

package driver

import "time"

// A moderator measures the load of an event loop, and makes two decisions when the load is high.
//
// First, large reads go to goroutines, and so to other cores, if further reads wait behind them. If the load lasts, parts
// of short batches go to goroutines too (batch.shares).
//
// Second, the loop may pause between polls, as a network card moderates its interrupts. A peer that sends at full speed,
// one message at a time, otherwise costs a read and a write for every few messages. But pauses only slow down a peer that
// waits for answers. So they are tried for one period, and kept only if they save most reads and cost no throughput.
type moderator struct {
	state       moderation
	began       int64 // when the current period began, by clock.Now
	period      usage
	unpaused    usage // the last period without pauses
	left        int   // periods until pauses are tried again, or compared again
	backoff     int   // periods between two trials; grows with each trial that fails
	spreadUntil int64 // large reads go to goroutines until then, by clock.Now

	full           int   // consecutive periods with almost no idle time
	saturatedUntil int64 // the loop counts as saturated until then, by clock.Now
}

// A usage is the work that a loop has done in one period.
type usage struct {
	length, busy time.Duration
	reads, bytes int
}

type moderation uint8

const (
	unpaused moderation = iota // polls follow at once
	pausing                    // polls are pollSpacing apart
)

const (
	// loadPeriod is the time over which load is measured.
	loadPeriod = 4 * time.Millisecond
	// pollSpacing is the time from one poll to the next while the loop pauses.
	pollSpacing = 200 * time.Microsecond
	// pausedPeriods is how many periods the loop keeps pausing before it measures its throughput without pauses again.
	pausedPeriods = 32
	// maxBackoff bounds the periods between two trials.
	maxBackoff = 256
	// fullPeriods is how many consecutive busy periods count as saturation. Fewer may be a burst, or a thread that has been
	// preempted.
	fullPeriods = 5
	// spreadTime is how long large reads go to goroutines after a period in which the loop was saturated.
	spreadTime = 25 * loadPeriod
)

// count adds a batch, which was worked on from began to now. It returns how long to pause before the next poll.
func (m *moderator) count(began, now int64, reads, bytes int) time.Duration {
	busy := time.Duration(now - began)
	m.period.busy += busy
	m.period.reads += reads
	m.period.bytes += bytes
	m.period.length = time.Duration(now - m.began)
	if m.period.length >= loadPeriod {
		m.endPeriod(now)
	}
	if m.state == pausing {
		return max(pollSpacing-busy, 0)
	}
	return 0
}

func (m *moderator) endPeriod(now int64) {
	last := m.period
	m.began, m.period = now, usage{}
	if last.busy > last.length*3/4 {
		m.spreadUntil = now + int64(spreadTime)
	}
	m.full++
	if last.busy < last.length*7/8 {
		m.full = 0
	} else if m.full >= fullPeriods {
		m.saturatedUntil = m.spreadUntil
	}
	m.left--
	switch {
	case m.state == unpaused:
		m.unpaused = last
		if m.left < 0 && last.busy > last.length/2 && last.bytes < last.reads*smallBatch/2 {
			m.state = pausing
			m.left = pausedPeriods
		}
	case !last.betterThan(m.unpaused):
		m.backoff = min(2*m.backoff+1, maxBackoff)
		m.state = unpaused
		m.left = m.backoff
	case m.left == 0:
		m.state = unpaused
	default:
		m.backoff /= 2
	}
}

// betterThan reports whether u has about the throughput of other, with reads that are at least twice as large.
func (u usage) betterThan(other usage) bool {
	return u.rate() >= 0.9*other.rate() && u.bytes*other.reads >= 2*other.bytes*u.reads
}

func (u usage) rate() float64 { return float64(u.bytes) / float64(u.length) }
